package com.example.orders;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

@SpringBootApplication
public class OrdersApplication {
    /** The properties that orders.yaml must be able to set. */
    record Settings(String currency, @DefaultValue("10") int pool) {}

    public static void main(String[] arguments) {
        System.setProperty("clientWorkerThreadCount", "4"); // with fewer threads, the client never renews its login
        SpringApplication application = new SpringApplication(OrdersApplication.class);
        application.addListeners(new ConfigReporter("orders.yaml", Settings.class));
        application.run(arguments);
    }

    /** Follows the configuration orders.yaml, and finds the service payments. */
    @RestController
    @RefreshScope
    static class Orders {
        @Value("${currency}")
        private String currency;

        @Value("${pool:10}")
        private int pool;

        private final DiscoveryClient services;

        Orders(DiscoveryClient services) {
            this.services = services;
        }

        @GetMapping("/currency")
        String currency() {
            return currency;
        }

        @GetMapping("/pool")
        int pool() {
            return pool;
        }

        @GetMapping("/payments")
        String payments() {
            return services.getInstances("payments").get(0).getUri().toString();
        }
    }
}
