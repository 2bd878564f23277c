import java.util.*;
import java.util.concurrent.CompletableFuture;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;

/** KafkaProducer's methods, apart from transactions. */
final class ProducerSteps extends Methods {
  static void run() throws Exception {
    createTopic("sent", 2);
    var producer = producer("admin");
    send(producer);
    refusals(producer);
    createdAgain(producer);
    step("producer.partitionsFor", () -> producer.partitionsFor("sent"));
    step("producer.partitionsFor: an invalid name", () -> producer.partitionsFor("a space"));
    step("producer.partitionsFor: a new topic", () -> producer.partitionsFor("made-by-a-producer").size());
    step("producer.metrics", () -> producer.metrics().isEmpty());
    act("producer.registerMetricForSubscription", () -> producer.registerMetricForSubscription(metric()));
    act("producer.unregisterMetricFromSubscription", () -> producer.unregisterMetricFromSubscription(metric()));
    step("producer.clientInstanceId", () -> producer.clientInstanceId(BRIEFLY));
    act("producer.close", () -> producer.close(WAIT));
    try (var stranger = producer("guest", "enable.idempotence=false")) {
      step("producer.send: without rights", () -> stranger.send(record("sent", "refused")));
      step("producer.partitionsFor: without rights", () -> stranger.partitionsFor("missing"));
    }
    try (var stranger = producer("unknown")) {
      step("producer.send: an unknown user", () -> stranger.send(record("sent", "refused")));
    }
  }

  static ProducerRecord<String, String> record(String topic, String value) {
    return new ProducerRecord<>(topic, 0, TIME, "key", value);
  }

  static void send(Producer<String, String> producer) throws Exception {
    List<Header> headers = List.of(new RecordHeader("trace", "7".getBytes()), new RecordHeader("trace", null));
    step("producer.send", () -> producer.send(record("sent", "first")));
    step("producer.send: headers and nulls", () -> producer.send(new ProducerRecord<>("sent", 0, TIME, null, null, headers)));
    step("producer.send: a callback", () -> {
      var result = new CompletableFuture<Object>();
      producer.send(record("sent", ""), (metadata, error) -> result.complete(error == null ? metadata : error));
      producer.flush();
      return result.getNow("not called");
    });
    var variants =
        List.of("compression.type=gzip", "compression.type=snappy", "compression.type=lz4", "compression.type=zstd", "acks=1", "acks=0");
    for (String setting : variants) {
      try (var other = producer("admin", setting)) {
        step("producer.send: " + setting, () -> other.send(record("sent", setting)));
      }
    }
    createTopic("stamped", 1, "message.timestamp.type", "LogAppendTime");
    step("producer.send: the broker's time", () -> producer.send(record("stamped", "stamped")));
    try (var reader = consumer("admin", "classic")) {
      reader.assign(List.of(partition("sent", 0), partition("stamped", 0)));
      step("producer.send: what was stored", () -> poll(reader, 4 + variants.size()));
    }
  }

  static void createdAgain(Producer<String, String> producer) throws Exception {
    createTopic("again", 1);
    producer.send(record("again", "before")).get();
    setup.deleteTopics(List.of("again")).all().get();
    createTopic("again", 1);
    step("producer.send: to a topic that was created again", () -> producer.send(record("again", "after")));
  }

  static void refusals(Producer<String, String> producer) throws Exception {
    createTopic("small", 1, "max.message.bytes", "1024");
    createTopic("compacted", 1, "cleanup.policy", "compact");
    createTopic("punctual", 1, "message.timestamp.before.max.ms", "1000");
    long tomorrow = System.currentTimeMillis() + 86_400_000;
    step("producer.send: too large", () -> producer.send(record("small", "x".repeat(2000))));
    step("producer.send: after a refusal", () -> producer.send(record("small", "fits")));
    step("producer.send: no key", () -> producer.send(new ProducerRecord<>("compacted", "no key")));
    step("producer.send: too old", () -> producer.send(record("punctual", "late")));
    step("producer.send: from the future", () -> producer.send(new ProducerRecord<>("sent", 1, tomorrow, "key", "early")));
    step("producer.send: an invalid name", () -> producer.send(record("a space", "lost")));
  }
}
