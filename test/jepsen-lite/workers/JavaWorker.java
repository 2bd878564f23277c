import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.serialization.*;

/** A worker with Kafka's own client: `java JavaWorker BOOTSTRAP`. README.md has the lines that it reads and writes. */
public class JavaWorker {
  static final Duration POLL = Duration.ofMillis(10);
  static final Duration BATCH = Duration.ofMillis(100);
  static final Map<String, Object> COMMON = new HashMap<>();
  static final Map<String, Session> SESSIONS = new ConcurrentHashMap<>();

  public static void main(String[] args) throws Exception {
    COMMON.put("bootstrap.servers", args[0]);
    COMMON.put("enable.metrics.push", false);
    if (System.getenv("JEPSEN_USER") != null) {
      COMMON.put("security.protocol", "SASL_SSL");
      COMMON.put("ssl.truststore.type", "PEM");
      COMMON.put("ssl.truststore.certificates", System.getenv("JEPSEN_CA"));
      COMMON.put("sasl.mechanism", "SCRAM-SHA-512");
      COMMON.put("sasl.jaas.config", "org.apache.kafka.common.security.scram.ScramLoginModule required username=\"%s\" password=\"%s\";"
          .formatted(System.getenv("JEPSEN_USER"), System.getenv("JEPSEN_PASSWORD")));
    }
    var threads = Executors.newCachedThreadPool();
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      var words = List.of(line.split(" "));
      var session = SESSIONS.computeIfAbsent(words.get(2), name -> new Session());
      if (words.get(1).equals("close")) SESSIONS.remove(words.get(2));
      threads.execute(() -> System.out.print(words.get(0) + " " + answer(session, words.get(1), words.subList(3, words.size())) + "\n"));
    }
    Runtime.getRuntime().halt(0);
  }

  static String answer(Session session, String verb, List<String> words) {
    try {
      return "ok " + String.join(" ", session.run(verb, words));
    } catch (Exception error) {
      Throwable cause = error;
      while (cause.getCause() != null) cause = cause.getCause();
      return "error " + cause.getClass().getSimpleName() + " " + String.valueOf(cause.getMessage()).replace('\n', ' ');
    }
  }

  static Map<String, Object> with(Map<String, Object> more) {
    var all = new HashMap<>(COMMON);
    all.putAll(more);
    return all;
  }

  static Producer<String, String> producer(String id, String timeoutMs) {
    var settings = with(Map.of("transactional.id", id, "transaction.timeout.ms", timeoutMs, "request.timeout.ms", 5_000,
        "delivery.timeout.ms", 15_000, "max.block.ms", 15_000));
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }

  static Consumer<String, String> consumer(Map<String, Object> more) {
    var settings = with(more);
    settings.putAll(Map.of("enable.auto.commit", false, "auto.offset.reset", "earliest", "request.timeout.ms", 5_000));
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  static List<TopicPartition> partitions(String topic, int count) {
    return IntStream.range(0, count).mapToObj(partition -> new TopicPartition(topic, partition)).toList();
  }

  static class Session {
    volatile Producer<String, String> producer;
    volatile Consumer<String, String> consumer;
    volatile Admin admin;
    /** Where reading ends; null: never. */
    volatile Map<TopicPartition, Long> ends;
    volatile boolean closed;

    List<String> run(String verb, List<String> words) throws Exception {
      switch (verb) {
        case "open" -> {
          producer = producer(words.get(0), words.get(1));
          producer.initTransactions();
        }
        case "begin" -> producer.beginTransaction();
        case "send" -> {
          var offsets = new ArrayList<String>();
          for (var sent : post(words)) offsets.add(String.valueOf(sent.get().offset()));
          return offsets;
        }
        case "post" -> post(words);
        case "commit" -> producer.commitTransaction();
        case "abort" -> producer.abortTransaction();
        case "read" -> read(words.get(0), words.get(1), words.get(2).equals("end"), words.subList(3, words.size()));
        case "poll" -> {
          return poll();
        }
        case "ends" -> {
          return ends(partitions(words.get(0), Integer.parseInt(words.get(2))), words.get(1));
        }
        case "process" -> {
          while (!closed) process(words.get(0), words.get(1), words.get(2), words.get(3), words.get(4));
        }
        case "close" -> {
          closed = true;
          if (producer != null) producer.close(Duration.ZERO);
          if (consumer != null) consumer.close();
          if (admin != null) admin.close(Duration.ZERO);
        }
        default -> throw new IllegalArgumentException("there is no verb " + verb);
      }
      return List.of();
    }

    List<Future<RecordMetadata>> post(List<String> words) {
      return words.stream().skip(1).map(word -> word.split(":"))
          .map(parts -> producer.send(new ProducerRecord<>(words.get(0), Integer.valueOf(parts[0]), null, parts[1]))).toList();
    }

    void read(String topic, String isolation, boolean untilEnd, List<String> offsets) {
      consumer = consumer(Map.of("isolation.level", isolation));
      var partitions = partitions(topic, offsets.size());
      consumer.assign(partitions);
      for (var each : partitions) consumer.seek(each, Long.parseLong(offsets.get(each.partition())));
      if (untilEnd) ends = consumer.endOffsets(partitions);
    }

    List<String> poll() {
      if (ends != null && ends.entrySet().stream().allMatch(end -> consumer.position(end.getKey()) >= end.getValue())) return List.of("end");
      var words = new ArrayList<String>();
      for (var record : consumer.poll(POLL)) words.add(record.partition() + ":" + record.offset() + ":" + record.value());
      return words;
    }

    List<String> ends(List<TopicPartition> partitions, String isolation) throws Exception {
      if (admin == null) admin = Admin.create(COMMON);
      var asked = new HashMap<TopicPartition, OffsetSpec>();
      for (var each : partitions) asked.put(each, OffsetSpec.latest());
      var options = new ListOffsetsOptions(IsolationLevel.valueOf(isolation.toUpperCase(Locale.ROOT))).timeoutMs(2_000);
      var answers = admin.listOffsets(asked, options).all().get();
      return partitions.stream().map(each -> String.valueOf(answers.get(each).offset())).toList();
    }

    /** Consume, transform, produce, until the session closes or anything fails. New clients then go on from the group's offsets. */
    void process(String from, String to, String group, String sessionMs, String timeoutMs) {
      var writer = producer(group + "-" + ProcessHandle.current().pid(), timeoutMs);
      try (var reader = consumer(Map.of("group.id", group, "isolation.level", "read_committed", "session.timeout.ms", sessionMs,
          "heartbeat.interval.ms", 1_000))) {
        writer.initTransactions();
        reader.subscribe(List.of(from));
        while (!closed) {
          var records = reader.poll(BATCH);
          if (records.isEmpty()) continue;
          writer.beginTransaction();
          for (var record : records) writer.send(new ProducerRecord<>(to, record.key(), record.value()));
          writer.sendOffsetsToTransaction(records.nextOffsets(), reader.groupMetadata());
          writer.commitTransaction();
        }
      } catch (KafkaException | IllegalStateException error) {
        System.err.println("starting over after " + error);
      } finally {
        writer.close(Duration.ZERO);
      }
    }
  }
}
