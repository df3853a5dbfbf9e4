package recorder;

import com.alibaba.cloud.nacos.NacosDiscoveryProperties;
import com.alibaba.cloud.nacos.NacosServiceManager;
import com.alibaba.nacos.api.naming.NamingService;
import com.alibaba.nacos.api.naming.listener.NamingEvent;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.util.ArrayList;
import java.util.List;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.context.scope.refresh.RefreshScopeRefreshedEvent;
import org.springframework.context.event.EventListener;
import org.springframework.core.env.Environment;

/**
 * A Spring application with the line protocol of harness.py. It reads application.yaml in its folder. After each
 * refresh, it reports its setting NAME as the content of NAME.yaml.
 */
@SpringBootApplication
public class Recorder {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final PrintStream OUT = System.out;

    private final List<String> files = new ArrayList<>();
    private final Environment environment;
    private final NamingService naming;

    Recorder(Environment environment, NacosServiceManager manager, NacosDiscoveryProperties initializesManager) {
        this.environment = environment;
        this.naming = manager.getNamingService();
    }

    public static void main(String[] arguments) throws Exception {
        System.setOut(System.err);
        for (String name : List.of("user.home", "java.io.tmpdir", "JM.LOG.PATH", "JM.SNAPSHOT.PATH")) {
            System.setProperty(name, arguments[1]);
        }
        String servers = "--spring.cloud.nacos.server-addr=" + arguments[0];
        Recorder recorder = SpringApplication.run(Recorder.class, servers, "--spring.main.web-application-type=none")
                .getBean(Recorder.class);
        OUT.println(event("ready"));
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            JsonNode command = JSON.readTree(line);
            recorder.run(command);
            OUT.println(JSON.createObjectNode().put("id", command.get("id").asInt()).put("ok", true).put("result", true));
        }
        Runtime.getRuntime().halt(0);
    }

    private void run(JsonNode command) throws Exception {
        String service = command.path("service").asText();
        JsonNode instance = command.path("instance");
        switch (command.get("op").asText()) {
            case "register" -> naming.registerInstance(service, instance.get("ip").asText(), instance.get("port").asInt());
            case "subscribe" -> naming.subscribe(service, changed -> OUT.println(
                    event("instances").put("service", service).putPOJO("instances", ((NamingEvent) changed).getInstances())));
            case "listen" -> addFile(command.get("data_id").asText());
            default -> throw new IllegalArgumentException("unknown op in " + command);
        }
    }

    private synchronized void addFile(String file) {
        files.add(file);
        reportSettings();
    }

    @EventListener(RefreshScopeRefreshedEvent.class)
    synchronized void reportSettings() {
        for (String file : files) {
            String name = file.replace(".yaml", "");
            String value = environment.getProperty(name);
            OUT.println(event("config").put("data_id", file).put("content", value == null ? null : name + ": " + value));
        }
    }

    private static ObjectNode event(String kind) {
        return JSON.createObjectNode().put("event", kind);
    }
}
