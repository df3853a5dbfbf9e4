package pool;

import org.springframework.boot.SpringApplication;
import org.springframework.boot.actuate.health.Health;
import org.springframework.boot.actuate.health.HealthIndicator;
import org.springframework.boot.autoconfigure.SpringBootApplication;
import org.springframework.boot.context.event.ApplicationReadyEvent;
import org.springframework.cloud.context.environment.EnvironmentChangeEvent;
import org.springframework.context.annotation.Bean;
import org.springframework.context.event.EventListener;
import org.springframework.core.env.Environment;

/** A service whose setting {@code pool} can harm it in three ways. It sends no reports to the server. */
@SpringBootApplication
public class Pool {
    private final Environment environment;

    /** A pool that is no number fails only here, at the start. */
    Pool(Environment environment) {
        this.environment = environment;
        environment.getRequiredProperty("pool", Integer.class);
    }

    public static void main(String[] arguments) {
        SpringApplication.run(Pool.class, arguments);
    }

    /** A negative pool leaves the process up, and makes the health path fail. */
    @Bean
    HealthIndicator connections() {
        return () -> (environment.getRequiredProperty("pool").startsWith("-") ? Health.down() : Health.up()).build();
    }

    /** An empty pool ends the process. */
    @EventListener(EnvironmentChangeEvent.class)
    void resize() {
        if (environment.getRequiredProperty("pool").equals("0")) {
            Runtime.getRuntime().halt(1);
        }
    }

    @EventListener(ApplicationReadyEvent.class)
    void printPort() {
        System.out.println("ready on port " + environment.getProperty("local.server.port"));
    }
}
