import jakarta.servlet.http.HttpServlet;
import jakarta.servlet.http.HttpServletRequest;
import jakarta.servlet.http.HttpServletResponse;
import java.io.IOException;
import org.apache.catalina.connector.Connector;
import org.apache.catalina.startup.Tomcat;
import org.apache.coyote.http2.Http2Protocol;

/** Returns the body of each request, with Tomcat's default settings of HTTP/2. The argument is a folder for Tomcat's files. */
public class TomcatEcho extends HttpServlet {
  @Override
  protected void doPost(HttpServletRequest request, HttpServletResponse response) throws IOException {
    request.getInputStream().transferTo(response.getOutputStream());
  }

  public static void main(String[] args) throws Exception {
    var connector = new Connector();
    connector.setPort(0);
    connector.setProperty("address", "127.0.0.1");
    connector.addUpgradeProtocol(new Http2Protocol());

    var server = new Tomcat();
    server.setBaseDir(args[0]);
    server.setConnector(connector);
    var context = server.addContext("", null);
    Tomcat.addServlet(context, "echo", new TomcatEcho());
    context.addServletMappingDecoded("/*", "echo");
    server.start();

    IO.println("port " + connector.getLocalPort() + ".");
    server.getServer().await();
  }
}
