import java.util.Map;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.SpringBootConfiguration;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.jdbc.core.simple.JdbcClient;
import org.springframework.web.bind.annotation.PostMapping;
import org.springframework.web.bind.annotation.RestController;

/** Takes orders, through a pool of connections that has its password from the start. */
@SpringBootConfiguration
@EnableAutoConfiguration
@RestController
public class Api {
  private final JdbcClient database;
  private final String currency;

  Api(JdbcClient database, @Value("${CURRENCY}") String currency) {
    this.database = database;
    this.currency = currency;
  }

  @PostMapping("/orders")
  Map<String, Object> order() {
    var insert = "insert into orders (currency) values (?) returning currency, taken_by";
    return database.sql(insert).param(currency).query().singleRow();
  }

  static void main(String[] args) {
    var application = new SpringApplication(Api.class);
    application.setDefaultProperties(
        Map.of(
            "server.port", "${PORT}",
            "spring.datasource.url", "jdbc:postgresql://${PGHOST}:${PGPORT}/${PGDATABASE}",
            "spring.datasource.username", "${PGUSER}",
            "spring.datasource.password", "${PGPASSWORD}",
            "spring.datasource.hikari.maximum-pool-size", "4",
            "management.endpoints.web.exposure.include", "health,prometheus",
            "spring.main.banner-mode", "off",
            "logging.level.root", "warn"));
    application.run(args);
  }
}
