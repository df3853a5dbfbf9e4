package com.example.orders;

import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.cloud.context.config.annotation.RefreshScope;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RestController;

@SpringBootApplication
public class OrdersApplication {
    public static void main(String[] arguments) {
        SpringApplication.run(OrdersApplication.class, arguments);
    }

    /** Follows the configuration orders.yaml, and finds the service payments. */
    @RestController
    @RefreshScope
    static class Orders {
        @Value("${currency}")
        private String currency;

        private final DiscoveryClient services;

        Orders(DiscoveryClient services) {
            this.services = services;
        }

        @GetMapping("/currency")
        String currency() {
            return currency;
        }

        @GetMapping("/payments")
        String payments() {
            return services.getInstances("payments").get(0).getUri().toString();
        }
    }
}
