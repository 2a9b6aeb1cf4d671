import java.util.Map;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.cloud.client.loadbalancer.LoadBalancerInterceptor;
import org.springframework.web.client.RestClient;

/** Keeps calling `http://orders/` through Spring Cloud's load balancer, and prints each answer. */
@SpringBootConfiguration
@EnableAutoConfiguration
public class SpringCloudCaller {
  public static void main(String[] args) throws InterruptedException {
    var application = new SpringApplication(SpringCloudCaller.class);
    application.setDefaultProperties(
        Map.of("spring.application.name", "caller", "server.address", "127.0.0.1", "server.port", "0"));
    var context = application.run(args);
    var balancer = context.getBean(LoadBalancerInterceptor.class);
    var client = RestClient.builder().requestInterceptor(balancer).build();
    while (true) {
      try {
        var answer = client.get().uri("http://orders/").retrieve().body(String.class);
        System.out.println("answered by " + answer);
      } catch (RuntimeException error) {
        System.out.println(error);
      }
      Thread.sleep(200);
    }
  }
}
