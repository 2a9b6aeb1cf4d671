import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.util.*;
import java.util.stream.Collectors;
import org.springframework.boot.SpringApplication;
import org.springframework.boot.WebApplicationType;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.boot.env.OriginTrackedMapPropertySource;
import org.yaml.snakeyaml.Yaml;

/**
 * Reads inputs that are separated by U+0001 from standard input, and prints a line of JSON for each, or null if it is refused.
 * With `properties` or `yaml` an input is a file's content. With `spring` it is the arguments of a Spring Boot application, one a line.
 */
public class ReadSettings {
  public static void main(String[] arguments) throws Exception {
    for (String input : new String(System.in.readAllBytes(), StandardCharsets.UTF_8).split("\u0001", -1)) {
      try {
        System.out.println(toJson(switch (arguments[0]) {
          case "properties" -> readProperties(input);
          case "yaml" -> describeTypes(new Yaml().load(input));
          default -> runSpring(input.split("\n"));
        }));
      } catch (RuntimeException refusal) {
        System.out.println("null");
      }
    }
  }

  static Properties readProperties(String file) throws Exception {
    var properties = new Properties();
    properties.load(new StringReader(file));
    return properties;
  }

  /** Any key or scalar becomes a string that tells its type too. */
  static Object describeTypes(Object value) {
    return switch (value) {
      case null -> "null";
      case Map<?, ?> map -> map.entrySet().stream()
          .collect(Collectors.toMap(entry -> describeTypes(entry.getKey()), entry -> describeTypes(entry.getValue())));
      case List<?> list -> list.stream().map(ReadSettings::describeTypes).toList();
      case byte[] bytes -> Arrays.toString(bytes);
      default -> value.getClass().getSimpleName() + " " + value;
    };
  }

  /** Returns the properties from the application's files. A list is one property, as Spring binds it. */
  static Map<String, Object> runSpring(String[] arguments) {
    var application = new SpringApplication(ReadSettings.class);
    application.setWebApplicationType(WebApplicationType.NONE);
    application.setDefaultProperties(Map.of("spring.main.banner-mode", "off", "logging.level.root", "off"));

    try (var context = application.run(arguments)) {
      var environment = context.getEnvironment();
      var properties = new TreeMap<String, Object>();
      for (var source : environment.getPropertySources()) {
        if (!(source instanceof OriginTrackedMapPropertySource file)) continue;
        for (String name : file.getPropertyNames()) {
          String list = name.replaceFirst("\\[\\d+]$", "");
          properties.computeIfAbsent(list, _ -> list.equals(name)
              ? file.getProperty(name)
              : Binder.get(environment).bind(list, Bindable.listOf(String.class)).get());
        }
      }
      return properties;
    }
  }

  static String toJson(Object value) {
    return switch (value) {
      case Map<?, ?> map -> map.entrySet().stream()
          .map(entry -> toJson(entry.getKey()) + ":" + toJson(entry.getValue()))
          .collect(Collectors.joining(",", "{", "}"));
      case List<?> list -> list.stream().map(ReadSettings::toJson).collect(Collectors.joining(",", "[", "]"));
      default -> value.toString().chars().mapToObj(unit -> String.format("\\u%04x", unit)).collect(Collectors.joining("", "\"", "\""));
    };
  }
}
