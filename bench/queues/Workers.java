import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Share consumers on one partition. Arguments: bootstrap, workers, records for each poll, bytes of a job.
 *
 * It prints "ready" once every worker has had a job. For each line with a number, it sends that many jobs, and prints "ok" and the seconds
 * until the brokers have confirmed the acknowledgement of all.
 */
public class Workers {
  static final String NAME = "jobs";
  static final AtomicLong accepted = new AtomicLong();

  public static void main(String[] args) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> exit(error));
    Map<String, Object> cluster = Map.of("bootstrap.servers", args[0]);
    var admin = Admin.create(cluster);
    admin.createTopics(List.of(new NewTopic(NAME, 1, (short) 3))).all().get();
    var earliest = new AlterConfigOp(new ConfigEntry("share.auto.offset.reset", "earliest"), AlterConfigOp.OpType.SET);
    admin.incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.GROUP, NAME), List.of(earliest))).all().get();
    var idle = new CountDownLatch(Integer.parseInt(args[1]));
    for (long left = idle.getCount(); left > 0; left--) new Thread(() -> work(args[0], args[2], idle)).start();

    var producer = new KafkaProducer<>(cluster, new ByteArraySerializer(), new ByteArraySerializer());
    var job = new ProducerRecord<byte[], byte[]>(NAME, new byte[Integer.parseInt(args[3])]);
    long sent = 0;
    while (!idle.await(100, TimeUnit.MILLISECONDS)) sent = run(producer, job, sent, 1_000);
    System.out.println("ready");
    var input = new BufferedReader(new InputStreamReader(System.in));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      long start = System.nanoTime();
      sent = run(producer, job, sent, Integer.parseInt(line));
      System.out.println("ok " + (System.nanoTime() - start) / 1e9);
    }
    System.exit(0);
  }

  /** Returns the number of all jobs so far. */
  static long run(KafkaProducer<byte[], byte[]> producer, ProducerRecord<byte[], byte[]> job, long before, int jobs) throws Exception {
    for (int left = jobs; left > 0; left--) producer.send(job);
    for (long deadline = System.nanoTime() + 300_000_000_000L; accepted.get() < before + jobs; Thread.sleep(2))
      if (System.nanoTime() > deadline) throw new IllegalStateException(accepted + " of " + (before + jobs) + " jobs were accepted.");
    return before + jobs;
  }

  /** Each poll accepts the records of the one before. */
  static void work(String bootstrap, String records, CountDownLatch idle) {
    Map<String, Object> config =
        Map.of("bootstrap.servers", bootstrap, "group.id", NAME, "share.acquire.mode", "record_limit", "max.poll.records", records);
    var consumer = new KafkaShareConsumer<>(config, new ByteArrayDeserializer(), new ByteArrayDeserializer());
    consumer.setAcknowledgementCommitCallback((offsets, error) -> {
      if (error == null) offsets.values().forEach(each -> accepted.addAndGet(each.size()));
    });
    consumer.subscribe(List.of(NAME));
    while (consumer.poll(Duration.ofMillis(100)).isEmpty());
    idle.countDown();
    for (;;) consumer.poll(Duration.ofMillis(100));
  }

  static void exit(Throwable error) {
    error.printStackTrace();
    System.exit(1);
  }
}
