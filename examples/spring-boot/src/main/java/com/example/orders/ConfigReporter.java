package com.example.orders;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.alibaba.cloud.nacos.NacosConfigManager;
import com.alibaba.cloud.nacos.NacosConfigProperties;
import com.alibaba.nacos.api.config.ConfigService;
import com.alibaba.nacos.api.config.listener.AbstractListener;
import com.alibaba.nacos.api.exception.NacosException;
import com.alibaba.nacos.api.utils.NetUtils;
import java.io.IOException;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.apache.commons.logging.Log;
import org.apache.commons.logging.LogFactory;
import org.springframework.boot.availability.AvailabilityChangeEvent;
import org.springframework.boot.availability.ReadinessState;
import org.springframework.boot.context.event.ApplicationEnvironmentPreparedEvent;
import org.springframework.boot.context.event.ApplicationFailedEvent;
import org.springframework.boot.context.properties.bind.BindException;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.context.properties.bind.DataObjectPropertyName;
import org.springframework.boot.context.properties.bind.PropertySourcesPlaceholdersResolver;
import org.springframework.boot.context.properties.source.ConfigurationPropertySources;
import org.springframework.boot.env.YamlPropertySourceLoader;
import org.springframework.context.ApplicationEvent;
import org.springframework.context.ApplicationListener;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.PropertySource;
import org.springframework.core.io.ByteArrayResource;
import org.springframework.util.DigestUtils;

/**
 * Reports to nacos-core whether this application has applied or rejected each version of a YAML configuration.
 *
 * <p>A version is rejected if it cannot be bound to a record, whose constructor may check it further. It is applied
 * once the environment of Spring yields the same record. No failure of a report reaches the application.
 */
public class ConfigReporter implements ApplicationListener<ApplicationEvent> {
    private static final Log LOG = LogFactory.getLog(ConfigReporter.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(2);

    private final String dataId;
    private final Class<? extends Record> type;
    private final HttpClient http = HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor(work -> {
        Thread daemon = new Thread(work, "config-reporter");
        daemon.setDaemon(true);
        return daemon;
    });
    private ConfigurableEnvironment environment;
    private boolean isFollowing;
    private volatile String content;

    public ConfigReporter(String dataId, Class<? extends Record> type) {
        this.dataId = dataId;
        this.type = type;
    }

    @Override
    public void onApplicationEvent(ApplicationEvent event) {
        try {
            if (event instanceof ApplicationEnvironmentPreparedEvent prepared && environment == null) {
                environment = prepared.getEnvironment();
            } else if (event instanceof ApplicationFailedEvent) {
                content = configs().getConfig(dataId, nacos().getGroup(), TIMEOUT.toMillis());
                report(false);
            } else if (event instanceof AvailabilityChangeEvent<?> change
                    && change.getState() == ReadinessState.ACCEPTING_TRAFFIC && !isFollowing) {
                follow();
            }
        } catch (NacosException | RuntimeException error) {
            LOG.info("cannot report " + dataId + ": " + error.getClass().getName());
        }
    }

    /** Listens after Spring does, so the environment is refreshed when a version arrives here. */
    private void follow() throws NacosException {
        isFollowing = true;
        content = configs().getConfigAndSignListener(dataId, nacos().getGroup(), TIMEOUT.toMillis(), new AbstractListener() {
            @Override
            public void receiveConfigInfo(String received) {
                content = received;
                thread.execute(() -> report(true));
            }
        });
        // Members keep reports only in memory, and for 10 minutes.
        thread.scheduleWithFixedDelay(() -> report(true), 0, 1, TimeUnit.MINUTES);
    }

    private void report(boolean isRunning) {
        String version = content;
        if (version == null) {
            return;
        }
        // The texts of exceptions quote values, so the reasons use none of them.
        try {
            Record wanted = bind(new YamlPropertySourceLoader().load(dataId, new ByteArrayResource(version.getBytes(UTF_8))));
            if (isRunning && isInEffect(wanted)) {
                send(version, "applied", "");
            }
        } catch (BindException error) {
            send(version, "rejected", explain(error));
        } catch (IOException | RuntimeException error) {
            send(version, "rejected", "cannot be read as yaml");
        }
    }

    private boolean isInEffect(Record wanted) {
        try {
            return wanted.equals(bind(List.of()));
        } catch (BindException error) { // the environment still has an earlier version
            return false;
        }
    }

    /** Binds these properties, and for the rest those of the environment. */
    private Record bind(List<PropertySource<?>> first) {
        List<PropertySource<?>> sources = new ArrayList<>(first);
        environment.getPropertySources().forEach(sources::add);
        return new Binder(ConfigurationPropertySources.from(sources), new PropertySourcesPlaceholdersResolver(sources))
                .bindOrCreate("", type);
    }

    /** Names only a component of the record: the key of a map is a part of the content. */
    private String explain(BindException error) {
        String name = error.getName().toString().split("[.\\[]")[0];
        boolean isDeclared = Arrays.stream(type.getRecordComponents())
                .anyMatch(each -> DataObjectPropertyName.toDashedForm(each.getName()).equals(name));
        return isDeclared ? "invalid or missing: " + name : "does not fit " + type.getSimpleName();
    }

    private void send(String version, String outcome, String reason) {
        NacosConfigProperties nacos = nacos();
        String form = Map.of(
                "namespaceId", Objects.toString(nacos.getNamespace(), ""),
                "groupName", nacos.getGroup(),
                "dataId", dataId,
                "md5", DigestUtils.md5DigestAsHex(version.getBytes(UTF_8)),
                "outcome", outcome,
                "reason", reason,
                "ip", NetUtils.localIp(),
                "appName", environment.getProperty("spring.application.name", ""),
                "clientName", Long.toString(ProcessHandle.current().pid()))
                .entrySet().stream()
                .map(each -> each.getKey() + "=" + URLEncoder.encode(each.getValue(), UTF_8))
                .collect(Collectors.joining("&"));
        for (String server : nacos.getServerAddr().split("\\s*,\\s*")) {
            try {
                String base = server.contains("://") ? server : "http://" + server;
                HttpRequest.Builder request = HttpRequest.newBuilder(URI.create(base + "/nacos/v3/client/cs/config/report"))
                        .timeout(TIMEOUT)
                        .header("Content-Type", "application/x-www-form-urlencoded")
                        .POST(HttpRequest.BodyPublishers.ofString(form));
                if (nacos.getUsername() != null && !nacos.getUsername().isEmpty()) {
                    byte[] login = (nacos.getUsername() + ":" + nacos.getPassword()).getBytes(UTF_8);
                    request.header("Authorization", "Basic " + Base64.getEncoder().encodeToString(login));
                }
                int status = http.send(request.build(), HttpResponse.BodyHandlers.discarding()).statusCode();
                if (status == 200) {
                    return;
                }
                LOG.debug(server + " answers a report with " + status);
            } catch (IOException | RuntimeException error) {
                LOG.debug("cannot report to " + server, error);
            } catch (InterruptedException error) {
                Thread.currentThread().interrupt();
                return;
            }
        }
    }

    private static ConfigService configs() {
        return NacosConfigManager.getInstance().getConfigService();
    }

    private static NacosConfigProperties nacos() {
        return NacosConfigManager.getInstance().getNacosConfigProperties();
    }
}
