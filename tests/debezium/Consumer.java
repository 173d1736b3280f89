import io.debezium.engine.DebeziumEngine;
import io.debezium.engine.format.Json;
import java.io.StringReader;
import java.util.Properties;

/** Runs the connector that the environment variable CONNECTOR configures, and prints each change. */
public class Consumer {
    public static void main(String[] arguments) throws Exception {
        Properties properties = new Properties();
        properties.load(new StringReader(System.getenv("CONNECTOR")));
        DebeziumEngine.create(Json.class).using(properties)
            .notifying(event -> System.out.println("CHANGE " + event.value()))
            .build().run();
    }
}
