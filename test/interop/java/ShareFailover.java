import java.nio.file.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/**
 * Sends records to two share consumers until a file exists, and then waits until they have had all. It prints a line for each confirmed
 * set of acknowledgements. Arguments: the bootstrap addresses, the file.
 */
public class ShareFailover {
  static final String NAME = "share-failover";
  static final Set<String> seen = ConcurrentHashMap.newKeySet();
  static final Set<String> confirmed = ConcurrentHashMap.newKeySet();
  static final Set<String> repeated = ConcurrentHashMap.newKeySet();

  public static void main(String[] args) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
      error.printStackTrace();
      System.exit(1);
    });
    Map<String, Object> cluster = Map.of("bootstrap.servers", args[0]);
    var admin = Admin.create(cluster);
    admin.createTopics(List.of(new NewTopic(NAME, 1, (short) 3))).all().get();
    var settings = List.of(new ConfigEntry("share.auto.offset.reset", "earliest"), new ConfigEntry("share.record.lock.duration.ms", "3000"));
    var changes = settings.stream().map(entry -> new AlterConfigOp(entry, AlterConfigOp.OpType.SET)).toList();
    admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, NAME), changes)).all().get();
    for (int left = 2; left > 0; left--) new Thread(() -> work(args[0])).start();
    int sent = 0;
    try (var producer = new KafkaProducer<>(cluster, new StringSerializer(), new StringSerializer())) {
      for (; !Files.exists(Path.of(args[1])); Thread.sleep(10)) producer.send(new ProducerRecord<>(NAME, "" + sent++));
    }
    while (seen.size() < sent) Thread.sleep(50);
    System.out.println("> all seen, repeated after their acknowledgement: " + repeated);
    System.exit(0);
  }

  static void work(String bootstrap) {
    Map<String, Object> settings = Map.of("bootstrap.servers", bootstrap, "group.id", NAME);
    var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(NAME));
    for (;;) {
      List<String> values = new ArrayList<>();
      for (var record : consumer.poll(Duration.ofMillis(100))) values.add(record.value());
      values.stream().filter(confirmed::contains).forEach(repeated::add);
      seen.addAll(values);
      if (values.isEmpty()) continue;
      var results = consumer.commitSync();
      if (results.isEmpty() || results.values().stream().anyMatch(Optional::isPresent)) continue;
      confirmed.addAll(values);
      System.out.println("confirmed");
    }
  }
}
