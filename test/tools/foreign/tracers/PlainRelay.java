import com.sun.net.httpserver.HttpServer;
import java.net.InetSocketAddress;
import java.net.URI;

/** A service that answers with the answer of the URL in its only parameter, `next`. An agent traces it. */
public class PlainRelay {
  public static void main(String[] args) throws Exception {
    var server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
    server.createContext("/", exchange -> {
      var next = URI.create(exchange.getRequestURI().getQuery().substring("next=".length()));
      try (exchange; var answer = next.toURL().openStream()) {
        exchange.sendResponseHeaders(200, 0);
        answer.transferTo(exchange.getResponseBody());
      }
    });
    server.start();
    System.out.println("http://127.0.0.1:" + server.getAddress().getPort());
  }
}
