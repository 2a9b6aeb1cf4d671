import java.net.URI;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.web.bind.annotation.GetMapping;
import org.springframework.web.bind.annotation.RequestParam;
import org.springframework.web.bind.annotation.RestController;
import org.springframework.web.client.RestClient;

/** A service that answers with the answer of the URL in its parameter `next`, under Spring Boot with Brave. */
@EnableAutoConfiguration
@RestController
public class BraveRelay {
  private final RestClient client;

  BraveRelay(RestClient.Builder builder) {
    client = builder.build();
  }

  @GetMapping("/")
  String forward(@RequestParam("next") String next) {
    return client.get().uri(URI.create(next)).retrieve().body(String.class);
  }

  public static void main(String[] args) {
    var context = SpringApplication.run(
        BraveRelay.class,
        "--server.address=127.0.0.1",
        "--server.port=0",
        "--management.tracing.baggage.remote-fields=muster-lane");
    System.out.println("http://127.0.0.1:" + context.getEnvironment().getProperty("local.server.port"));
  }
}
