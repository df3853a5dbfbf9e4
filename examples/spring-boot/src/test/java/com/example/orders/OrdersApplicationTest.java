package com.example.orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.alibaba.cloud.nacos.NacosConfigManager;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.SpringBootTest.UseMainMethod;
import org.springframework.boot.test.context.SpringBootTest.WebEnvironment;
import org.springframework.boot.test.web.client.TestRestTemplate;
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.cloud.client.discovery.DiscoveryClient;

@ExtendWith(NacosServer.class)
@SpringBootTest(webEnvironment = WebEnvironment.RANDOM_PORT, useMainMethod = UseMainMethod.ALWAYS)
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
    void reportsWhatItDidWithEachVersion(
            @Autowired NacosConfigManager nacos, @Value("${spring.cloud.nacos.server-addr}") String server)
            throws Exception {
        String delivery = "http://" + server + "/nacos/v3/console/cs/config/delivery"
                + "?dataId=orders.yaml&groupName=DEFAULT_GROUP";
        nacos.getConfigService().publishConfig("orders.yaml", "DEFAULT_GROUP", "currency: EUR\npool: twenty");
        await().untilAsserted(() -> assertThat(http.getForObject(delivery, String.class))
                .contains("\"state\":\"rejected\",\"reason\":\"invalid or missing: pool\""));
        nacos.getConfigService().publishConfig("orders.yaml", "DEFAULT_GROUP", "currency: EUR\npool: 20");
        await().untilAsserted(() -> assertThat(http.getForObject(delivery, String.class))
                .contains("\"state\":\"applied\""));
        assertThat(http.getForObject("/pool", Integer.class)).isEqualTo(20);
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
