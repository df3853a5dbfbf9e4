import com.alibaba.nacos.api.ai.AiFactory;
import com.alibaba.nacos.api.ai.AiService;
import com.alibaba.nacos.api.ai.listener.AbstractNacosMcpServerListener;
import com.alibaba.nacos.api.ai.listener.NacosMcpServerEvent;
import com.alibaba.nacos.api.ai.model.mcp.McpEndpointSpec;
import com.alibaba.nacos.api.ai.model.mcp.McpServerBasicInfo;
import com.alibaba.nacos.api.ai.model.mcp.McpToolSpecification;
import com.alibaba.nacos.common.utils.JacksonUtils;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.Properties;
import java.util.function.Consumer;

/** Operations of the MCP registry. Its service has a separate connection, which the first operation opens. */
final class McpRegistry {
    private static final ObjectMapper JSON = new ObjectMapper();
    /** Interval at which the SDK polls subscribed servers; the default is 10 s. */
    private static final String POLL_INTERVAL_MS = "500";

    private final Properties properties = new Properties();
    private final AbstractNacosMcpServerListener listener;
    private AiService service;

    McpRegistry(Properties properties, Consumer<ObjectNode> print) {
        this.properties.putAll(properties);
        this.properties.setProperty("nacosAiMcpServerCacheUpdateInterval", POLL_INTERVAL_MS);
        this.listener = new AbstractNacosMcpServerListener() {
            @Override
            public void onEvent(NacosMcpServerEvent event) {
                ObjectNode line = JSON.createObjectNode().put("event", "mcp");
                line.set("server", JacksonUtils.transferToJsonNode(event.getMcpServerDetailInfo()));
                print.accept(line);
            }
        };
    }

    Object run(JsonNode command) throws Exception {
        if (service == null) {
            service = AiFactory.createAiService(properties);
        }
        String name = command.path("name").asText();
        String version = command.path("version").asText(null);
        String address = command.path("address").asText();
        int port = command.path("port").asInt();
        switch (command.path("op").asText()) {
            case "mcp_release":
                return service.releaseMcpServer(
                        JacksonUtils.toObj(command.get("server").toString(), McpServerBasicInfo.class),
                        JacksonUtils.toObj(command.get("tools").toString(), McpToolSpecification.class),
                        JacksonUtils.toObj(command.get("endpoint").toString(), McpEndpointSpec.class));
            case "mcp_get":
                return JacksonUtils.transferToJsonNode(service.getMcpServer(name, version));
            case "mcp_register":
                service.registerMcpServerEndpoint(name, address, port, version);
                return true;
            case "mcp_deregister":
                service.deregisterMcpServerEndpoint(name, address, port);
                return true;
            case "mcp_subscribe":
                return JacksonUtils.transferToJsonNode(service.subscribeMcpServer(name, version, listener));
            default:
                throw new IllegalArgumentException("unknown op in " + command);
        }
    }
}
