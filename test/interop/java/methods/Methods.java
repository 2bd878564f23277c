import java.lang.reflect.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.stream.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.metrics.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Time;

/**
 * Runs every public method of KafkaProducer, KafkaConsumer and Admin against a new cluster with one broker, whose address is the argument.
 * The user `admin` is a super user, and `guest` has no rights.
 *
 * It prints a line for each field of each result: the step, the field, the value and perhaps an exception's message, separated by tabs.
 * It exits with 1 if a method was not run.
 */
public class Methods {
  static final int BROKER = 1;
  /** The first timestamp of the records. */
  static final long TIME = 1_700_000_000_000L;
  static final Duration WAIT = Duration.ofSeconds(60);
  /** For a call that must time out. */
  static final Duration BRIEFLY = Duration.ofSeconds(1);

  static String bootstrap;
  /** Prepares the steps. Its calls do not count as run. */
  static Admin setup;
  static Admin admin;
  static Admin guest;
  private static final Set<String> notRun = new TreeSet<>();
  private static final Set<String> steps = new HashSet<>();
  private static int changes;

  interface Action {
    void run() throws Exception;
  }

  interface AdminCall {
    Object call(Admin client) throws Exception;
  }

  public static void main(String[] args) {
    try {
      bootstrap = args[0];
      run();
      notRun.forEach(method -> System.err.println("No step runs " + method));
      System.exit(notRun.isEmpty() ? 0 : 1);
    } catch (Throwable error) {
      error.printStackTrace();
      System.exit(1);
    }
  }

  private static void run() throws Exception {
    expectAll("Admin", Admin.class);
    expectAll("KafkaProducer", KafkaProducer.class);
    for (String protocol : List.of("classic", "consumer")) expectAll("KafkaConsumer, " + protocol, KafkaConsumer.class);
    setup = Admin.create(settings("admin"));
    admin = watched("Admin", Admin.class, Admin.create(settings("admin")));
    guest = watched("Admin", Admin.class, Admin.create(settings("guest")));
    setup.createTopics(List.of(new NewTopic("barrier", 1, (short) 1))).all().get();
    Fields.ALIASES.put(setup.describeCluster().clusterId().get(), "the cluster's id");
    TopicSteps.run();
    ProducerSteps.run();
    TransactionSteps.run();
    new ConsumerSteps("classic").run();
    new ConsumerSteps("consumer").run();
    GroupSteps.run();
    SecuritySteps.run();
    ClusterSteps.run();
  }

  private static void expectAll(String client, Class<?> type) {
    for (Method method : type.getMethods()) {
      if (method.getDeclaringClass() != Object.class && !Modifier.isStatic(method.getModifiers())) notRun.add(signatureOf(client, method));
    }
  }

  private static String signatureOf(String client, Method method) {
    return client + ": " + method.getName() + Stream.of(method.getParameterTypes()).map(Class::getSimpleName).toList();
  }

  /** Notes each method that is called. An overload that the interface implements also counts for the method that it calls. */
  static <T> T watched(String client, Class<T> type, T target) {
    InvocationHandler handler = (proxy, method, args) -> {
      notRun.remove(signatureOf(client, method));
      boolean isInherited = target.getClass().getMethod(method.getName(), method.getParameterTypes()).isDefault();
      try {
        return isInherited ? InvocationHandler.invokeDefault(proxy, method, args) : method.invoke(target, args);
      } catch (InvocationTargetException error) {
        throw error.getCause();
      }
    };
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
  }

  /** Prints what the call returns or throws. */
  static void step(String name, Callable<?> call) throws Exception {
    if (!steps.add(name)) throw new IllegalArgumentException("Two steps are called " + name);
    Object outcome;
    try {
      outcome = call.call();
    } catch (Exception error) {
      outcome = error instanceof java.util.concurrent.ExecutionException ? error.getCause() : error;
    }
    Fields fields = new Fields();
    fields.add("result", "", outcome);
    fields.values.forEach((path, value) -> System.out.println((name + "\t" + path + "\t" + value).replace('\n', ' ')));
  }

  /** A step without a result. */
  static void act(String name, Action action) throws Exception {
    step(name, () -> {
      action.run();
      return "done";
    });
  }

  /** Two steps: the call of a user without rights, and that of the super user. */
  static void ask(String name, AdminCall call) throws Exception {
    step(name + ", without rights", () -> call.call(guest));
    step(name, () -> call.call(admin));
  }

  /** Like `ask`, for a call that changes the metadata. */
  static void change(String name, AdminCall call) throws Exception {
    ask(name, call);
    settle();
  }

  /**
   * Waits until the broker has applied all changes to the metadata. Kafka answers a change before that. It applies changes in order, but
   * shows the settings of one before it has applied the rest of it, so this takes two more changes.
   */
  static void settle() throws Exception {
    var barrier = new ConfigResource(ConfigResource.Type.TOPIC, "barrier");
    for (int round = 0; round < 2; round++) {
      String value = String.valueOf(1_000_000_000 + ++changes);
      setup.incrementalAlterConfigs(Map.of(barrier, List.of(set("retention.ms", value)))).all().get();
      until(() -> Fields.outcomeOf(setup.describeConfigs(List.of(barrier)).values().get(barrier)) instanceof Config config
          && value.equals(config.get("retention.ms").value()));
    }
  }

  static void until(Callable<Boolean> condition) throws Exception {
    for (long end = System.nanoTime() + WAIT.toNanos(); !condition.call(); Thread.sleep(5)) {
      if (System.nanoTime() > end) throw new IllegalStateException("The condition did not become true");
    }
  }

  static AlterConfigOp set(String key, String value) {
    return new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
  }

  static TopicPartition partition(String topic, int index) {
    return new TopicPartition(topic, index);
  }

  /** `more` holds texts of the form `key=value`. */
  static Map<String, Object> settings(String user, String... more) {
    String login = "org.apache.kafka.common.security.plain.PlainLoginModule required username=\"%s\" password=\"%1$s-secret\";";
    Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", bootstrap, "client.id", user, "retry.backoff.ms", "20"));
    all.putAll(Map.of("security.protocol", "SASL_PLAINTEXT", "sasl.mechanism", "PLAIN", "sasl.jaas.config", login.formatted(user)));
    for (String each : more) all.put(each.split("=")[0], each.substring(each.indexOf('=') + 1));
    return all;
  }

  @SuppressWarnings("unchecked")
  static Producer<String, String> producer(String user, String... more) {
    return watched("KafkaProducer", Producer.class,
        new KafkaProducer<>(settings(user, more), new StringSerializer(), new StringSerializer()));
  }

  @SuppressWarnings("unchecked")
  static Consumer<String, String> consumer(String user, String protocol, String... more) {
    var all = settings(user, "auto.offset.reset=earliest", "enable.auto.commit=false", "fetch.max.wait.ms=50",
        "group.protocol=" + protocol);
    if (protocol.equals("classic")) all.put("heartbeat.interval.ms", "200");
    all.putAll(settings(user, more));
    return watched("KafkaConsumer, " + protocol, Consumer.class,
        new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer()));
  }

  /** Creates a topic that keeps old records, and waits until it has leaders. `more` holds keys and their values. */
  static void createTopic(String name, int partitions, String... more) throws Exception {
    var configs = new HashMap<>(Map.of("retention.ms", "-1"));
    for (int at = 0; at < more.length; at += 2) configs.put(more[at], more[at + 1]);
    setup.createTopics(List.of(new NewTopic(name, partitions, (short) 1).configs(configs))).all().get();
    settle();
    setup.listOffsets(IntStream.range(0, partitions).boxed()
        .collect(Collectors.toMap(at -> partition(name, at), at -> OffsetSpec.latest()))).all().get();
  }

  /** Appends records that are a second apart, each in its own batch. */
  static void fill(TopicPartition partition, int count) throws Exception {
    try (var producer = producer("admin", "enable.idempotence=false", "linger.ms=0")) {
      for (int at = 0; at < count; at++) {
        producer.send(new ProducerRecord<>(partition.topic(), partition.partition(), TIME + 1000 * at, "key", "value " + at)).get();
      }
    }
  }

  static List<ConsumerRecord<String, String>> poll(Consumer<String, String> consumer, int count) throws Exception {
    List<ConsumerRecord<String, String>> records = new ArrayList<>();
    until(() -> {
      consumer.poll(Duration.ofMillis(20)).forEach(records::add);
      return records.size() >= count;
    });
    return records;
  }

  /** A metric of the application, for the methods that send metrics to brokers. */
  static KafkaMetric metric() {
    Measurable one = (config, now) -> 1;
    return new KafkaMetric(new Object(), new MetricName("orders", "shop", "", Map.of()), one, new MetricConfig(), Time.SYSTEM);
  }
}
