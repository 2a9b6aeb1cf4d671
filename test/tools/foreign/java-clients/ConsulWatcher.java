import com.orbitz.consul.Consul;
import com.orbitz.consul.cache.ServiceHealthCache;
import com.orbitz.consul.model.State;
import com.orbitz.consul.option.ImmutableQueryOptions;

/** Follows `orders` with consul-client. At each change it reads every endpoint, and then prints the addresses. */
public class ConsulWatcher {
  static void readAll(Consul consul) {
    var catalog = consul.catalogClient();
    var health = consul.healthClient();
    catalog.getDatacenters();
    catalog.getServices();
    catalog.getService("orders");
    for (var node : catalog.getNodes().getResponse()) health.getNodeChecks(node.getNode());
    health.getServiceChecks("orders");
    health.getChecksByState(State.ANY);
    health.getAllServiceInstances("orders", ImmutableQueryOptions.builder().filter("Service.Port != 1").build());
    consul.agentClient().getAgent();
    consul.agentClient().getServices();
    consul.agentClient().getChecks();
    consul.statusClient().getPeers();
  }

  public static void main(String[] urls) throws InterruptedException {
    var consul = Consul.builder().withUrl(urls[0]).withReadTimeoutMillis(60_000).build();
    var cache = ServiceHealthCache.newCache(consul.healthClient(), "orders");
    cache.addListener(
        instances -> {
          try {
            readAll(consul);
            System.out.println(instances.keySet().stream().map(one -> one.getHost() + ":" + one.getPort()).toList());
          } catch (RuntimeException error) {
            error.printStackTrace();
            System.exit(1);
          }
        });
    consul.healthClient().getHealthyServiceInstances("orders");
    cache.start();
    Thread.currentThread().join();
  }
}
