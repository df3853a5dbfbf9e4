import com.google.gson.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import org.apache.dubbo.config.ApplicationConfig;
import org.apache.dubbo.config.ConfigCenterConfig;
import org.apache.dubbo.config.MetadataReportConfig;
import org.apache.dubbo.config.ProtocolConfig;
import org.apache.dubbo.config.ReferenceConfig;
import org.apache.dubbo.config.RegistryConfig;
import org.apache.dubbo.config.ServiceConfig;
import org.apache.dubbo.config.bootstrap.DubboBootstrap;
import org.apache.dubbo.rpc.RpcContext;
import org.apache.dubbo.rpc.model.ApplicationModel;
import shop.Greeter;

/**
 * A Dubbo application with the server as registry, metadata centre and configuration centre.
 *
 * <p>DUBBO_MODE is "instance" (discovery of applications, with Triple) or "interface". Without it, Dubbo keeps its
 * defaults.
 */
public final class DubboApplication {
    /** Dubbo refuses loopback addresses, but accepts a name that resolves to one. */
    private static final String HOST = "provider.test";
    private static final String MODE = System.getenv("DUBBO_MODE");

    private static String address;
    private static Greeter greeter;

    public static void main(String[] arguments) throws Exception {
        Commands.prepare(arguments[1]);
        String machine = new String(new ProcessBuilder("uname", "-n").start().getInputStream().readAllBytes());
        Path hosts = Files.writeString(Path.of(arguments[1], "hosts"), "127.0.0.1 localhost " + HOST + " " + machine);
        System.setProperty("jdk.net.hosts.file", hosts.toString());
        System.setProperty("dubbo.network.interface.ignored", ".*");
        System.setProperty("org.slf4j.simpleLogger.log.org.apache.dubbo.common.utils.NetUtils", "error");
        System.setProperty("dubbo.application.logger", "slf4j");
        if (MODE != null) {
            String discovery = MODE.equals("instance") ? "FORCE_APPLICATION" : "FORCE_INTERFACE";
            System.setProperty("dubbo.application.service-discovery.migration", discovery);
        }
        address = "nacos://" + arguments[0] + "?namespace=" + namespace();
        if (Commands.USERNAME != null) {
            address += "&username=" + Commands.USERNAME + "&password=" + Commands.PASSWORD;
        }
        Commands.serve(DubboApplication::run);
    }

    private static String namespace() {
        return Commands.NAMESPACE.isEmpty() ? "public" : Commands.NAMESPACE;
    }

    private static Object run(String op, JsonObject command) {
        return switch (op) {
            case "provide" -> provide(
                    command.get("application").getAsString(), command.get("port").getAsInt(), command.has("warms_up"));
            case "consume" -> consume(command.has("balancer") ? command.get("balancer").getAsString() : "roundrobin");
            case "greet" -> greet(command.has("tag") ? command.get("tag").getAsString() : null);
            default -> throw new IllegalArgumentException("unknown op " + op);
        };
    }

    private static boolean provide(String application, int port, boolean warmsUp) {
        ServiceConfig<Greeter> service = new ServiceConfig<>();
        service.setInterface(Greeter.class);
        service.setRef(new Provider(port));
        if (!warmsUp) {
            service.setWarmup(0); // a new provider would get few calls for ten minutes
        }
        ProtocolConfig protocol = new ProtocolConfig("instance".equals(MODE) ? "tri" : "dubbo", port);
        protocol.setHost(HOST);
        return bootstrap(application).protocol(protocol).service(service).start().isRunning();
    }

    private static boolean consume(String balancer) {
        ReferenceConfig<Greeter> reference = new ReferenceConfig<>();
        reference.setInterface(Greeter.class);
        reference.setLoadbalance(balancer);
        reference.setRetries(0); // a retry would hide a wrong list of providers
        reference.setTimeout(30_000);
        reference.setParameters(new HashMap<>(Map.of("connect.timeout", "30000"))); // 3 s is short on a busy machine
        bootstrap("buyer").reference(reference).start();
        greeter = reference.get();
        return true;
    }

    private static String greet(String tag) {
        RpcContext.getClientAttachment().setAttachment("dubbo.tag", tag);
        return greeter.greet();
    }

    private static DubboBootstrap bootstrap(String name) {
        ApplicationConfig application = new ApplicationConfig(name);
        application.setQosEnable(false);
        application.setEnableFileCache(false);
        if (MODE != null) {
            application.setRegisterMode(MODE);
            application.setMetadataType("remote");
        }
        ConfigCenterConfig centre = new ConfigCenterConfig();
        centre.setAddress(address);
        centre.setNamespace(namespace());
        return DubboBootstrap.getInstance()
                .application(application)
                .registry(new RegistryConfig(address))
                .configCenter(centre)
                .metadataReport(new MetadataReportConfig(address));
    }

    public record Provider(int port) implements Greeter {
        @Override
        public String greet() {
            var settings = ApplicationModel.defaultModel().modelEnvironment().getExternalConfigMap();
            return settings.getOrDefault("shop.greeting", "hello") + " from " + port;
        }
    }
}
