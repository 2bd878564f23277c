import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/** The application of contract.ts with Kafka's client for Java. */
public class Application {
  static final int PARTITIONS = 3;
  static final int PAUSE_MS = 250;
  static final Map<String, String> given = new HashMap<>();

  public static void main(String[] args) throws Exception {
    take(args);
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
    Map<String, Object> properties = properties();
    int records = Integer.parseInt(given.get("records"));
    Thread producer = new Thread(() -> send(properties, records));
    if (!given.get("role").equals("consumer")) producer.start();
    if (!given.get("role").equals("producer")) read(properties, records);
    producer.join();
  }

  static Map<String, String> take(String[] args) {
    for (String each : args) given.put(each.split("=", 2)[0], each.split("=", 2)[1]);
    return given;
  }

  static Map<String, Object> properties() throws Exception {
    Map<String, Object> properties = new HashMap<>();
    properties.put("bootstrap.servers", given.get("bootstrap"));
    properties.putAll(Map.of("ssl.truststore.type", "PEM", "ssl.truststore.location", given.get("ca")));
    String mechanism = given.get("mechanism");
    if (mechanism.equals("certificate")) {
      properties.putAll(Map.of("security.protocol", "SSL", "ssl.keystore.type", "PEM"));
      properties.put("ssl.keystore.certificate.chain", Files.readString(Path.of(given.get("cert"))));
      properties.put("ssl.keystore.key", Files.readString(Path.of(given.get("key"))));
      return properties;
    }
    properties.putAll(Map.of("security.protocol", "SASL_SSL", "sasl.mechanism", mechanism));
    String module = mechanism.equals("PLAIN") ? "plain.PlainLoginModule" : "scram.ScramLoginModule";
    String options = "username=\"%s\" password=\"%s\"".formatted(given.get("user"), given.get("password"));
    if (mechanism.equals("OAUTHBEARER")) {
      System.setProperty("org.apache.kafka.sasl.oauthbearer.allowed.urls", given.get("tokens"));
      properties.put("sasl.login.callback.handler.class", "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginCallbackHandler");
      properties.put("sasl.oauthbearer.token.endpoint.url", given.get("tokens"));
      properties.put("sasl.oauthbearer.client.credentials.client.id", given.get("user"));
      properties.put("sasl.oauthbearer.client.credentials.client.secret", given.get("password"));
      module = "oauthbearer.OAuthBearerLoginModule";
      options = "";
    }
    properties.put("sasl.jaas.config", "org.apache.kafka.common.security.%s required %s;".formatted(module, options));
    return properties;
  }

  static void send(Map<String, Object> properties, int records) {
    try (KafkaProducer<String, String> producer = new KafkaProducer<>(properties, new StringSerializer(), new StringSerializer())) {
      for (int at = 0; at < records; at++) {
        producer.send(new ProducerRecord<>(given.get("topic"), at % PARTITIONS, null, String.valueOf(at)), (metadata, error) -> {
          if (error != null) fail(error);
        });
        Thread.sleep(PAUSE_MS);
      }
    } catch (InterruptedException error) {
      fail(error);
    }
  }

  static void read(Map<String, Object> shared, int records) {
    Map<String, Object> properties = new HashMap<>(shared);
    properties.putAll(Map.of("group.id", given.get("group"), "auto.offset.reset", "earliest", "enable.auto.commit", "false"));
    Set<String> read = new HashSet<>();
    try (KafkaConsumer<String, String> consumer = new KafkaConsumer<>(properties, new StringDeserializer(), new StringDeserializer())) {
      consumer.subscribe(List.of(given.get("topic")));
      while (read.size() < records) {
        for (ConsumerRecord<String, String> record : consumer.poll(Duration.ofSeconds(1))) {
          read.add(record.value());
          System.out.println("read " + record.value());
        }
        consumer.commitSync();
      }
    }
  }

  static void fail(Throwable error) {
    StringBuilder line = new StringBuilder("error");
    for (Throwable each = error; each != null; each = each.getCause()) line.append(" ").append(each);
    System.out.println(line);
    Runtime.getRuntime().halt(1);
  }
}
