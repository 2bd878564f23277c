import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Scanner;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.CommitFailedException;
import org.apache.kafka.clients.consumer.ConsumerGroupMetadata;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.InvalidProducerEpochException;
import org.apache.kafka.common.errors.ProducerFencedException;
import org.apache.kafka.common.errors.TimeoutException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * Transactions with Kafka's Java client: {@code java Transactions.java BOOTSTRAP TOPIC [CONSUMER-PROPERTY=VALUE …]}.
 * The lines that it prints and reads are described in ../tour.ts.
 */
public class Transactions {
  static final Duration POLL = Duration.ofMillis(100);
  static final Scanner ANSWERS = new Scanner(System.in);
  static final Map<String, Object> GROUP = new HashMap<>();
  static String bootstrap;
  static String prefix;
  static Admin admin;

  public static void main(String[] args) throws Exception {
    bootstrap = args[0];
    prefix = args[1];
    for (String each : List.of(args).subList(2, args.length)) GROUP.put(each.split("=", 2)[0], each.split("=", 2)[1]);
    admin = Admin.create(settings(Map.of()));
    fencing();
    timeout();
    formerMember();
    copy();
    admin.close(Duration.ofSeconds(5));
    System.out.println("all transactions were as they should be");
  }

  static void fencing() throws Exception {
    String topic = topic("fencing");
    try (KafkaProducer<String, String> former = begun(topic, 60_000, "of the former owner")) {
      check("records of an open transaction", List.of(), read(topic));
      try (KafkaProducer<String, String> owner = begun(topic, 60_000, "of the new owner")) {
        fails("a commit of the former owner", former::commitTransaction, ProducerFencedException.class);
        owner.commitTransaction();
      }
    }
    untilRead(topic, List.of("of the new owner"));
    System.out.println("a new owner fenced the former one");
  }

  static void timeout() throws Exception {
    String topic = topic("timeout");
    try (KafkaProducer<String, String> producer = begun(topic, 3_000, "too slow"); KafkaProducer<String, String> plain = producer(Map.of())) {
      plain.send(new ProducerRecord<>(topic, "behind it")).get();
      untilRead(topic, List.of("behind it"));
      try {
        producer.send(new ProducerRecord<>(topic, "too late")).get();
        throw new AssertionError("a transaction took a record after its timeout");
      } catch (ExecutionException error) {
        check("the error of a record after the timeout", InvalidProducerEpochException.class, error.getCause().getClass());
      }
      // Java's sender fails the record first, and only then notes that it needs a new epoch. An abort in between keeps the old one. The
      // same thread fetches metadata, so this call returns after both.
      producer.partitionsFor(topic("barrier"));
      producer.abortTransaction();
      producer.beginTransaction();
      producer.send(new ProducerRecord<>(topic, "in time"));
      producer.commitTransaction();
    }
    untilRead(topic, List.of("behind it", "in time"));
    System.out.println("a producer went on after its transaction had timed out");
  }

  /** KIP-447: a member that has lost its partitions cannot commit offsets. */
  static void formerMember() throws Exception {
    String topic = topic("member");
    TopicPartition partition = new TopicPartition(topic, 0);
    ConsumerGroupMetadata former;
    try (KafkaConsumer<String, String> member = member(topic)) {
      until("a partition", () -> member.poll(POLL) != null && !member.assignment().isEmpty());
      former = member.groupMetadata();
    }
    try (KafkaProducer<String, String> producer = begun(topic, 60_000, "of a former member")) {
      Runnable sendOffsets = () -> producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(1)), former);
      fails("offsets of a former member", sendOffsets, CommitFailedException.class);
      producer.abortTransaction();
    }
    System.out.println("offsets of a former member were refused");
  }

  /** Copies a topic. Every third transaction aborts, and each broker dies while a transaction is open. */
  static void copy() throws Exception {
    String input = topic("input");
    String output = topic("output");
    TopicPartition partition = new TopicPartition(input, 0);
    List<String> values = IntStream.range(0, 100).mapToObj(String::valueOf).collect(Collectors.toList());
    try (KafkaProducer<String, String> plain = producer(Map.of())) {
      for (String value : values) plain.send(new ProducerRecord<>(input, value));
    }
    try (KafkaConsumer<String, String> member = member(input); KafkaProducer<String, String> producer = producer(Map.of("transactional.id", output))) {
      producer.initTransactions();
      long next = 0;
      for (int round = 1; next < values.size(); round++) {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        until("input", () -> records.addAll(member.poll(POLL).records(partition)));
        check("the first offset that was read", next, records.get(0).offset());
        producer.beginTransaction();
        for (ConsumerRecord<String, String> record : records) producer.send(new ProducerRecord<>(output, record.value()));
        producer.flush();
        if (round <= 3) ask("kill " + round);
        producer.sendOffsetsToTransaction(Map.of(partition, new OffsetAndMetadata(next + records.size())), member.groupMetadata());
        if (round == 4) fails("offsets of an open transaction", () -> member.committed(member.assignment(), Duration.ofMillis(500)), TimeoutException.class);
        if (round % 3 == 0) producer.abortTransaction();
        else {
          producer.commitTransaction();
          next += records.size();
        }
        check("the committed offset", next, member.committed(member.assignment()).get(partition).offset());
        member.seek(partition, next);
        if (round <= 3) ask("start " + round);
      }
    }
    untilRead(output, values);
    System.out.println("copied each record once while brokers were killed");
  }

  static String topic(String kind) throws Exception {
    String name = prefix + "-" + kind;
    admin.createTopics(List.of(new NewTopic(name, 1, (short) -1))).all().get();
    return name;
  }

  /** A producer whose open transaction has one record. Its transactional id is the name of the topic. */
  static KafkaProducer<String, String> begun(String topic, int timeoutMs, String value) throws Exception {
    KafkaProducer<String, String> producer = producer(Map.of("transactional.id", topic, "transaction.timeout.ms", timeoutMs));
    producer.initTransactions();
    producer.beginTransaction();
    producer.send(new ProducerRecord<>(topic, value)).get();
    return producer;
  }

  /** The committed records up to the last stable offset. */
  static List<String> read(String topic) throws Exception {
    TopicPartition partition = new TopicPartition(topic, 0);
    try (KafkaConsumer<String, String> consumer = consumer(Map.of())) {
      consumer.assign(List.of(partition));
      long end = consumer.endOffsets(List.of(partition)).get(partition);
      List<String> values = new ArrayList<>();
      until("the end", () -> {
        consumer.poll(POLL).forEach(record -> values.add(record.value()));
        return consumer.position(partition) >= end;
      });
      return values;
    }
  }

  static void untilRead(String topic, List<String> expected) throws Exception {
    until(expected + " in " + topic, () -> read(topic).size() >= expected.size());
    check("the records of " + topic, expected, read(topic));
  }

  static KafkaConsumer<String, String> member(String topic) {
    Map<String, Object> more = new HashMap<>(GROUP);
    more.putAll(Map.of("group.id", topic, "max.poll.records", 10));
    KafkaConsumer<String, String> member = consumer(more);
    member.subscribe(List.of(topic));
    return member;
  }

  static KafkaConsumer<String, String> consumer(Map<String, Object> more) {
    Map<String, Object> settings = settings(more);
    settings.putAll(Map.of("isolation.level", "read_committed", "auto.offset.reset", "earliest", "enable.auto.commit", false, "fetch.max.wait.ms", 50));
    return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
  }

  static KafkaProducer<String, String> producer(Map<String, Object> more) {
    return new KafkaProducer<>(settings(more), new StringSerializer(), new StringSerializer());
  }

  static Map<String, Object> settings(Map<String, Object> more) {
    Map<String, Object> settings = new HashMap<>(more);
    settings.put("bootstrap.servers", bootstrap);
    return settings;
  }

  static void fails(String what, Runnable call, Class<? extends RuntimeException> expected) {
    try {
      call.run();
    } catch (RuntimeException error) {
      if (expected.isInstance(error)) return;
      throw error;
    }
    throw new AssertionError(what + ": no " + expected.getSimpleName());
  }

  static void until(String what, Callable<Boolean> condition) throws Exception {
    for (long deadline = System.currentTimeMillis() + 60_000; !condition.call(); Thread.sleep(20)) {
      if (System.currentTimeMillis() > deadline) throw new AssertionError("no " + what + " within a minute");
    }
  }

  static void ask(String line) {
    System.out.println(line);
    ANSWERS.nextLine();
  }

  static void check(String what, Object expected, Object actual) {
    if (!expected.equals(actual)) throw new AssertionError(what + ": " + actual + " instead of " + expected);
  }
}
