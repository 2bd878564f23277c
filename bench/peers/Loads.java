import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.SplittableRandom;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Runs loads with Kafka's Java client. Arguments: bootstrap, record bytes.
 *
 * Reads one command per line, with tabs between its words, and prints "ok" and the results. It exits on any error.
 *
 *   create TOPIC PARTITIONS
 *   delete TOPIC
 *   leader TOPIC                             the leader of partition 0
 *   produce TOPIC RECORDS FILE KEY=VALUE...  seconds, and bytes sent; FILE has one value per line, or is "-" for random bytes
 *   consume TOPIC RECORDS                    seconds
 *   latency TOPIC RECORDS PER_SECOND         p50, p99 and maximum in milliseconds; a rate of 0 keeps one record in flight
 *   start TOPIC PARTITIONS BYTES KEYED BATCH_BYTES PRODUCERS PER_SECOND UNREAD BUFFER_BYTES FLUSH_RECORDS
 *                                            starts a load of bench/steady/loads.ts
 *   window                                   its records since the last window, and their p50 and p99 in milliseconds
 *   stop
 */
public class Loads {
  static final AtomicReference<Exception> failure = new AtomicReference<>();
  static String bootstrap;
  static byte[] randomValue;
  static Steady steady;

  public static void main(String[] args) {
    bootstrap = args[0];
    randomValue = new byte[Integer.parseInt(args[1])];
    new Random(1).nextBytes(randomValue);
    try {
      var admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
      var input = new BufferedReader(new InputStreamReader(System.in));
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        String results = run(admin, line.split("\t"));
        if (failure.get() != null) throw failure.get();
        System.out.println(("ok " + results).trim());
      }
      System.exit(0);
    } catch (Exception error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  static String run(Admin admin, String[] words) throws Exception {
    String topic = words.length > 1 ? words[1] : "";
    int count = words.length > 2 ? Integer.parseInt(words[2]) : 0;
    switch (words[0]) {
      case "create":
        admin.createTopics(List.of(new NewTopic(topic, count, (short) 3))).all().get();
        return "";
      case "delete":
        admin.deleteTopics(List.of(topic)).all().get();
        return "";
      case "leader":
        try (var producer = producer(topic)) {
          return "" + producer.partitionsFor(topic).stream().filter(info -> info.partition() == 0).findAny().get().leader().id();
        }
      case "produce":
        return produce(topic, count, values(words[3]), Arrays.copyOfRange(words, 4, words.length));
      case "consume":
        return consume(topic, count);
      case "latency":
        return latency(topic, count, Integer.parseInt(words[3]));
      case "start":
        steady = new Steady(topic, Arrays.stream(words).skip(2).mapToInt(Integer::parseInt).toArray());
        return "";
      case "window":
        return steady.window();
      case "stop":
        steady.stop();
        return "";
      default:
        throw new IllegalArgumentException("Unknown command: " + words[0]);
    }
  }

  static List<byte[]> values(String file) throws Exception {
    if (file.equals("-")) return List.of(randomValue);
    return Files.readAllLines(Path.of(file)).stream().map(line -> line.getBytes(StandardCharsets.UTF_8)).toList();
  }

  /** Returns once each partition has acknowledged a record, so that no measurement includes the start of a new topic's replicas. */
  static KafkaProducer<byte[], byte[]> producer(String topic, String... settings) throws Exception {
    var config = new HashMap<String, Object>(Map.of("bootstrap.servers", bootstrap, "acks", "all"));
    for (String setting : settings) config.put(setting.split("=")[0], setting.split("=")[1]);
    var producer = new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
    for (var info : producer.partitionsFor(topic)) producer.send(new ProducerRecord<>(topic, info.partition(), null, randomValue)).get();
    return producer;
  }

  static String produce(String topic, int records, List<byte[]> values, String[] settings) throws Exception {
    Callback check = (metadata, error) -> {
      if (error != null) failure.set(error);
    };
    try (var producer = producer(topic, settings)) {
      long start = System.nanoTime();
      for (int n = 0; n < records; n++) producer.send(new ProducerRecord<>(topic, values.get(n % values.size())), check);
      producer.flush();
      double seconds = (System.nanoTime() - start) / 1e9;
      var sent = producer.metrics().entrySet().stream()
          .filter(metric -> metric.getKey().group().equals("producer-metrics") && metric.getKey().name().equals("outgoing-byte-total"));
      return seconds + " " + sent.findAny().get().getValue().metricValue();
    }
  }

  static String consume(String topic, int records) {
    Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "auto.offset.reset", "earliest");
    try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
      var partitions = consumer.partitionsFor(topic).stream().map(info -> new TopicPartition(topic, info.partition())).toList();
      consumer.assign(partitions);
      partitions.forEach(consumer::position);
      long start = System.nanoTime();
      for (int seen = 0; seen < records; ) {
        int polled = consumer.poll(Duration.ofSeconds(60)).count();
        if (polled == 0) throw new IllegalStateException("Only " + seen + " of " + records + " records arrived.");
        seen += polled;
      }
      return "" + (System.nanoTime() - start) / 1e9;
    }
  }

  /** With a rate, a record's time starts when it is due, so a pause counts for every record that it holds up. */
  static String latency(String topic, int records, int perSecond) throws Exception {
    double[] ms = new double[records];
    try (var producer = producer(topic, "linger.ms=0")) {
      long start = System.nanoTime();
      for (int n = 0; n < records; n++) {
        int at = n;
        long due = perSecond == 0 ? System.nanoTime() : start + n * 1_000_000_000L / perSecond;
        while (System.nanoTime() < due) LockSupport.parkNanos(due - System.nanoTime());
        var sent = producer.send(new ProducerRecord<>(topic, 0, null, randomValue), (metadata, error) -> {
          if (error != null) failure.set(error);
          ms[at] = (System.nanoTime() - due) / 1e6;
        });
        if (perSecond == 0) sent.get();
      }
    }
    Arrays.sort(ms);
    return ms[records / 2] + " " + ms[(int) (records * 0.99)] + " " + ms[records - 1];
  }

  /** A load that runs until it is stopped. */
  static class Steady {
    static final long STEP_NANOS = 100_000;
    /** Times are counted in steps, up to a minute. */
    static final int STEPS = 600_000;
    final String topic;
    final int partitions, bytes, batchBytes, bufferBytes, flushRecords, producers, rate;
    final boolean isKeyed, isRead;
    final List<Thread> threads = new ArrayList<>();
    volatile AtomicLongArray times = new AtomicLongArray(STEPS);
    volatile boolean isStopped;

    Steady(String topic, int[] numbers) throws Exception {
      this.topic = topic;
      partitions = numbers[0];
      bytes = numbers[1];
      isKeyed = numbers[2] == 1;
      batchBytes = numbers[3];
      producers = numbers[4];
      rate = numbers[5];
      isRead = rate > 0 && numbers[6] == 0;
      bufferBytes = numbers[7];
      flushRecords = numbers[8];
      try (var first = open()) {
        for (int at = 0; at < partitions; at++) first.send(new ProducerRecord<>(topic, at, null, null), (metadata, error) -> fail(error));
      }
      for (int at = 0; at < producers; at++) threads.add(new Thread(this::produce));
      if (isRead) threads.add(new Thread(this::consume));
      for (var thread : threads) {
        thread.setUncaughtExceptionHandler((ignored, error) -> fail(new Exception(error)));
        thread.start();
      }
    }

    static void fail(Exception error) {
      if (error != null) failure.set(error);
    }

    KafkaProducer<byte[], byte[]> open() {
      int lingerMs = producers > 1 || rate > 0 ? 0 : 5;
      Map<String, Object> config =
          Map.of("bootstrap.servers", bootstrap, "batch.size", batchBytes, "buffer.memory", bufferBytes, "linger.ms", lingerMs);
      return new KafkaProducer<>(config, new ByteArraySerializer(), new ByteArraySerializer());
    }

    /** With a rate, a value begins with the time when it was due. */
    void produce() {
      var random = new SplittableRandom();
      byte[] noise = Arrays.copyOf(randomValue, bytes);
      try (var producer = open()) {
        long start = System.nanoTime();
        for (long n = 0; !isStopped; n++) {
          long due = rate == 0 ? System.nanoTime() : start + n * 1_000_000_000L / rate;
          while (rate > 0 && System.nanoTime() < due) LockSupport.parkNanos(due - System.nanoTime());
          byte[] key = isKeyed ? ByteBuffer.allocate(8).putLong(random.nextLong()).array() : null;
          byte[] value = rate > 0 ? ByteBuffer.wrap(noise.clone()).putLong(due).array() : noise;
          var sent = producer.send(new ProducerRecord<>(topic, key, value), (metadata, error) -> {
            fail(error);
            if (!isRead) arrived(due);
          });
          if (producers > 1) sent.get();
          if (flushRecords > 0 && (n + 1) % flushRecords == 0) producer.flush();
        }
      } catch (Exception error) {
        fail(error);
      }
    }

    void consume() {
      Map<String, Object> config = Map.of("bootstrap.servers", bootstrap, "auto.offset.reset", "earliest");
      try (var consumer = new KafkaConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer())) {
        consumer.assign(consumer.partitionsFor(topic).stream().map(info -> new TopicPartition(topic, info.partition())).toList());
        while (!isStopped)
          for (var record : consumer.poll(Duration.ofMillis(100)))
            if (record.value() != null) arrived(ByteBuffer.wrap(record.value()).getLong());
      }
    }

    void arrived(long since) {
      times.incrementAndGet((int) Math.min((System.nanoTime() - since) / STEP_NANOS, STEPS - 1));
    }

    String window() {
      var taken = times;
      times = new AtomicLongArray(STEPS);
      long[] upTo = new long[STEPS];
      long count = 0;
      for (int step = 0; step < STEPS; step++) upTo[step] = count += taken.get(step);
      return count + " " + millisecondsAt(upTo, count * 0.5) + " " + millisecondsAt(upTo, count * 0.99);
    }

    static double millisecondsAt(long[] upTo, double rank) {
      int step = 0;
      while (upTo[step] < rank) step++;
      return (step + 1) * STEP_NANOS / 1e6;
    }

    void stop() throws InterruptedException {
      isStopped = true;
      for (var thread : threads) thread.join();
    }
  }
}
