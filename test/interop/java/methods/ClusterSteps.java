import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.config.ConfigResource;

/** Admin's methods for brokers, controllers, features and the client itself. */
@SuppressWarnings({"removal", "deprecation"})
final class ClusterSteps extends Methods {
  static void run() throws Exception {
    ask("describeCluster", Admin::describeCluster);
    ask("describeCluster: with rights and fenced brokers", a ->
        a.describeCluster(new DescribeClusterOptions().includeAuthorizedOperations(true).includeFencedBrokers(true)));
    ask("listTopics: internal", a -> a.listTopics(new ListTopicsOptions().listInternal(true)));
    ask("describeTopics: internal", a -> a.describeTopics(List.of("__consumer_offsets", "__transaction_state")));
    brokerSettings();
    otherSettings();
    features();
    quorum();
    step("metrics", () -> admin.metrics().isEmpty());
    try (var client = watched("Admin", Admin.class, Admin.create(settings("admin", "enable.metrics.push=true")))) {
      client.describeCluster().nodes().get();
      act("registerMetricForSubscription", () -> client.registerMetricForSubscription(metric()));
      act("unregisterMetricFromSubscription", () -> client.unregisterMetricFromSubscription(metric()));
      step("clientInstanceId", () -> client.clientInstanceId(BRIEFLY));
    }
    step("unregisterBroker: running", () -> admin.unregisterBroker(BROKER));
  }

  static Object entry(Admin client, ConfigResource resource, String key) throws Exception {
    return client.describeConfigs(List.of(resource), new DescribeConfigsOptions().includeSynonyms(true)).all().get().get(resource).get(key);
  }

  static void brokerSettings() throws Exception {
    var all = new ConfigResource(ConfigResource.Type.BROKER, "");
    var one = new ConfigResource(ConfigResource.Type.BROKER, String.valueOf(BROKER));
    change("incrementalAlterConfigs: all brokers", a ->
        a.incrementalAlterConfigs(Map.of(all, List.of(set("message.max.bytes", "2000000")))));
    change("incrementalAlterConfigs: one broker", a ->
        a.incrementalAlterConfigs(Map.of(one, List.of(set("log.cleaner.backoff.ms", "20000")))));
    change("incrementalAlterConfigs: a fixed setting", a -> a.incrementalAlterConfigs(Map.of(one, List.of(set("node.id", "2")))));
    change("incrementalAlterConfigs: an invalid value", a ->
        a.incrementalAlterConfigs(Map.of(all, List.of(set("message.max.bytes", "many")))));
    ask("describeConfigs: all brokers", a -> entry(a, all, "message.max.bytes"));
    for (String key : List.of("message.max.bytes", "log.cleaner.backoff.ms", "node.id", "delegation.token.secret.key")) {
      ask("describeConfigs: the broker's " + key, a -> entry(a, one, key));
    }
    ask("describeConfigs: a topic that inherits", a -> entry(a, TopicSteps.resource("orders"), "max.message.bytes"));
  }

  static void otherSettings() throws Exception {
    var loggers = new ConfigResource(ConfigResource.Type.BROKER_LOGGER, String.valueOf(BROKER));
    var metrics = new ConfigResource(ConfigResource.Type.CLIENT_METRICS, "everything");
    ask("describeConfigs: loggers", a -> {
      Config config = a.describeConfigs(List.of(loggers)).all().get().get(loggers);
      return Map.of("source of root", config.get("root").source(), "has others", config.entries().size() > 1);
    });
    ask("incrementalAlterConfigs: an unknown logger", a -> a.incrementalAlterConfigs(Map.of(loggers, List.of(set("missing", "WARN")))));
    change("incrementalAlterConfigs: client metrics", a ->
        a.incrementalAlterConfigs(Map.of(metrics, List.of(set("interval.ms", "60000")))));
    ask("listClientMetricsResources", Admin::listClientMetricsResources);
    ask("listConfigResources", Admin::listConfigResources);
    ask("listConfigResources: brokers", a -> a.listConfigResources(Set.of(ConfigResource.Type.BROKER), new ListConfigResourcesOptions()));
  }

  static void features() throws Exception {
    var upgrade = FeatureUpdate.UpgradeType.UPGRADE;
    step("describeFeatures", admin::describeFeatures);
    step("describeFeatures: of a broker", () ->
        admin.describeFeatures(new DescribeFeaturesOptions().nodeId(BROKER)).featureMetadata().get().supportedFeatures()
            .get("transaction.version"));
    ask("updateFeatures: the same level", a -> a.updateFeatures(Map.of("transaction.version", new FeatureUpdate((short) 2, upgrade))));
    ask("updateFeatures: too high", a ->
        a.updateFeatures(Map.of("transaction.version", new FeatureUpdate((short) 99, upgrade)),
            new UpdateFeaturesOptions().validateOnly(true)));
    ask("updateFeatures: unknown", a -> a.updateFeatures(Map.of("missing.version", new FeatureUpdate((short) 1, upgrade))));
  }

  static void quorum() throws Exception {
    var directory = new Uuid(7, 7);
    ask("describeMetadataQuorum", Admin::describeMetadataQuorum);
    // Kafka's quorum is static here, so it does not connect to the endpoint.
    var endpoint = new RaftVoterEndpoint("CONTROLLER", "127.0.0.1", Integer.parseInt(bootstrap.split(":")[1]));
    step("addRaftVoter", () -> admin.addRaftVoter(9, directory, Set.of(endpoint)));
    step("removeRaftVoter", () -> admin.removeRaftVoter(9, directory));
    ask("unregisterBroker: unknown", a -> a.unregisterBroker(9));
  }
}
