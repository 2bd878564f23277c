import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.function.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.*;

/** Makes calls with Kafka's share consumer, and prints their results in lines that begin with "> ". Argument: the bootstrap addresses. */
public class ShareGroups {
  static String bootstrap;
  static Admin admin;
  static KafkaProducer<String, String> producer;
  static final Map<String, String> EXPLICIT = Map.of("share.acknowledgement.mode", "explicit");
  static final Map<String, String> SHORT_LOCK = Map.of("share.record.lock.duration.ms", "3000");

  interface Case {
    Object run(String name) throws Exception;
  }

  public static void main(String[] args) throws Exception {
    bootstrap = args[0];
    admin = Admin.create(Map.of("bootstrap.servers", bootstrap));
    producer = producer(Map.of());
    Map<String, Case> cases = new LinkedHashMap<>();
    cases.put("implicit", ShareGroups::implicit);
    cases.put("outcomes", ShareGroups::outcomes);
    cases.put("limit", ShareGroups::limit);
    cases.put("close", ShareGroups::close);
    cases.put("expiry", ShareGroups::expiry);
    cases.put("renew", ShareGroups::renew);
    cases.put("latest", ShareGroups::latest);
    cases.put("record-limit", ShareGroups::recordLimit);
    cases.put("committed", ShareGroups::committed);
    cases.put("admin", ShareGroups::administration);
    cases.put("names", ShareGroups::names);
    ExecutorService threads = Executors.newFixedThreadPool(4);
    List<Future<String>> lines = new ArrayList<>();
    cases.forEach((name, each) -> lines.add(threads.submit(() -> "> " + name + ": " + tried(() -> each.run(name)))));
    for (Future<String> line : lines) System.out.println(line.get());
    System.exit(0);
  }

  static Object implicit(String name) throws Exception {
    prepare(name, Map.of(), "a", "b", "c");
    try (var consumer = consumer(name, Map.of())) {
      return List.of(shown(poll(consumer)), commit(consumer), shown(consumer.poll(Duration.ofSeconds(1))), consumer.acquisitionLockTimeoutMs());
    }
  }

  static Object outcomes(String name) throws Exception {
    prepare(name, Map.of(), "ACCEPT", "RELEASE", "REJECT");
    try (var consumer = consumer(name, EXPLICIT)) {
      var first = poll(consumer);
      for (var record : first) consumer.acknowledge(record, AcknowledgeType.valueOf(record.value()));
      return List.of(shown(first), commit(consumer), shown(poll(consumer)));
    }
  }

  static Object limit(String name) throws Exception {
    prepare(name, Map.of("share.delivery.count.limit", "3"), "a");
    try (var consumer = consumer(name, EXPLICIT)) {
      List<Object> seen = new ArrayList<>();
      for (int turn = 0; turn < 3; turn++) seen.add(settled(consumer, poll(consumer), AcknowledgeType.RELEASE));
      send(name, "b");
      return List.of(seen, shown(poll(consumer)));
    }
  }

  static Object close(String name) throws Exception {
    prepare(name, Map.of(), "a", "b");
    try (var consumer = consumer(name, EXPLICIT)) {
      consumer.acknowledge(poll(consumer).iterator().next());
    }
    try (var consumer = consumer(name, EXPLICIT)) {
      return shown(poll(consumer));
    }
  }

  static Object expiry(String name) throws Exception {
    prepare(name, SHORT_LOCK, "a");
    try (var slow = consumer(name, EXPLICIT); var other = consumer(name, EXPLICIT)) {
      var held = poll(slow);
      return List.of(settled(other, poll(other), AcknowledgeType.ACCEPT), settled(slow, held, AcknowledgeType.ACCEPT));
    }
  }

  static Object renew(String name) throws Exception {
    prepare(name, SHORT_LOCK, "a");
    try (var consumer = consumer(name, EXPLICIT)) {
      Set<Object> seen = new LinkedHashSet<>();
      for (int turn = 0; turn < 8; turn++) {
        seen.add(settled(consumer, poll(consumer), AcknowledgeType.RENEW));
        Thread.sleep(500);
      }
      return List.of(seen, settled(consumer, poll(consumer), AcknowledgeType.ACCEPT));
    }
  }

  static Object latest(String name) throws Exception {
    prepare(name, Map.of("share.auto.offset.reset", "latest"), "old");
    try (var consumer = consumer(name, Map.of())) {
      for (;;) {
        send(name, "new");
        for (var record : consumer.poll(Duration.ofMillis(500))) return record.value();
      }
    }
  }

  static Object recordLimit(String name) throws Exception {
    prepare(name, Map.of(), "a", "b", "c", "d", "e");
    var exact = Map.of("share.acquire.mode", "record_limit", "max.poll.records", "2", "share.acknowledgement.mode", "explicit");
    try (var one = consumer(name, exact); var other = consumer(name, Map.of("max.poll.records", "1"))) {
      return List.of(shown(poll(one)), shown(poll(other)));
    }
  }

  static Object committed(String name) throws Exception {
    prepare(name, Map.of("share.isolation.level", "read_committed"));
    try (var writer = producer(Map.of("transactional.id", name)); var consumer = consumer(name, Map.of())) {
      writer.initTransactions();
      for (String value : List.of("aborted", "committed")) {
        writer.beginTransaction();
        writer.send(new ProducerRecord<>(name, value)).get();
        if (value.equals("aborted")) writer.abortTransaction();
        else writer.commitTransaction();
      }
      return shown(poll(consumer));
    }
  }

  static Object administration(String name) throws Exception {
    prepare(name, Map.of(), "a", "b", "c");
    var partition = new TopicPartition(name, 0);
    Callable<Object> alter = () -> admin.alterShareGroupOffsets(name, Map.of(partition, 1L)).all().get();
    Callable<Object> delete = () -> admin.deleteShareGroups(List.of(name)).all().get();
    Callable<ShareGroupDescription> describe = () -> admin.describeShareGroups(List.of(name)).all().get().get(name);
    List<Object> seen = new ArrayList<>();
    try (var consumer = consumer(name, EXPLICIT)) {
      settled(consumer, poll(consumer), AcknowledgeType.ACCEPT);
      var group = describe.call();
      seen.add(group.groupState() + " " + group.members().stream().map(member -> member.assignment().topicPartitions()).toList());
      var listed = admin.listGroups().all().get().stream().filter(each -> each.groupId().equals(name));
      seen.add(listed.map(each -> each.type() + " " + each.protocol()).toList());
      seen.addAll(List.of(tried(alter), tried(delete)));
    }
    seen.addAll(List.of(describe.call().groupState(), tried(alter)));
    var offset = admin.listShareGroupOffsets(Map.of(name, new ListShareGroupOffsetsSpec())).all().get().get(name).get(partition);
    seen.add("start " + offset.startOffset());
    try (var consumer = consumer(name, EXPLICIT)) {
      seen.add(shown(poll(consumer)));
    }
    seen.addAll(List.of(tried(() -> admin.deleteShareGroupOffsets(name, Set.of(name)).all().get()), tried(delete), tried(describe::call)));
    return seen;
  }

  static Object names(String name) throws Exception {
    prepare(name, Map.of(), "a");
    admin.alterConsumerGroupOffsets(name, Map.of(new TopicPartition(name, 0), new OffsetAndMetadata(0))).all().get();
    Object joined = tried(() -> {
      var consumer = consumer(name, Map.of());
      return shown(poll(consumer));
    });
    return List.of(joined, tried(() -> configure(name, Map.of("share.isolation.level", "none"))));
  }

  /** Creates a topic with one batch, and sets up the group of the same name. */
  static void prepare(String name, Map<String, String> settings, String... values) throws Exception {
    admin.createTopics(List.of(new NewTopic(name, Optional.of(1), Optional.empty()))).all().get();
    Map<String, String> all = new HashMap<>(Map.of("share.auto.offset.reset", "earliest"));
    all.putAll(settings);
    configure(name, all);
    send(name, values);
  }

  static Object configure(String group, Map<String, String> settings) throws Exception {
    Collection<AlterConfigOp> changes = new ArrayList<>();
    settings.forEach((key, value) -> changes.add(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET)));
    return admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, group), changes)).all().get();
  }

  static synchronized void send(String topic, String... values) {
    for (String value : values) producer.send(new ProducerRecord<>(topic, value));
    producer.flush();
  }

  static KafkaProducer<String, String> producer(Map<String, String> more) {
    Map<String, Object> settings = new HashMap<>(more);
    settings.putAll(Map.of("bootstrap.servers", bootstrap, "linger.ms", "1000", "compression.type", "gzip"));
    return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
  }

  static KafkaShareConsumer<String, String> consumer(String name, Map<String, String> more) {
    Map<String, Object> settings = new HashMap<>(more);
    settings.putAll(Map.of("bootstrap.servers", bootstrap, "group.id", name));
    var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    consumer.subscribe(List.of(name));
    return consumer;
  }

  /** One long poll. With many short ones, the client fetches ahead if an answer comes just as one of them ends. */
  static ConsumerRecords<String, String> poll(KafkaShareConsumer<String, String> consumer) throws TimeoutException {
    var records = consumer.poll(Duration.ofSeconds(40));
    if (records.isEmpty()) throw new TimeoutException();
    return records;
  }

  static String settled(KafkaShareConsumer<String, String> consumer, ConsumerRecords<String, String> records, AcknowledgeType type) {
    for (var record : records) consumer.acknowledge(record, type);
    return shown(records) + " " + commit(consumer);
  }

  static String commit(KafkaShareConsumer<String, String> consumer) {
    var failures = consumer.commitSync().values().stream().flatMap(Optional::stream);
    return failures.map(failure -> failure.getClass().getSimpleName()).findFirst().orElse("ok");
  }

  /** Each record as value@offset#deliveries. */
  static String shown(ConsumerRecords<String, String> records) {
    StringJoiner all = new StringJoiner(" ", "(", ")");
    for (var record : records) all.add(record.value() + "@" + record.offset() + "#" + record.deliveryCount().orElseThrow());
    return all.toString();
  }

  static Object tried(Callable<Object> call) {
    try {
      return Objects.requireNonNullElse(call.call(), "ok");
    } catch (Exception failure) {
      return (failure instanceof ExecutionException ? failure.getCause() : failure).getClass().getSimpleName();
    }
  }
}
