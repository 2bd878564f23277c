import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.MetricName;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;
import org.apache.kafka.common.serialization.IntegerDeserializer;
import org.apache.kafka.common.serialization.IntegerSerializer;

/**
 * Sends keyed records to 1,000 partitions with default settings until a file exists, and then reads them back. It prints a line for
 * every 10,000 that it sends. Usage: {@code java WideProducer.java BOOTSTRAP TOPIC STOP-FILE}.
 */
public class WideProducer {
  static final int PARTITIONS = 1_000;

  public static void main(String[] args) throws Exception {
    try (var admin = Admin.create(Map.of("bootstrap.servers", args[0]))) {
      admin.createTopics(List.of(new NewTopic(args[1], PARTITIONS, (short) 3))).all().get();
    }
    read(args[0], args[1], send(args[0], args[1], Path.of(args[2])));
  }

  static byte[] valueOf(int key) {
    var value = ByteBuffer.allocate(200);
    while (value.hasRemaining()) value.putInt(key);
    return value.array();
  }

  static int send(String bootstrap, String topic, Path stop) throws Exception {
    Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "client.id", "wide");
    var pause = new MetricName("produce-throttle-time-max", "producer-metrics", "", Map.of("client-id", "wide"));
    var failure = new AtomicReference<Exception>();
    int sent = 0;
    try (var producer = new KafkaProducer<>(config, new IntegerSerializer(), new ByteArraySerializer())) {
      while (!Files.exists(stop)) {
        for (int end = sent + 10_000; sent < end; sent++)
          producer.send(new ProducerRecord<>(topic, sent, valueOf(sent)), (metadata, error) -> failure.compareAndSet(null, error));
        System.out.println("longest pause: " + producer.metrics().get(pause).metricValue());
      }
    }
    if (failure.get() != null) throw failure.get();
    return sent;
  }

  static void read(String bootstrap, String topic, int sent) {
    Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(config, new IntegerDeserializer(), new ByteArrayDeserializer())) {
      consumer.assign(consumer.partitionsFor(topic).stream().map(info -> new TopicPartition(topic, info.partition())).toList());
      long stored = consumer.endOffsets(consumer.assignment()).values().stream().mapToLong(end -> end).sum();
      var seen = new BitSet();
      int[] last = new int[PARTITIONS];
      int read = 0, reordered = 0, changed = 0;
      while (read < stored) {
        var records = consumer.poll(Duration.ofSeconds(60));
        if (records.isEmpty()) throw new IllegalStateException("Only " + read + " of " + stored + " records arrived.");
        for (var record : records) {
          read++;
          seen.set(record.key());
          if (record.key() < last[record.partition()]) reordered++;
          if (!Arrays.equals(record.value(), valueOf(record.key()))) changed++;
          last[record.partition()] = record.key();
        }
      }
      int distinct = seen.cardinality();
      System.out.printf("lost %d, repeated %d, reordered %d, changed %d%n", sent - distinct, read - distinct, reordered, changed);
    }
  }
}
