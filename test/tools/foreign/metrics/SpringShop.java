import java.util.Map;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.PathVariable;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

/** A Spring Boot service with Actuator's usual metrics. With SHOP_MODE=broken, every call for an item fails. */
@SpringBootConfiguration
@EnableAutoConfiguration
@RestController
public class SpringShop {
  private final RestClient client;

  @Value("${shop.mode:fine}")
  private String mode;

  @Value("${server.port}")
  private int port;

  SpringShop(RestClient.Builder builder) {
    client = builder.build();
  }

  @GetMapping("/items/{id}")
  Map<String, String> item(@PathVariable("id") String id) {
    if (mode.equals("broken")) throw new IllegalStateException("the shop is broken");
    return Map.of("id", id);
  }

  /** Makes an outgoing call, which has counters of its own. */
  @GetMapping("/relay")
  String relay() {
    return client.get().uri("http://localhost:" + port + "/items/{id}", 1).retrieve().body(String.class);
  }

  public static void main(String[] args) {
    var application = new SpringApplication(SpringShop.class);
    application.setDefaultProperties(
        Map.of(
            "server.port", "${PORT}",
            "management.endpoints.web.exposure.include", "health,prometheus",
            "spring.main.banner-mode", "off",
            "logging.level.root", "off"));
    application.run(args);
  }
}
