package com.example.orders;

import java.io.IOException;
import org.junit.jupiter.api.extension.BeforeAllCallback;
import org.junit.jupiter.api.extension.ExtensionContext;

/** Runs a Nacos server for all classes with {@code @ExtendWith(NacosServer.class)}. It stops when this JVM ends. */
public class NacosServer implements BeforeAllCallback {
    private static Process server; // if it is garbage-collected, its input is closed and the server stops

    @Override
    public void beforeAll(ExtensionContext context) throws IOException {
        start();
    }

    private static synchronized void start() throws IOException {
        if (server != null) {
            return;
        }
        Process started = new ProcessBuilder(
                "nacos-core", "dev", "--port", "0", "--exit-with-parent", "--seed", "src/test/resources/nacos")
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        String line = started.inputReader().readLine();
        if (line == null) {
            throw new IOException("the Nacos server did not start: see its message above");
        }
        System.setProperty("spring.cloud.nacos.server-addr", line.substring(line.lastIndexOf(' ') + 1));
        server = started;
    }
}
