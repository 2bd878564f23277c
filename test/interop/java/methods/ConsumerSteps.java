import java.time.Duration;
import java.util.*;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.TopicPartition;

/** KafkaConsumer's methods, with one group protocol. */
@SuppressWarnings({"removal", "deprecation"})
final class ConsumerSteps extends Methods {
  private final String protocol, topic;
  private final TopicPartition first, empty;
  private final Set<TopicPartition> both;
  private final List<String> events = new ArrayList<>();
  private final ConsumerRebalanceListener listener = new ConsumerRebalanceListener() {
    public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
      if (!partitions.isEmpty()) events.add("assigned " + partitions.size());
    }

    public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
      events.add("revoked " + partitions.size());
    }
  };

  ConsumerSteps(String protocol) {
    this.protocol = protocol;
    topic = "read-" + protocol;
    first = partition(topic, 0);
    empty = partition(topic, 1);
    both = Set.of(first, empty);
  }

  void run() throws Exception {
    createTopic(topic, 2);
    fill(first, 4);
    var consumer = member("readers");
    subscribe(consumer);
    commit(consumer);
    commitInTransaction(consumer);
    seek(consumer);
    lookUp(consumer);
    others(consumer);
    patterns();
    assign();
    refusals();
  }

  private void note(String name, Callable<?> call) throws Exception {
    step("consumer." + name + " (" + protocol + ")", call);
  }

  private void perform(String name, Action action) throws Exception {
    act("consumer." + name + " (" + protocol + ")", action);
  }

  private Consumer<String, String> member(String group, String... more) {
    var all = new ArrayList<>(List.of(more));
    all.add("group.id=" + group + "-" + protocol);
    return consumer("admin", protocol, all.toArray(String[]::new));
  }

  private void subscribe(Consumer<String, String> consumer) throws Exception {
    perform("subscribe", () -> consumer.subscribe(List.of(topic), listener));
    note("poll", () -> poll(consumer, 4));
    note("subscription", consumer::subscription);
    note("assignment", consumer::assignment);
    note("groupMetadata", consumer::groupMetadata);
    note("position", () -> List.of(consumer.position(first), consumer.position(empty, WAIT)));
    note("currentLag", () -> consumer.currentLag(first));
  }

  private Object commitAsync(Consumer<String, String> consumer, Map<TopicPartition, OffsetAndMetadata> offsets) throws Exception {
    List<Object> results = new ArrayList<>();
    OffsetCommitCallback callback = (committed, error) -> results.add(error == null ? committed : error);
    if (offsets == null) consumer.commitAsync(callback);
    else consumer.commitAsync(offsets, callback);
    until(() -> consumer.poll(Duration.ofMillis(10)).isEmpty() && !results.isEmpty());
    return results.get(0);
  }

  private void commit(Consumer<String, String> consumer) throws Exception {
    note("committed: nothing", () -> consumer.committed(both));
    perform("commitSync: offsets", () -> consumer.commitSync(Map.of(first, new OffsetAndMetadata(1, "a note"))));
    note("committed: with metadata", () -> consumer.committed(both, WAIT));
    perform("commitSync: beyond the end", () -> consumer.commitSync(Map.of(first, new OffsetAndMetadata(99)), WAIT));
    perform("commitSync: too much metadata", () -> consumer.commitSync(Map.of(first, new OffsetAndMetadata(2, "x".repeat(5000)))));
    perform("commitSync: another topic", () -> consumer.commitSync(Map.of(TopicSteps.FIRST, new OffsetAndMetadata(1))));
    note("committed: after these", () -> consumer.committed(Set.of(first, TopicSteps.FIRST)));
    note("commitAsync: offsets", () -> commitAsync(consumer, Map.of(first, new OffsetAndMetadata(3))));
    note("commitAsync: a callback", () -> commitAsync(consumer, null));
    perform("commitAsync", consumer::commitAsync);
    perform("commitSync", consumer::commitSync);
    perform("commitSync: a timeout", () -> consumer.commitSync(WAIT));
    note("committed", () -> consumer.committed(both));
  }

  private void commitInTransaction(Consumer<String, String> consumer) throws Exception {
    try (var producer = producer("admin", "transactional.id=" + protocol)) {
      producer.initTransactions();
      producer.beginTransaction();
      var offsets = Map.of(empty, new OffsetAndMetadata(0, "in a transaction"));
      perform("groupMetadata: in a transaction", () -> producer.sendOffsetsToTransaction(offsets, consumer.groupMetadata()));
      producer.commitTransaction();
      note("committed: in a transaction", () -> consumer.committed(Set.of(empty)));
    }
  }

  private void seek(Consumer<String, String> consumer) throws Exception {
    var epoch = consumer.committed(both).get(first).leaderEpoch();
    Map<String, Action> seeks = new LinkedHashMap<>();
    seeks.put("seek", () -> consumer.seek(first, 3));
    seeks.put("seek: with an epoch", () -> consumer.seek(first, new OffsetAndMetadata(2, epoch, "")));
    seeks.put("seek: beyond the end", () -> consumer.seek(first, 99));
    seeks.put("seekToBeginning", () -> consumer.seekToBeginning(both));
    for (var each : seeks.entrySet()) {
      note(each.getKey(), () -> {
        each.getValue().run();
        long offset = poll(consumer, 1).get(0).offset();
        until(() -> consumer.poll(Duration.ofMillis(10)).isEmpty() && consumer.position(first) == 4);
        return offset;
      });
    }
    perform("pause", () -> consumer.pause(List.of(first)));
    consumer.seek(first, 0);
    note("paused", () -> List.of(consumer.paused(), consumer.poll(Duration.ofMillis(100)).count()));
    perform("resume", () -> consumer.resume(List.of(first)));
    perform("seekToEnd", () -> consumer.seekToEnd(both));
    note("position: at the end", () -> consumer.position(first));
  }

  private void lookUp(Consumer<String, String> consumer) throws Exception {
    note("beginningOffsets", () -> List.of(consumer.beginningOffsets(both), consumer.beginningOffsets(List.of(TopicSteps.FIRST), WAIT)));
    note("endOffsets", () -> List.of(consumer.endOffsets(both), consumer.endOffsets(List.of(TopicSteps.FIRST), WAIT)));
    note("offsetsForTimes", () -> consumer.offsetsForTimes(Map.of(first, TIME + 1, empty, 0L)));
    note("offsetsForTimes: after all records", () -> consumer.offsetsForTimes(Map.of(first, TIME + 9000), WAIT));
    note("partitionsFor", () -> consumer.partitionsFor(topic));
    note("partitionsFor: an invalid name", () -> consumer.partitionsFor("a space", WAIT));
    note("listTopics", () -> consumer.listTopics().keySet());
    note("listTopics: a timeout", () -> consumer.listTopics(WAIT).get(topic));
  }

  private void others(Consumer<String, String> consumer) throws Exception {
    note("metrics", () -> consumer.metrics().isEmpty());
    perform("registerMetricForSubscription", () -> consumer.registerMetricForSubscription(metric()));
    perform("unregisterMetricFromSubscription", () -> consumer.unregisterMetricFromSubscription(metric()));
    note("clientInstanceId", () -> consumer.clientInstanceId(BRIEFLY));
    rebalance(consumer, "enforceRebalance", consumer::enforceRebalance);
    rebalance(consumer, "enforceRebalance: a reason", () -> consumer.enforceRebalance("a test"));
    note("wakeup", () -> {
      consumer.wakeup();
      return consumer.poll(WAIT);
    });
    perform("unsubscribe", consumer::unsubscribe);
    note("subscribe: what the listener heard", () -> events);
    perform("close", () -> consumer.close(WAIT));
  }

  /** With the protocol `consumer`, the client ignores the call. */
  private void rebalance(Consumer<String, String> consumer, String name, Action action) throws Exception {
    note(name, () -> {
      int before = consumer.groupMetadata().generationId();
      action.run();
      until(() -> consumer.poll(Duration.ofMillis(10)).isEmpty()
          && (protocol.equals("consumer") || consumer.groupMetadata().generationId() > before));
      return consumer.groupMetadata().generationId() - before;
    });
  }

  private void subscribed(String name, String group, java.util.function.Consumer<Consumer<String, String>> subscribe) throws Exception {
    try (var consumer = member(group)) {
      note(name, () -> {
        subscribe.accept(consumer);
        return List.of(poll(consumer, 4).size(), consumer.assignment(), consumer.subscription());
      });
    }
  }

  private void patterns() throws Exception {
    String pattern = "re.d-" + protocol;
    subscribed("subscribe: without a listener", "plain", each -> each.subscribe(List.of(topic)));
    subscribed("subscribe: a Pattern", "pattern", each -> each.subscribe(Pattern.compile(pattern)));
    subscribed("subscribe: a Pattern and a listener", "pattern", each -> each.subscribe(Pattern.compile(pattern), listener));
    subscribed("subscribe: a SubscriptionPattern", "re2", each -> each.subscribe(new SubscriptionPattern(pattern)));
    subscribed("subscribe: a SubscriptionPattern and a listener", "re2", each ->
        each.subscribe(new SubscriptionPattern(pattern), listener));
    createTopic("__" + topic, 1);
    fill(partition("__" + topic, 0), 4);
    subscribed("subscribe: a Pattern with underscores", "pattern", each -> each.subscribe(Pattern.compile("_+" + pattern)));
    subscribed("subscribe: a SubscriptionPattern with underscores", "re2", each -> each.subscribe(new SubscriptionPattern("_+" + pattern)));
    subscribed("subscribe: an invalid SubscriptionPattern", "re2", each -> each.subscribe(new SubscriptionPattern("(")));
    subscribed("subscribe: an invalid name", "plain", each -> each.subscribe(List.of("a space")));
  }

  private void assign() throws Exception {
    var consumer = member("assigned", "allow.auto.create.topics=false");
    try (var lost = member("assigned", "auto.offset.reset=none")) {
      perform("assign", () -> lost.assign(List.of(first)));
      note("poll: without an offset", () -> poll(lost, 1));
    }
    try (var lost = member("assigned", "auto.offset.reset=none")) {
      lost.assign(List.of(first));
      lost.seek(first, 99);
      note("poll: out of range", () -> poll(lost, 1));
    }
    perform("commitSync: without membership", () -> consumer.commitSync(Map.of(first, new OffsetAndMetadata(2))));
    note("committed: an unknown partition", () -> consumer.committed(Set.of(first, partition(topic, 99))));
    perform("commitSync: an unknown topic", () -> {
      try {
        consumer.commitSync(Map.of(TopicSteps.MISSING, new OffsetAndMetadata(1)), BRIEFLY);
      } catch (org.apache.kafka.common.errors.TimeoutException error) {
        // Two threads of the client wait for the same deadline. The exception has a cause only if the caller's thread wakes first.
        throw new org.apache.kafka.common.errors.TimeoutException(error.getMessage());
      }
    });
    note("partitionsFor: an unknown topic", () -> consumer.partitionsFor("missing"));
    perform("close: with options", () -> consumer.close(CloseOptions.timeout(WAIT)));
    try (var successor = member("assigned")) {
      successor.assign(List.of(first));
      note("poll: from the committed offset", () -> poll(successor, 2));
    }
  }

  private void refusals() throws Exception {
    try (var stranger = consumer("guest", protocol, "group.id=readers-" + protocol)) {
      note("committed: without rights", () -> stranger.committed(both));
      note("listTopics: without rights", stranger::listTopics);
      note("partitionsFor: without rights", () -> stranger.partitionsFor(topic));
      note("endOffsets: without rights", () -> stranger.endOffsets(both));
    }
    String invalid = protocol.equals("classic") ? "session.timeout.ms=1000" : "group.remote.assignor=missing";
    try (var consumer = member("refused", invalid)) {
      consumer.subscribe(List.of(topic));
      note("poll: " + invalid, () -> poll(consumer, 1));
    }
    // A heartbeat must not learn of the rival before the commit does.
    String[] settings = protocol.equals("classic")
        ? new String[] {"group.instance.id=one", "heartbeat.interval.ms=30000"}
        : new String[] {"group.instance.id=one"};
    try (var holder = member("static", settings); var rival = member("static", settings)) {
      holder.subscribe(List.of(topic));
      poll(holder, 4);
      perform("commitSync: from outside a group with members", () -> rival.commitSync(Map.of(first, new OffsetAndMetadata(1))));
      rival.subscribe(List.of(topic));
      note("poll: an instance id that is in use", () -> poll(rival, 4).size());
      perform("commitSync: after a rival came", holder::commitSync);
    }
  }
}
