import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;

/** The methods of KafkaProducer and Admin for transactions. */
@SuppressWarnings("removal")
final class TransactionSteps extends Methods {
  static final TopicPartition PAID = partition("paid", 0);

  static void run() throws Exception {
    createTopic("paid", 1);
    try (var producer = producer("admin", "transactional.id=payments")) {
      commitAndAbort(producer);
      describe(producer);
    }
    fence();
    try (var producer = producer("admin", "transactional.id=patient", "transaction.timeout.ms=2000000000")) {
      act("producer.initTransactions: too long a timeout", producer::initTransactions);
    }
    try (var producer = producer("guest", "transactional.id=payments")) {
      act("producer.initTransactions: without rights", producer::initTransactions);
    }
    abortByHand();
  }

  static Object send(Producer<String, String> producer, String value) throws Exception {
    return producer.send(ProducerSteps.record("paid", value)).get();
  }

  /** Kafka answers the end of a transaction before it has written the markers. */
  static void untilEnded(String id) throws Exception {
    until(() -> !setup.describeTransactions(List.of(id)).description(id).get().state().name().startsWith("PREPARE"));
  }

  static void commitAndAbort(Producer<String, String> producer) throws Exception {
    var group = new ConsumerGroupMetadata("payers");
    act("producer.initTransactions", producer::initTransactions);
    ask("describeTransactions: before the first", a -> a.describeTransactions(List.of("payments", "missing")));
    act("producer.beginTransaction", producer::beginTransaction);
    step("producer.send: in a transaction", () -> send(producer, "committed"));
    act("producer.sendOffsetsToTransaction", () ->
        producer.sendOffsetsToTransaction(Map.of(PAID, new OffsetAndMetadata(1, "kept")), group));
    ask("listConsumerGroupOffsets: in a transaction", a -> a.listConsumerGroupOffsets("payers"));
    act("producer.commitTransaction", producer::commitTransaction);
    untilEnded("payments");
    ask("describeTransactions: committed", a -> a.describeTransactions(List.of("payments")));
    producer.beginTransaction();
    send(producer, "aborted");
    producer.sendOffsetsToTransaction(Map.of(PAID, new OffsetAndMetadata(2, "dropped")), group);
    act("producer.sendOffsetsToTransaction: an unknown member", () -> producer.sendOffsetsToTransaction(
        Map.of(PAID, new OffsetAndMetadata(3)), new ConsumerGroupMetadata("payers", 5, "nobody", Optional.empty())));
    act("producer.abortTransaction", producer::abortTransaction);
    untilEnded("payments");
    ask("describeTransactions: aborted", a -> a.describeTransactions(List.of("payments")));
    ask("listConsumerGroupOffsets: stable", a ->
        a.listConsumerGroupOffsets("payers", new ListConsumerGroupOffsetsOptions().requireStable(true)));
    producer.beginTransaction();
    act("producer.commitTransaction: empty", producer::commitTransaction);
  }

  static void describe(Producer<String, String> producer) throws Exception {
    producer.beginTransaction();
    send(producer, "open");
    long id = setup.describeTransactions(List.of("payments")).description("payments").get().producerId();
    ask("describeTransactions: open", a -> a.describeTransactions(List.of("payments")));
    ask("describeProducers", a -> a.describeProducers(List.of(PAID, TopicSteps.EMPTY)));
    ask("describeProducers: at a broker", a -> a.describeProducers(List.of(PAID), new DescribeProducersOptions().brokerId(BROKER)));
    ask("listTransactions", Admin::listTransactions);
    var filters = Map.of(
        "open", new ListTransactionsOptions().filterStates(List.of(TransactionState.ONGOING)),
        "empty", new ListTransactionsOptions().filterStates(List.of(TransactionState.EMPTY)),
        "of a producer", new ListTransactionsOptions().filterProducerIds(List.of(id)),
        "of another producer", new ListTransactionsOptions().filterProducerIds(List.of(id + 1)),
        "older than an hour", new ListTransactionsOptions().filterOnDuration(3_600_000),
        "a pattern", new ListTransactionsOptions().filterOnTransactionalIdPattern("pay.*"),
        "an invalid pattern", new ListTransactionsOptions().filterOnTransactionalIdPattern("("));
    for (var filter : filters.entrySet()) ask("listTransactions: " + filter.getKey(), a -> a.listTransactions(filter.getValue()));
    for (IsolationLevel level : IsolationLevel.values()) {
      ask("listOffsets: " + level, a -> a.listOffsets(Map.of(PAID, OffsetSpec.latest()), new ListOffsetsOptions(level)));
      try (var reader = consumer("admin", "classic", "isolation.level=" + level)) {
        reader.assign(List.of(PAID));
        step("consumer.poll: " + level, () -> poll(reader, level == IsolationLevel.READ_COMMITTED ? 1 : 3));
        step("consumer.endOffsets: " + level, () -> reader.endOffsets(List.of(PAID)));
      }
    }
    producer.commitTransaction();
    untilEnded("payments");
  }

  static Producer<String, String> begin(String id) throws Exception {
    var producer = producer("admin", "transactional.id=" + id);
    producer.initTransactions();
    producer.beginTransaction();
    send(producer, id);
    return producer;
  }

  static void fence() throws Exception {
    try (var old = begin("replaced"); var successor = producer("admin", "transactional.id=replaced")) {
      act("producer.initTransactions: over an open transaction", successor::initTransactions);
      act("producer.commitTransaction: replaced", old::commitTransaction);
    }
    try (var producer = begin("fenced")) {
      ask("fenceProducers", a -> a.fenceProducers(List.of("fenced", "unused")));
      step("producer.send: fenced", () -> send(producer, "late"));
      act("producer.abortTransaction: fenced", producer::abortTransaction);
    }
    try (var producer = begin("terminated")) {
      ask("forceTerminateTransaction", a -> a.forceTerminateTransaction("terminated"));
      act("producer.commitTransaction: terminated", producer::commitTransaction);
    }
  }

  static void abortByHand() throws Exception {
    try (var producer = begin("hanging")) {
      // Now there is an older epoch.
      producer.commitTransaction();
      producer.beginTransaction();
      send(producer, "hanging");
      var open = setup.describeProducers(List.of(PAID)).partitionResult(PAID).get().activeProducers().stream()
          .filter(each -> each.currentTransactionStartOffset().isPresent()).findFirst().orElseThrow();
      short epoch = (short) open.producerEpoch();
      ask("abortTransaction: an old epoch", a ->
          a.abortTransaction(new AbortTransactionSpec(PAID, open.producerId(), (short) (epoch - 1), 0)));
      ask("abortTransaction", a -> a.abortTransaction(new AbortTransactionSpec(PAID, open.producerId(), epoch, 0)));
      ask("listOffsets: after abortTransaction", a ->
          a.listOffsets(Map.of(PAID, OffsetSpec.latest()), new ListOffsetsOptions(IsolationLevel.READ_COMMITTED)));
    }
  }
}
