package application;

import java.lang.management.ManagementFactory;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.cloud.client.ServiceInstance;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.client.loadbalancer.LoadBalanced;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.core.env.Environment;
import org.springframework.stereotype.Component;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

/**
 * A typical service: it registers, calls another service by name and reads settings from the server. Its arguments set
 * its name and greeting, so that one program can run as all services of a test.
 */
@SpringBootApplication
@EnableConfigurationProperties(Application.Bound.class)
public class Application {
    public static void main(String[] arguments) {
        SpringApplication.run(Application.class, arguments);
    }

    @Bean
    @LoadBalanced
    RestClient.Builder balanced() {
        return RestClient.builder();
    }

    /** Print the port, which the system has chosen, for the test. */
    @EventListener
    void printPort(ApplicationReadyEvent ready) {
        Environment environment = ready.getApplicationContext().getEnvironment();
        System.out.println("ready on port " + environment.getProperty("local.server.port"));
    }

    /** Bean that is created again after a change. */
    @Component
    @RefreshScope
    public static class Refreshed {
        @Value("${test.setting}")
        private String setting;

        public String setting() {
            return setting;
        }
    }

    /** Bean that stays and gets the new values after a change. */
    @ConfigurationProperties("test")
    public static class Bound {
        private String setting;

        public String getSetting() {
            return setting;
        }

        public void setSetting(String setting) {
            this.setting = setting;
        }
    }

    @RestController
    static class Api {
        private final String greeting;
        private final Refreshed refreshed;
        private final Bound bound;
        private final ApplicationContext context;
        private final DiscoveryClient discovery;
        private final RestClient client;

        Api(
                @Value("${greeting}") String greeting,
                Refreshed refreshed,
                Bound bound,
                ApplicationContext context,
                DiscoveryClient discovery,
                RestClient.Builder balanced) {
            this.greeting = greeting;
            this.refreshed = refreshed;
            this.bound = bound;
            this.context = context;
            this.discovery = discovery;
            this.client = balanced.build();
        }

        @GetMapping("/greeting")
        Map<String, String> greeting() {
            return Map.of("greeting", greeting);
        }

        @GetMapping("/call/{service}")
        Map<?, ?> call(@PathVariable("service") String service) {
            return client.get().uri("http://" + service + "/greeting").retrieve().body(Map.class);
        }

        @GetMapping("/found/{service}")
        List<Integer> found(@PathVariable("service") String service) {
            return discovery.getInstances(service).stream().map(ServiceInstance::getPort).sorted().toList();
        }

        /** A setting is null for a moment while Spring binds it again. */
        @GetMapping("/settings")
        Map<String, String> settings() {
            Map<String, String> settings = new HashMap<>();
            settings.put("refreshed", refreshed.setting());
            settings.put("bound", bound.getSetting());
            return settings;
        }

        /** Start times of the process and the context, which change with a restart. */
        @GetMapping("/life")
        List<Long> life() {
            return List.of(ManagementFactory.getRuntimeMXBean().getStartTime(), context.getStartupDate());
        }
    }
}
