import java.io.StringReader;
import java.nio.charset.StandardCharsets;
import java.util.Properties;
import java.util.stream.Collectors;

/** Reads files that are separated by U+0001 from standard input. Prints a line of JSON for each: its properties, or null if Java refuses it. */
public class ReadProperties {
  public static void main(String[] arguments) throws Exception {
    String input = new String(System.in.readAllBytes(), StandardCharsets.UTF_8);
    for (String file : input.split("\u0001", -1)) {
      Properties properties = new Properties();
      try {
        properties.load(new StringReader(file));
        System.out.println(toJson(properties));
      } catch (IllegalArgumentException malformed) {
        System.out.println("null");
      }
    }
  }

  static String toJson(Properties properties) {
    return properties.stringPropertyNames().stream()
        .map(name -> quote(name) + ":" + quote(properties.getProperty(name)))
        .collect(Collectors.joining(",", "{", "}"));
  }

  static String quote(String text) {
    return text.chars().mapToObj(unit -> String.format("\\u%04x", unit)).collect(Collectors.joining("", "\"", "\""));
  }
}
