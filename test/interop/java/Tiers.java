import java.time.Duration;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/** The Java side of tiers.long.test.ts. Arguments: the brokers, the topic, a command, and that command's argument. */
public class Tiers {
  public static void main(String[] args) throws Exception {
    var config = new HashMap<String, Object>(Map.of("bootstrap.servers", args[0]));
    var partition = new TopicPartition(args[1], 0);
    switch (args[2]) {
      case "fill" -> fill(config, partition, Long.parseLong(args[3]));
      case "read" -> read(config, partition, args[3]);
      case "time" -> time(config, partition, Long.parseLong(args[3]));
      case "offsets" -> offsets(config, partition);
      default -> throw new IllegalArgumentException(args[2]);
    }
  }

  /** Aborts every third transaction. Prints each record's offset, time and key, which says what became of it. */
  static void fill(Map<String, Object> config, TopicPartition partition, long time) throws Exception {
    config.put("transactional.id", partition.topic());
    try (var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
      producer.initTransactions();
      for (int transaction = 0; transaction < 30; transaction++) {
        boolean aborts = transaction % 3 == 1;
        producer.beginTransaction();
        for (int at = 0; at < 100; at++) {
          var key = (aborts ? "aborted-" : "committed-") + transaction + "-" + at;
          var record = new ProducerRecord<>(partition.topic(), 0, time += 10, key, ".".repeat(500));
          producer.send(record, (sent, error) -> System.out.println(sent.offset() + " " + sent.timestamp() + " " + key));
        }
        producer.flush();
        if (aborts) producer.abortTransaction();
        else producer.commitTransaction();
      }
    }
  }

  /** After a reset it would skip to the end, and print too little. */
  static void read(Map<String, Object> config, TopicPartition partition, String isolation) {
    config.putAll(Map.of("isolation.level", isolation, "auto.offset.reset", "latest"));
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      consumer.assign(List.of(partition));
      consumer.seekToBeginning(List.of(partition));
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      while (consumer.position(partition) < end)
        for (var record : consumer.poll(Duration.ofMillis(200)))
          System.out.println(record.offset() + " " + record.timestamp() + " " + record.key());
    }
  }

  static void time(Map<String, Object> config, TopicPartition partition, long time) {
    try (var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
      var found = consumer.offsetsForTimes(Map.of(partition, time), Duration.ofMinutes(3)).get(partition);
      System.out.println(found.offset() + " " + found.timestamp());
    }
  }

  static void offsets(Map<String, Object> config, TopicPartition partition) throws Exception {
    try (var admin = Admin.create(config)) {
      for (var spec : List.of(OffsetSpec.earliest(), OffsetSpec.earliestLocal(), OffsetSpec.latestTiered(), OffsetSpec.earliestPendingUpload()))
        System.out.println(admin.listOffsets(Map.of(partition, spec)).partitionResult(partition).get().offset());
    }
  }
}
