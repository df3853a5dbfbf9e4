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
import org.springframework.boot.test.web.server.LocalServerPort;
import org.springframework.cloud.client.discovery.DiscoveryClient;
import org.springframework.web.client.RestClient;

@ExtendWith(NacosServer.class)
@SpringBootTest(webEnvironment = WebEnvironment.RANDOM_PORT, useMainMethod = UseMainMethod.ALWAYS)
class OrdersApplicationTest {
    @LocalServerPort
    private int port;

    private <T> T get(String address, Class<T> type) {
        return RestClient.create("http://localhost:" + port).get().uri(address).retrieve().body(type);
    }

    @Test
    void followsItsConfiguration(@Autowired NacosConfigManager nacos) throws Exception {
        assertThat(get("/currency", String.class)).isEqualTo("EUR");
        nacos.getConfigService().publishConfig("orders.yaml", "DEFAULT_GROUP", "currency: USD");
        await().until(() -> get("/currency", String.class).equals("USD"));
    }

    @Test
    void reportsWhatItDidWithEachVersion(
            @Autowired NacosConfigManager nacos, @Value("${spring.cloud.nacos.server-addr}") String server)
            throws Exception {
        String delivery = "http://" + server + "/nacos/v3/console/cs/config/delivery"
                + "?dataId=orders.yaml&groupName=DEFAULT_GROUP";
        nacos.getConfigService().publishConfig("orders.yaml", "DEFAULT_GROUP", "currency: EUR\npool: twenty");
        await().untilAsserted(() -> assertThat(get(delivery, String.class))
                .contains("\"state\":\"rejected\",\"reason\":\"invalid or missing: pool\""));
        nacos.getConfigService().publishConfig("orders.yaml", "DEFAULT_GROUP", "currency: EUR\npool: 20");
        await().untilAsserted(() -> assertThat(get(delivery, String.class))
                .contains("\"state\":\"applied\""));
        assertThat(get("/pool", Integer.class)).isEqualTo(20);
    }

    @Test
    void findsAnotherService() {
        assertThat(get("/payments", String.class)).isEqualTo("http://10.0.0.7:8080");
    }

    @Test
    void registersItself(@Autowired DiscoveryClient services) {
        assertThat(services.getInstances("orders")).singleElement()
                .satisfies(instance -> assertThat(instance.getPort()).isEqualTo(port));
    }
}
