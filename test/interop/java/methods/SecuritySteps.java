import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.security.auth.KafkaPrincipal;

/** Admin's methods for ACLs, quotas, passwords and delegation tokens. */
final class SecuritySteps extends Methods {
  static void run() throws Exception {
    acls();
    quotas();
    passwords();
    tokens();
  }

  static AclBinding acl(ResourceType type, String name, PatternType pattern, String principal, AclOperation operation) {
    return new AclBinding(new ResourcePattern(type, name, pattern),
        new AccessControlEntry(principal, "*", operation, AclPermissionType.ALLOW));
  }

  static void acls() throws Exception {
    var read = acl(ResourceType.TOPIC, "orders", PatternType.LITERAL, "User:guest", AclOperation.READ);
    var prefixed = acl(ResourceType.TOPIC, "ord", PatternType.PREFIXED, "User:ann", AclOperation.WRITE);
    var groups = acl(ResourceType.GROUP, "*", PatternType.LITERAL, "User:ann", AclOperation.ALL);
    change("createAcls", a -> a.createAcls(List.of(read, prefixed, groups)));
    change("createAcls: again", a -> a.createAcls(List.of(read)));
    var invalid = Map.of(
        "a cluster with another name", acl(ResourceType.CLUSTER, "other", PatternType.LITERAL, "User:ann", AclOperation.ALTER),
        "an empty name", acl(ResourceType.TOPIC, "", PatternType.LITERAL, "User:ann", AclOperation.READ),
        "a principal without a type", acl(ResourceType.TOPIC, "paid", PatternType.LITERAL, "ann", AclOperation.READ));
    for (var each : invalid.entrySet()) change("createAcls: " + each.getKey(), a -> a.createAcls(List.of(each.getValue())));
    var matching =
        new AclBindingFilter(new ResourcePatternFilter(ResourceType.TOPIC, "orders", PatternType.MATCH), AccessControlEntryFilter.ANY);
    ask("describeAcls", a -> a.describeAcls(AclBindingFilter.ANY));
    ask("describeAcls: matching", a -> a.describeAcls(matching));
    step("describeTopics: with the right to read", () ->
        guest.describeTopics(List.of("orders", "paid"), new DescribeTopicsOptions().includeAuthorizedOperations(true)));
    change("deleteAcls", a -> a.deleteAcls(List.of(matching, groups.toFilter())));
    change("deleteAcls: none", a -> a.deleteAcls(List.of(AclBindingFilter.ANY)));
  }

  static ClientQuotaAlteration quota(Map<String, String> entity, String key, Double value) {
    return new ClientQuotaAlteration(new ClientQuotaEntity(entity), List.of(new ClientQuotaAlteration.Op(key, value)));
  }

  static void quotas() throws Exception {
    var ann = Map.of("user", "ann");
    change("alterClientQuotas", a -> a.alterClientQuotas(List.of(
        quota(ann, "producer_byte_rate", 1e6), quota(Map.of("user", "ann", "client-id", "shop"), "consumer_byte_rate", 2e6),
        quota(Collections.singletonMap("client-id", null), "consumer_byte_rate", 1e9),
        quota(Map.of("user", "bob"), "request_percentage", 50.5),
        quota(Map.of("user", "cy"), "controller_mutation_rate", 10.0),
        quota(Map.of("ip", "127.0.0.9"), "connection_creation_rate", 100.0))));
    change("alterClientQuotas: invalid", a -> a.alterClientQuotas(List.of(
        quota(ann, "colour", 1.0), quota(Map.of("user", "bob"), "producer_byte_rate", -1.0),
        quota(Map.of("user", "cy"), "producer_byte_rate", 1.5),
        quota(Map.of("planet", "mars"), "producer_byte_rate", 1.0),
        quota(Map.of("ip", "127.0.0.9", "user", "ann"), "producer_byte_rate", 1.0))));
    change("alterClientQuotas: validate only", a ->
        a.alterClientQuotas(List.of(quota(ann, "producer_byte_rate", 5.0)), new AlterClientQuotasOptions().validateOnly(true)));
    var ofAnn = List.of(ClientQuotaFilterComponent.ofEntity("user", "ann"));
    var filters = Map.of(
        "all", ClientQuotaFilter.all(), "of a user", ClientQuotaFilter.contains(ofAnn), "only of a user",
        ClientQuotaFilter.containsOnly(ofAnn),
        "defaults", ClientQuotaFilter.contains(List.of(ClientQuotaFilterComponent.ofDefaultEntity("client-id"))),
        "of any client", ClientQuotaFilter.contains(List.of(ClientQuotaFilterComponent.ofEntityType("client-id"))),
        "an unknown type", ClientQuotaFilter.contains(List.of(ClientQuotaFilterComponent.ofEntityType("planet"))));
    for (var filter : filters.entrySet()) ask("describeClientQuotas: " + filter.getKey(), a -> a.describeClientQuotas(filter.getValue()));
    change("alterClientQuotas: remove", a -> a.alterClientQuotas(List.of(quota(ann, "producer_byte_rate", null))));
    ask("describeClientQuotas: removed", a -> a.describeClientQuotas(ClientQuotaFilter.containsOnly(ofAnn)));
  }

  static UserScramCredentialAlteration password(String user, ScramMechanism mechanism, int iterations) {
    return new UserScramCredentialUpsertion(user, new ScramCredentialInfo(mechanism, iterations), "secret");
  }

  static void passwords() throws Exception {
    var sha256 = ScramMechanism.SCRAM_SHA_256;
    ask("describeUserScramCredentials: none", a -> a.describeUserScramCredentials().all());
    change("alterUserScramCredentials", a -> a.alterUserScramCredentials(List.of(
        password("ann", sha256, 4096), password("bob", ScramMechanism.SCRAM_SHA_512, 8192))));
    change("alterUserScramCredentials: invalid", a -> a.alterUserScramCredentials(List.of(
        password("few", sha256, 1), password("many", sha256, 20_000), password("", sha256, 4096), password("twice", sha256, 4096),
        password("twice", sha256, 4096), new UserScramCredentialDeletion("missing", sha256),
        new UserScramCredentialDeletion("bob", sha256))));
    ask("describeUserScramCredentials", a -> a.describeUserScramCredentials().all());
    ask("describeUserScramCredentials: some", a -> {
      var result = a.describeUserScramCredentials(List.of("ann", "missing", "bob", "bob"));
      return Map.of("ann", result.description("ann"), "missing", result.description("missing"), "bob", result.description("bob"));
    });
    change("alterUserScramCredentials: delete", a -> a.alterUserScramCredentials(List.of(new UserScramCredentialDeletion("ann", sha256))));
    ask("describeUserScramCredentials: deleted", a -> a.describeUserScramCredentials().users());
  }

  static void tokens() throws Exception {
    var ann = new KafkaPrincipal("User", "ann");
    step("createDelegationToken", admin::createDelegationToken);
    change("createDelegationToken: for another user", a ->
        a.createDelegationToken(new CreateDelegationTokenOptions().owner(ann).renewers(List.of(ann)).maxLifetimeMs(3_600_000)));
    ask("createDelegationToken: an invalid renewer", a ->
        a.createDelegationToken(new CreateDelegationTokenOptions().renewers(List.of(new KafkaPrincipal("Group", "all")))));
    ask("describeDelegationToken", Admin::describeDelegationToken);
    ask("describeDelegationToken: of an owner", a -> a.describeDelegationToken(new DescribeDelegationTokenOptions().owners(List.of(ann))));
    byte[] hmac = setup.describeDelegationToken().delegationTokens().get().stream()
        .filter(token -> !token.tokenInfo().owner().equals(ann)).findFirst().orElseThrow().hmac();
    change("renewDelegationToken", a -> a.renewDelegationToken(hmac));
    change("expireDelegationToken: later", a ->
        a.expireDelegationToken(hmac, new ExpireDelegationTokenOptions().expiryTimePeriodMs(600_000)));
    change("expireDelegationToken", a -> a.expireDelegationToken(hmac));
    ask("renewDelegationToken: expired", a -> a.renewDelegationToken(hmac, new RenewDelegationTokenOptions().renewTimePeriodMs(1000)));
    ask("expireDelegationToken: unknown", a -> a.expireDelegationToken(new byte[64]));
  }
}
