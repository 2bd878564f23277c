import java.lang.reflect.Field;
import java.lang.reflect.Modifier;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.security.token.delegation.DelegationToken;

/**
 * Flattens what a method returns or throws into fields that can be compared across clusters, such as `futures[orders].name`.
 * It reads every field of Kafka's classes and waits for futures. Values that must differ are reduced to whether they are present.
 */
final class Fields {
  /** The records have older timestamps than this, so any later time comes from a clock. */
  static final long RECENT = 1_750_000_000_000L;
  /** Fields whose values are specific to a run or a machine. Kafka counts leader epochs from 0, and Raft from 1. */
  static final Pattern OWN = Pattern.compile(
      "port|memberId|producerId|tokenId|hmac|documentation|leaderEpoch|"
          + "totalBytes|usableBytes|finalizedFeaturesEpoch|highWatermark|logEndOffset");
  static final Set<String> CACHES = Set.of("hash", "hashCode", "idString");
  /** Texts that are specific to a run, and what stands for them. */
  static final Map<String, String> ALIASES = new HashMap<>();

  final Map<String, String> values = new LinkedHashMap<>();

  void add(String path, String name, Object value) throws Exception {
    if (value instanceof Future<?> future) add(path, name, outcomeOf(future));
    else if (value instanceof Throwable error) values.put(path, "throws " + classesOf(error) + "\t" + error.getMessage());
    else if (value instanceof Optional<?> optional) add(path, name, optional.orElse(null));
    else if (value instanceof OptionalLong optional) add(path, name, optional.isPresent() ? optional.getAsLong() : null);
    else if (value instanceof OptionalInt optional) add(path, name, optional.isPresent() ? optional.getAsInt() : null);
    else if (value instanceof Object[] array) add(path, name, Arrays.asList(array));
    else if (value instanceof Map<?, ?> map) {
      values.put(path, "a map");
      for (var entry : map.entrySet()) add(path + "[" + labelOf(entry.getKey()) + "]", name, entry.getValue());
    } else if (value instanceof Collection<?> all) addAll(path, name, all);
    else if (value == null || isPlain(value)) values.put(path, textOf(name, value));
    else addObject(path, value);
  }

  private void addAll(String path, String name, Collection<?> all) throws Exception {
    values.put(path, "a list");
    int at = 0;
    for (Object each : all) {
      String label = all instanceof Set || isNamed(each) ? labelOf(each) : String.valueOf(at++);
      add(path + "[" + label + "]", name, each);
    }
  }

  private void addObject(String path, Object value) throws Exception {
    values.put(path, "an object");
    for (Class<?> type = value.getClass(); type != Object.class; type = type.getSuperclass()) {
      for (Field field : type.getDeclaredFields()) {
        if (Modifier.isStatic(field.getModifiers()) || CACHES.contains(field.getName())) continue;
        field.setAccessible(true);
        add(path + "." + field.getName(), field.getName(), field.get(value));
      }
    }
  }

  static Object outcomeOf(Future<?> future) throws Exception {
    try {
      return future.get(2, TimeUnit.MINUTES);
    } catch (ExecutionException error) {
      return error.getCause();
    }
  }

  private static String classesOf(Throwable error) {
    return error.getClass().getSimpleName() + (error.getCause() == null ? "" : " from " + classesOf(error.getCause()));
  }

  private static boolean isPlain(Object value) {
    return value instanceof Enum || value instanceof Uuid || value instanceof TopicPartition
        || !value.getClass().getName().startsWith("org.apache.kafka");
  }

  private static String textOf(String name, Object value) {
    if (value instanceof Uuid id) return id.equals(Uuid.ZERO_UUID) ? "no id" : "an id";
    String text = value instanceof byte[] bytes ? new String(bytes) : String.valueOf(value);
    if (value != null && OWN.matcher(name).matches()) return text.isEmpty() ? "empty" : text.equals("-1") ? "none" : "some";
    if (value instanceof Long time && time > RECENT && time < 10 * RECENT) return "a recent time";
    return ALIASES.getOrDefault(text, text);
  }

  private static boolean isNamed(Object value) {
    return nameOf(value) != null;
  }

  private static String labelOf(Object value) {
    return isNamed(value) ? nameOf(value) : textOf("", value);
  }

  /** Names the elements of the lists whose order has no meaning. */
  @SuppressWarnings("removal")
  private static String nameOf(Object value) {
    if (value instanceof Node node) return node.idString();
    if (value instanceof PartitionInfo info) return String.valueOf(info.partition());
    if (value instanceof ConsumerRecord<?, ?> record) return record.topic() + "-" + record.partition() + "@" + record.offset();
    if (value instanceof ConfigResource resource) return resource.type() + " " + resource.name();
    if (value instanceof ClientQuotaEntity entity) return new TreeMap<>(entity.entries()).toString();
    if (value instanceof GroupListing group) return group.groupId();
    if (value instanceof ConsumerGroupListing group) return group.groupId();
    if (value instanceof MemberDescription member) return member.clientId();
    if (value instanceof TransactionListing transaction) return transaction.transactionalId();
    if (value instanceof ScramCredentialInfo credential) return credential.mechanism().name();
    if (value instanceof DelegationToken token) return token.tokenInfo().ownerAsString();
    if (value instanceof AclBinding acl) return acl.pattern().name() + " " + acl.entry().operation();
    if (value instanceof DeleteAclsResult.FilterResult result) return nameOf(result.binding());
    return null;
  }
}
