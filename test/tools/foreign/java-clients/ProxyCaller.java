import io.grpc.CallOptions;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.stub.ClientCalls;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.util.List;
import java.util.Scanner;
import org.apache.hc.client5.http.classic.methods.HttpGet;
import org.apache.hc.client5.http.impl.classic.HttpClients;
import org.apache.hc.core5.http.io.entity.EntityUtils;
import org.springframework.http.client.JdkClientHttpRequestFactory;
import org.springframework.http.converter.StringHttpMessageConverter;
import org.springframework.web.client.RestClient;

/** Does with Java's clients what proxy-clients/main.go does. */
public class ProxyCaller {
  static String callGrpc(String target) {
    var channel = Grpc.newChannelBuilder(target, InsecureChannelCredentials.create()).build();
    try {
      return ClientCalls.blockingUnaryCall(channel, XdsCaller.WHO, CallOptions.DEFAULT, "");
    } finally {
      channel.shutdownNow();
    }
  }

  static String callApache(String url) throws Exception {
    try (var client = HttpClients.custom().useSystemProperties().disableAutomaticRetries().build()) {
      return client.execute(new HttpGet(url), response -> EntityUtils.toString(response.getEntity()));
    }
  }

  static String call(String client, String target) throws Exception {
    return switch (client) {
      case "HttpClient" -> HttpClient.newHttpClient()
          .send(HttpRequest.newBuilder(URI.create(target)).build(), BodyHandlers.ofString())
          .body();
      case "HttpURLConnection" -> new String(URI.create(target).toURL().openStream().readAllBytes());
      case "Apache" -> callApache(target);
      // This is Spring's default, unless Apache's client is on the class path, as it is here.
      case "RestClient" -> RestClient.builder()
          .requestFactory(new JdkClientHttpRequestFactory())
          // Spring would pick up consul-client's Jackson, which is too old for it.
          .messageConverters(List.of(new StringHttpMessageConverter()))
          .build()
          .get()
          .uri(URI.create(target))
          .retrieve()
          .body(String.class);
      case "grpc-java" -> callGrpc(target);
      default -> throw new AssertionError(client);
    };
  }

  public static void main(String[] args) {
    for (var words = new Scanner(System.in); words.hasNext(); ) {
      String answer;
      try {
        answer = call(words.next(), words.next());
      } catch (Exception error) {
        answer = "! " + error + " " + error.getCause();
      }
      System.out.println(answer.replace('\n', ' '));
    }
  }
}
