import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.client.config.impl.CacheData;
import com.alibaba.nacos.common.remote.client.Connection;
import com.alibaba.nacos.common.remote.client.ConnectionEventListener;
import com.alibaba.nacos.common.remote.client.RpcClientFactory;
import java.lang.reflect.Field;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;

/**
 * Makes the client forget its listeners at its next reconnection.
 *
 * <p>It does that by itself if it handles the response of an old connection after the loss of that connection: it then takes
 * its listeners as known to the server. No test can time that from outside.
 */
final class LostRace implements ConnectionEventListener {
    private final AtomicBoolean isOver = new AtomicBoolean();
    private final Map<?, ?> caches;

    private LostRace(Map<?, ?> caches) {
        this.caches = caches;
    }

    static boolean arrange(ConfigService config) throws ReflectiveOperationException {
        Object caches = ((AtomicReference<?>) field(field(config, "worker"), "cacheMap")).get();
        RpcClientFactory.getAllClientEntries().stream()
                .filter(each -> each.getKey().endsWith("_config-0"))
                .findFirst().orElseThrow().getValue().registerConnectionListener(new LostRace((Map<?, ?>) caches));
        return true;
    }

    private static Object field(Object owner, String name) throws ReflectiveOperationException {
        Field field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field.get(owner);
    }

    @Override
    public void onConnected(Connection connection) {}

    @Override
    public void onDisConnect(Connection connection) {
        if (!isOver.getAndSet(true)) {
            caches.values().forEach(each -> ((CacheData) each).setConsistentWithServer(true));
        }
    }
}
