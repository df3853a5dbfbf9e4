package com.example.orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.alibaba.cloud.nacos.NacosConfigManager;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.SpringBootTest.WebEnvironment;
import org.springframework.boot.test.web.client.TestRestTemplate;
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.cloud.client.discovery.DiscoveryClient;

@ExtendWith(NacosServer.class)
@SpringBootTest(webEnvironment = WebEnvironment.RANDOM_PORT)
class OrdersApplicationTest {
    @Autowired
    private TestRestTemplate http;

    @Test
    void followsItsConfiguration(@Autowired NacosConfigManager nacos) throws Exception {
        assertThat(http.getForObject("/currency", String.class)).isEqualTo("EUR");
        nacos.getConfigService().publishConfig("orders.yaml", "DEFAULT_GROUP", "currency: USD");
        await().until(() -> http.getForObject("/currency", String.class).equals("USD"));
    }

    @Test
    void findsAnotherService() {
        assertThat(http.getForObject("/payments", String.class)).isEqualTo("http://10.0.0.7:8080");
    }

    @Test
    void registersItself(@Autowired DiscoveryClient services, @LocalServerPort int port) {
        assertThat(services.getInstances("orders")).singleElement()
                .satisfies(instance -> assertThat(instance.getPort()).isEqualTo(port));
    }
}
