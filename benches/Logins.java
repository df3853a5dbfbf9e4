import com.alibaba.nacos.api.NacosFactory;
import com.alibaba.nacos.api.exception.NacosException;
import java.util.Properties;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/** Starts clients with users of their own at once, and prints how many have read at their first attempt. */
public class Logins {
    public static void main(String[] arguments) throws Exception {
        // The client's first search for its plugins is not thread-safe. This one has no user, so it does not log in.
        NacosFactory.createConfigService(arguments[0]).shutDown();
        var starts = IntStream.range(0, Integer.parseInt(arguments[1]))
                .mapToObj(number -> (Callable<Boolean>) () -> read(arguments[0], "app" + number))
                .collect(Collectors.toList());
        int count = 0;
        for (var result : Executors.newCachedThreadPool().invokeAll(starts)) {
            count += result.get() ? 1 : 0;
        }
        System.out.println(count);
        Runtime.getRuntime().halt(0);
    }

    static boolean read(String address, String user) throws NacosException {
        var settings = new Properties();
        settings.put("serverAddr", address);
        settings.put("username", user);
        settings.put("password", "password of " + user);
        var client = NacosFactory.createConfigService(settings);
        try {
            return user.equals(client.getConfig(user, "G", 3000));
        } catch (NacosException refusal) {
            return false;
        }
    }
}
