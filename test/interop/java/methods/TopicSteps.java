import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;

/** Admin's methods for topics, their settings, their records and their replicas. */
final class TopicSteps extends Methods {
  static final TopicPartition FIRST = partition("orders", 0), EMPTY = partition("orders", 1);
  static final TopicPartition BEYOND = partition("orders", 99), MISSING = partition("missing", 0);
  static final Uuid NO_TOPIC = new Uuid(7, 7);

  static void run() throws Exception {
    create();
    describe();
    configure();
    fill(FIRST, 5);
    directories();
    offsets();
    replicas();
    delete();
  }

  static NewTopic topic(String name) {
    return new NewTopic(name, 1, (short) 1);
  }

  static Uuid idOf(String topic) throws Exception {
    return setup.describeTopics(List.of(topic)).allTopicNames().get().get(topic).topicId();
  }

  static void create() throws Exception {
    var orders = new NewTopic("orders", 2, (short) 1).configs(Map.of("retention.ms", "-1"));
    change("createTopics", a -> a.createTopics(List.of(orders)));
    var valid = List.of(new NewTopic("defaults", Optional.empty(), Optional.empty()), new NewTopic("placed", Map.of(0, List.of(BROKER))));
    change("createTopics: defaults and an assignment", a -> a.createTopics(valid));
    change("createTopics: validate only", a -> a.createTopics(List.of(topic("tried")), new CreateTopicsOptions().validateOnly(true)));
    change("createTopics: invalid", a -> a.createTopics(List.of(
        orders, topic("a space"), topic(".."), topic("x".repeat(250)), new NewTopic("no-partitions", 0, (short) 1),
        new NewTopic("no-replicas", 1, (short) 0), new NewTopic("many-replicas", 1, (short) 3),
        new NewTopic("elsewhere", Map.of(0, List.of(9))),
        new NewTopic("gap", Map.of(1, List.of(BROKER))), new NewTopic("twice", Map.of(0, List.of(BROKER, BROKER))),
        topic("unknown-key").configs(Map.of("colour", "red")), topic("bad-value").configs(Map.of("retention.ms", "soon")),
        topic("null-value").configs(Collections.singletonMap("retention.ms", null)))));
    createTopic("with.dot", 1);
    change("createTopics: a name that collides", a -> a.createTopics(List.of(topic("with_dot"))));
    change("createPartitions", a -> a.createPartitions(Map.of(
        "defaults", NewPartitions.increaseTo(3), "placed", NewPartitions.increaseTo(2, List.of(List.of(BROKER))))));
    change("createPartitions: validate only", a ->
        a.createPartitions(Map.of("orders", NewPartitions.increaseTo(5)), new CreatePartitionsOptions().validateOnly(true)));
    change("createPartitions: invalid", a -> a.createPartitions(Map.of(
        "orders", NewPartitions.increaseTo(2), "defaults", NewPartitions.increaseTo(1), "missing", NewPartitions.increaseTo(2),
        "placed", NewPartitions.increaseTo(3, List.of(List.of(9))), "barrier", NewPartitions.increaseTo(3, List.of(List.of(BROKER))))));
    for (String name : List.of("orders", "defaults", "placed")) {
      until(() -> setup.describeTopics(List.of(name)).allTopicNames().get().get(name).partitions().stream().allMatch(each ->
          each.leader() != null));
    }
  }

  static void describe() throws Exception {
    var withRights = new DescribeTopicsOptions().includeAuthorizedOperations(true);
    var id = idOf("orders");
    ask("listTopics", Admin::listTopics);
    ask("describeTopics", a -> a.describeTopics(List.of("orders", "placed", "missing", "a space")));
    ask("describeTopics: with rights", a -> a.describeTopics(List.of("orders"), withRights));
    ask("describeTopics: in pages", a ->
        a.describeTopics(List.of("orders", "defaults", "placed"), new DescribeTopicsOptions().partitionSizeLimitPerResponse(2)));
    ask("describeTopics: by id", a -> a.describeTopics(TopicCollection.ofTopicIds(List.of(id))));
    ask("describeTopics: by id, with rights", a -> a.describeTopics(TopicCollection.ofTopicIds(List.of(id)), withRights));
    ask("describeTopics: by an unknown id", a -> a.describeTopics(TopicCollection.ofTopicIds(List.of(NO_TOPIC))));
  }

  static ConfigResource resource(String topic) {
    return new ConfigResource(ConfigResource.Type.TOPIC, topic);
  }

  static AlterConfigOp operation(AlterConfigOp.OpType type, String key, String value) {
    return new AlterConfigOp(new ConfigEntry(key, value), type);
  }

  static void configure() throws Exception {
    var placed = resource("placed");
    var everything = new DescribeConfigsOptions().includeSynonyms(true).includeDocumentation(true);
    change("incrementalAlterConfigs", a -> a.incrementalAlterConfigs(Map.of(placed, List.of(
        set("retention.ms", "5000000"), set("segment.ms", "6000000"),
        operation(AlterConfigOp.OpType.APPEND, "cleanup.policy", "compact")))));
    ask("describeConfigs", a -> a.describeConfigs(List.of(placed, resource("missing"), resource("a space"))));
    change("incrementalAlterConfigs: remove", a -> a.incrementalAlterConfigs(Map.of(placed, List.of(
        operation(AlterConfigOp.OpType.DELETE, "segment.ms", null),
        operation(AlterConfigOp.OpType.SUBTRACT, "cleanup.policy", "delete")))));
    change("incrementalAlterConfigs: validate only", a ->
        a.incrementalAlterConfigs(Map.of(placed, List.of(set("retention.ms", "1"))), new AlterConfigsOptions().validateOnly(true)));
    change("incrementalAlterConfigs: invalid", a -> a.incrementalAlterConfigs(Map.of(
        placed, List.of(set("colour", "red")), resource("orders"), List.of(set("retention.ms", "soon")),
        resource("missing"), List.of(set("retention.ms", "1")),
        resource("defaults"), List.of(operation(AlterConfigOp.OpType.APPEND, "retention.ms", "1")),
        resource("barrier"), List.of(set("segment.ms", "7000000"), set("segment.ms", "8000000")))));
    ask("describeConfigs: with synonyms", a -> {
      Config config = a.describeConfigs(List.of(placed), everything).all().get().get(placed);
      return Map.of("retention.ms", config.get("retention.ms"), "cleanup.policy", config.get("cleanup.policy"), "segment.ms",
          config.get("segment.ms"));
    });
  }

  static void offsets() throws Exception {
    var specs = Map.of(
        "earliest", OffsetSpec.earliest(), "latest", OffsetSpec.latest(), "largest timestamp", OffsetSpec.maxTimestamp(),
        "between records", OffsetSpec.forTimestamp(TIME + 1500), "after all records", OffsetSpec.forTimestamp(TIME + 9000),
        "before all records", OffsetSpec.forTimestamp(0), "earliest local", OffsetSpec.earliestLocal(),
        "latest tiered", OffsetSpec.latestTiered(), "earliest pending upload", OffsetSpec.earliestPendingUpload());
    for (var spec : specs.entrySet()) {
      ask("listOffsets: " + spec.getKey(), a -> a.listOffsets(Map.of(FIRST, spec.getValue(), EMPTY, spec.getValue())));
    }
    ask("deleteRecords", a -> a.deleteRecords(Map.of(FIRST, RecordsToDelete.beforeOffset(2), EMPTY, RecordsToDelete.beforeOffset(0))));
    ask("deleteRecords: again", a -> a.deleteRecords(Map.of(FIRST, RecordsToDelete.beforeOffset(1))));
    ask("deleteRecords: invalid", a -> a.deleteRecords(Map.of(
        FIRST, RecordsToDelete.beforeOffset(99), EMPTY, RecordsToDelete.beforeOffset(-5), partition("placed", 0),
        RecordsToDelete.beforeOffset(0))));
    for (String name : List.of("earliest", "before all records")) {
      ask("listOffsets: " + name + ", after a deletion", a -> a.listOffsets(Map.of(FIRST, specs.get(name))));
    }
    ask("deleteRecords: all", a -> a.deleteRecords(Map.of(FIRST, RecordsToDelete.beforeOffset(-1))));
    ask("listOffsets: before all records, with none left", a -> a.listOffsets(Map.of(FIRST, OffsetSpec.forTimestamp(0))));
  }

  static void replicas() throws Exception {
    var some = Set.of(FIRST, BEYOND, MISSING);
    for (ElectionType type : ElectionType.values()) {
      ask("electLeaders: " + type, a -> a.electLeaders(type, some));
      ask("electLeaders: " + type + ", all", a -> a.electLeaders(type, null));
    }
    var here = Optional.of(new NewPartitionReassignment(List.of(BROKER)));
    change("alterPartitionReassignments", a -> a.alterPartitionReassignments(Map.of(
        FIRST, here, EMPTY, Optional.empty(), BEYOND, here, MISSING, here,
        partition("placed", 0), Optional.of(new NewPartitionReassignment(List.of(9))),
        partition("placed", 1), Optional.of(new NewPartitionReassignment(List.of(BROKER, BROKER))))));
    change("alterPartitionReassignments: with the same number of replicas", a ->
        a.alterPartitionReassignments(Map.of(FIRST, here), new AlterPartitionReassignmentsOptions().allowReplicationFactorChange(false)));
    var options = new ListPartitionReassignmentsOptions();
    ask("listPartitionReassignments", Admin::listPartitionReassignments);
    ask("listPartitionReassignments: with options", a -> a.listPartitionReassignments(options));
    ask("listPartitionReassignments: some", a -> a.listPartitionReassignments(some));
    ask("listPartitionReassignments: one", a -> a.listPartitionReassignments(Set.of(FIRST), options));
  }

  static void directories() throws Exception {
    String directory = setup.describeLogDirs(List.of(BROKER)).allDescriptions().get().get(BROKER).keySet().iterator().next();
    Fields.ALIASES.put(directory, "the log directory");
    var replica = new TopicPartitionReplica("orders", 0, BROKER);
    var missing = new TopicPartitionReplica("missing", 0, BROKER);
    ask("describeLogDirs", a -> a.describeLogDirs(List.of(BROKER)));
    ask("describeReplicaLogDirs", a -> a.describeReplicaLogDirs(List.of(replica, missing)));
    ask("alterReplicaLogDirs", a -> a.alterReplicaLogDirs(Map.of(
        replica, directory, missing, directory, new TopicPartitionReplica("orders", 1, BROKER), directory + "-other")));
  }

  static void delete() throws Exception {
    createTopic("short-lived", 1);
    var id = idOf("placed");
    change("deleteTopics", a -> a.deleteTopics(List.of("defaults", "missing", "a space")));
    change("deleteTopics: with options", a ->
        a.deleteTopics(List.of("short-lived"), new DeleteTopicsOptions().retryOnQuotaViolation(false)));
    change("deleteTopics: by id", a -> a.deleteTopics(TopicCollection.ofTopicIds(List.of(id))));
    change("deleteTopics: by an unknown id", a -> a.deleteTopics(TopicCollection.ofTopicIds(List.of(NO_TOPIC))));
    ask("listTopics: after deletions", Admin::listTopics);
  }
}
