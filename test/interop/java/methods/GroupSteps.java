import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.config.ConfigResource;

/** Admin's methods for groups of all kinds. */
@SuppressWarnings({"removal", "deprecation"})
final class GroupSteps extends Methods {
  static final TopicPartition WORK = partition("work", 0), OTHER = TopicSteps.FIRST;
  /** Two groups with a member, one that only has offsets, and one that does not exist. */
  static final List<String> GROUPS = List.of("classic", "consumer", "offsets", "missing");

  static void run() throws Exception {
    createTopic("work", 1);
    fill(WORK, 2);
    // The sessions of the static members would end at some time during these steps.
    for (String group : List.of("static-classic", "static-consumer")) {
      Fields.outcomeOf(setup.removeMembersFromConsumerGroup(group, new RemoveMembersFromConsumerGroupOptions()).all());
    }
    var members = List.of(join("classic"), join("consumer"));
    offsets();
    describe();
    list();
    ask("deleteConsumerGroups: with members", a -> a.deleteConsumerGroups(List.of("classic", "consumer", "missing")));
    for (var member : members) member.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.REMAIN_IN_GROUP));
    ask("describeConsumerGroups: static members that have closed", a -> a.describeConsumerGroups(List.of("classic", "consumer")));
    remove();
    unusualIds();
    shareGroups();
    streamsGroups();
    settings();
  }

  static Consumer<String, String> join(String protocol) throws Exception {
    var consumer = consumer("admin", protocol, "group.id=" + protocol, "group.instance.id=one", "client.rack=east");
    consumer.subscribe(List.of("work"));
    poll(consumer, 2);
    consumer.commitSync();
    until(() -> setup.describeConsumerGroups(List.of(protocol)).all().get().get(protocol).groupState() == GroupState.STABLE);
    return consumer;
  }

  static void offsets() throws Exception {
    var offsets = Map.of(WORK, new OffsetAndMetadata(1, "set"), OTHER, new OffsetAndMetadata(5));
    for (String group : GROUPS.subList(0, 3)) ask("alterConsumerGroupOffsets: " + group, a -> a.alterConsumerGroupOffsets(group, offsets));
    Map<String, ListConsumerGroupOffsetsSpec> all = new HashMap<>();
    for (String group : GROUPS) all.put(group, new ListConsumerGroupOffsetsSpec());
    ask("listConsumerGroupOffsets: many groups", a -> a.listConsumerGroupOffsets(all));
    var some = new ListConsumerGroupOffsetsSpec().topicPartitions(List.of(WORK, TopicSteps.EMPTY, TopicSteps.MISSING));
    ask("listConsumerGroupOffsets: some partitions", a -> a.listConsumerGroupOffsets(Map.of("offsets", some)));
    for (String group : GROUPS) {
      ask("deleteConsumerGroupOffsets: " + group, a ->
          a.deleteConsumerGroupOffsets(group, Set.of(WORK, TopicSteps.EMPTY, TopicSteps.BEYOND, TopicSteps.MISSING)));
    }
    ask("listConsumerGroupOffsets: after deletions", a -> a.listConsumerGroupOffsets(all));
  }

  static void describe() throws Exception {
    ask("describeConsumerGroups", a -> a.describeConsumerGroups(GROUPS));
    ask("describeConsumerGroups: with rights", a ->
        a.describeConsumerGroups(GROUPS, new DescribeConsumerGroupsOptions().includeAuthorizedOperations(true)));
    ask("describeClassicGroups", a -> a.describeClassicGroups(GROUPS));
    ask("describeClassicGroups: with rights", a ->
        a.describeClassicGroups(List.of("classic"), new DescribeClassicGroupsOptions().includeAuthorizedOperations(true)));
  }

  static void list() throws Exception {
    ask("listGroups", a -> a.listGroups().all());
    var filters = Map.of(
        "consumer groups", ListGroupsOptions.forConsumerGroups(), "share groups", ListGroupsOptions.forShareGroups(),
        "streams groups", ListGroupsOptions.forStreamsGroups(), "stable", new ListGroupsOptions().inGroupStates(Set.of(GroupState.STABLE)),
        "of the type consumer", new ListGroupsOptions().withTypes(Set.of(GroupType.CONSUMER)),
        "without a protocol type", new ListGroupsOptions().withProtocolTypes(Set.of("")));
    for (var filter : filters.entrySet()) {
      ask("listGroups: " + filter.getKey(), a ->
          new HashSet<>(a.listGroups(filter.getValue()).all().get().stream().map(GroupListing::groupId).toList()));
    }
    ask("listConsumerGroups", a -> a.listConsumerGroups().all());
    ask("listConsumerGroups: stable and classic", a ->
        a.listConsumerGroups(new ListConsumerGroupsOptions().inGroupStates(Set.of(GroupState.STABLE)).withTypes(Set.of(GroupType.CLASSIC)))
            .all());
  }

  static void remove() throws Exception {
    for (String group : GROUPS) {
      for (String instance : List.of("nobody", "one")) {
        var options = new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove(instance)));
        ask("removeMembersFromConsumerGroup: " + instance + " of " + group, a -> a.removeMembersFromConsumerGroup(group, options).all());
      }
    }
    ask("describeConsumerGroups: without members", a -> a.describeConsumerGroups(List.of("classic", "consumer")));
    for (String protocol : List.of("classic", "consumer")) {
      setup.deleteConsumerGroupOffsets(protocol, Set.of(WORK)).all().get();
      join(protocol).close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.REMAIN_IN_GROUP));
      ask("removeMembersFromConsumerGroup: all of " + protocol, a ->
          a.removeMembersFromConsumerGroup(protocol, new RemoveMembersFromConsumerGroupOptions()).all());
    }
    ask("deleteConsumerGroups", a -> a.deleteConsumerGroups(GROUPS));
    ask("describeConsumerGroups: deleted", a -> a.describeConsumerGroups(GROUPS));
  }

  static void unusualIds() throws Exception {
    for (var id : Map.of("an empty id", "", "a long id", "g".repeat(300)).entrySet()) {
      String group = id.getValue();
      Fields.ALIASES.put(group, group.isEmpty() ? "" : "the long id");
      ask("alterConsumerGroupOffsets: " + id.getKey(), a -> a.alterConsumerGroupOffsets(group, Map.of(WORK, new OffsetAndMetadata(1))));
      ask("listConsumerGroupOffsets: " + id.getKey(), a -> a.listConsumerGroupOffsets(group));
      ask("describeConsumerGroups: " + id.getKey(), a -> a.describeConsumerGroups(List.of(group)));
      ask("deleteConsumerGroups: " + id.getKey(), a -> a.deleteConsumerGroups(List.of(group)));
    }
  }

  static void shareGroups() throws Exception {
    step("describeShareGroups", () -> admin.describeShareGroups(List.of("shared")));
    step("listShareGroupOffsets", () -> admin.listShareGroupOffsets(Map.of("shared", new ListShareGroupOffsetsSpec())));
    step("deleteShareGroupOffsets", () -> admin.deleteShareGroupOffsets("shared", Set.of("work")).all());
    step("deleteShareGroups", () -> admin.deleteShareGroups(List.of("shared")));
    step("alterShareGroupOffsets", () -> admin.alterShareGroupOffsets("shared", Map.of(WORK, 1L)).all());
  }

  /** Apart from the first, these methods send the same requests as those for consumer groups. */
  static void streamsGroups() throws Exception {
    step("describeStreamsGroups", () -> admin.describeStreamsGroups(List.of("streams")));
    ask("alterStreamsGroupOffsets", a -> a.alterStreamsGroupOffsets("streams", Map.of(WORK, new OffsetAndMetadata(1))).all());
    ask("listStreamsGroupOffsets", a -> a.listStreamsGroupOffsets(Map.of("streams", new ListStreamsGroupOffsetsSpec())).all());
    ask("deleteStreamsGroupOffsets", a -> a.deleteStreamsGroupOffsets("streams", Set.of(WORK)).all());
    ask("deleteStreamsGroups", a -> a.deleteStreamsGroups(List.of("streams")).all());
  }

  static void settings() throws Exception {
    var group = new ConfigResource(ConfigResource.Type.GROUP, "tuned");
    change("incrementalAlterConfigs: a group", a ->
        a.incrementalAlterConfigs(Map.of(group, List.of(set("consumer.session.timeout.ms", "50000")))));
    ask("describeConfigs: a group", a -> a.describeConfigs(List.of(group)).all().get().get(group).get("consumer.session.timeout.ms"));
  }
}
