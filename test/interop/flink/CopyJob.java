import java.io.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.concurrent.atomic.*;
import java.util.stream.*;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.MapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.*;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.core.execution.*;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.serialization.*;

/**
 * A tour (see tour.ts) in which a Flink job copies a topic exactly once, while records keep arriving. Each broker is killed in turn, and a
 * task fails while the second is down. Then the job is stopped with a savepoint and restored from it.
 *
 * The further arguments are a directory and the sink's TransactionNamingStrategy.
 */
public class CopyJob {
  static final int PARTITIONS = 3;
  /** Each stage lasts until the job has copied this many records that were sent during it. */
  static final int STAGE = 50;
  static final BufferedReader ANSWERS = new BufferedReader(new InputStreamReader(System.in));
  /** Flink's local cluster runs in this process, so its tasks see this flag. */
  static final AtomicBoolean MUST_FAIL = new AtomicBoolean();

  final String bootstrap, name, input, output, directory;
  final TransactionNamingStrategy naming;
  final Admin admin;
  final KafkaConsumer<String, String> reader;
  final AtomicInteger sent = new AtomicInteger();
  final BitSet copied = new BitSet();
  volatile boolean isFeeding = true;
  JobClient job;
  CompletableFuture<?> ended;

  public static class FailOnDemand implements MapFunction<String, String> {
    @Override
    public String map(String value) {
      if (MUST_FAIL.getAndSet(false)) throw new IllegalStateException("The test makes this task fail");
      return value;
    }
  }

  CopyJob(String[] args) {
    bootstrap = args[0];
    name = args[1];
    directory = args[2];
    naming = TransactionNamingStrategy.valueOf(args[3]);
    input = name + "-input";
    output = name + "-output";
    admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
    Map<String, Object> settings =
        Map.of("bootstrap.servers", bootstrap, "isolation.level", "read_committed", "auto.offset.reset", "earliest");
    reader = new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  public static void main(String[] args) {
    try {
      new CopyJob(args).run();
      System.exit(0);
    } catch (Throwable error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  void run() throws Exception {
    admin.createTopics(Stream.of(input, output).map(topic -> new NewTopic(topic, Optional.of(PARTITIONS), Optional.empty())).toList())
        .all().get();
    reader.assign(partitionsOf(output));
    var feeding = new FutureTask<>(this::feed);
    new Thread(feeding).start();
    submit(Map.of());
    copyMore();
    for (int broker = 1; broker <= 3; broker++) survive(broker);

    // The savepoint holds transactions, which the restored job commits a second time.
    String savepoint = job.stopWithSavepoint(false, new File(directory).toURI().toString(), SavepointFormatType.CANONICAL).get();
    submit(Map.of("execution.state-recovery.path", savepoint));
    copyMore();
    isFeeding = false;
    feeding.get();
    until(() -> copied.cardinality() == sent.get() && committed() == sent.get());
    job.stopWithSavepoint(false, new File(directory).toURI().toString(), SavepointFormatType.CANONICAL).get();
    // A duplicate could still lie behind the last new record, or behind a transaction that was left open.
    var latest = partitionsOf(output).stream().collect(Collectors.toMap(each -> each, each -> OffsetSpec.latest()));
    for (var end : admin.listOffsets(latest).all().get().entrySet()) {
      until(() -> reader.position(end.getKey()) >= end.getValue().offset());
    }
    System.out.println("each of " + sent + " records was copied once");
  }

  void survive(int broker) throws Exception {
    long led = ledBy(broker);
    int before = copied.cardinality();
    command("kill " + broker);
    MUST_FAIL.set(broker == 2);
    copyMore();
    if (MUST_FAIL.get()) throw new IllegalStateException("No task failed");
    String outage = "broker %d: led %d partitions and then %d, with %d records copied before and %d meanwhile%n";
    System.out.printf(outage, broker, led, ledBy(broker), before, copied.cardinality() - before);
    command("start " + broker);
  }

  void submit(Map<String, String> more) throws Exception {
    var settings = new HashMap<>(more);
    settings.putAll(Map.of("execution.checkpointing.interval", "500ms", "io.tmp.dirs", directory));
    settings.putAll(Map.of("restart-strategy.type", "fixed-delay", "restart-strategy.fixed-delay.attempts", "5"));
    for (String key : List.of("rest.bind-address", "jobmanager.bind-host", "taskmanager.bind-host")) settings.put(key, "127.0.0.1");
    settings.put("rest.bind-port", "0");
    var source = KafkaSource.<String>builder()
        .setBootstrapServers(bootstrap)
        .setTopics(input)
        .setGroupId(name)
        .setStartingOffsets(OffsetsInitializer.earliest())
        .setValueOnlyDeserializer(new SimpleStringSchema())
        .build();
    var records = KafkaRecordSerializationSchema.<String>builder()
        .setTopic(output)
        .setKeySerializationSchema(new SimpleStringSchema())
        .setValueSerializationSchema(new SimpleStringSchema())
        .build();
    var sink = KafkaSink.<String>builder()
        .setBootstrapServers(bootstrap)
        .setRecordSerializer(records)
        .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
        .setTransactionalIdPrefix(name)
        .setTransactionNamingStrategy(naming)
        .setProperty("transaction.timeout.ms", "900000")
        .build();
    var flink = StreamExecutionEnvironment.createLocalEnvironment(2, Configuration.fromMap(settings));
    flink.fromSource(source, WatermarkStrategy.noWatermarks(), "input").uid("input").map(new FailOnDemand()).sinkTo(sink).uid("output");
    job = flink.executeAsync(name);
    ended = job.getJobExecutionResult();
  }

  Void feed() throws Exception {
    try (var producer = new KafkaProducer<>(Map.<String, Object>of("bootstrap.servers", bootstrap), new StringSerializer(),
        new StringSerializer())) {
      for (; isFeeding; sent.incrementAndGet(), Thread.sleep(20)) {
        producer.send(new ProducerRecord<>(input, sent.get() % PARTITIONS, null, sent.toString())).get();
      }
    }
    return null;
  }

  void copyMore() throws Exception {
    int goal = sent.get() + STAGE;
    until(() -> copied.nextClearBit(0) >= goal);
  }

  /** Reads the output meanwhile. Throws if a record comes twice, or the job has failed for good. */
  void until(Callable<Boolean> condition) throws Exception {
    for (long end = System.nanoTime() + TimeUnit.MINUTES.toNanos(3); !condition.call(); ) {
      if (ended.isCompletedExceptionally()) ended.get();
      if (System.nanoTime() > end) throw new TimeoutException(copied.cardinality() + " of " + sent + " records were copied");
      for (var record : reader.poll(Duration.ofMillis(100))) {
        int number = Integer.parseInt(record.value());
        if (copied.get(number)) throw new IllegalStateException("Record " + number + " was copied twice");
        copied.set(number);
      }
    }
  }

  long committed() throws Exception {
    return admin.listConsumerGroupOffsets(name).partitionsToOffsetAndMetadata().get().values().stream()
        .mapToLong(OffsetAndMetadata::offset).sum();
  }

  long ledBy(int broker) throws Exception {
    var topics = admin.describeTopics(List.of(input, output)).allTopicNames().get().values();
    return topics.stream().flatMap(topic -> topic.partitions().stream()).filter(each ->
        each.leader() != null && each.leader().id() == broker).count();
  }

  static List<TopicPartition> partitionsOf(String topic) {
    return IntStream.range(0, PARTITIONS).mapToObj(index -> new TopicPartition(topic, index)).toList();
  }

  static void command(String line) throws IOException {
    System.out.println(line);
    ANSWERS.readLine();
  }
}
