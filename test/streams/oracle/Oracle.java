import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.file.Files;
import java.time.Duration;
import java.time.Instant;
import java.util.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.*;
import org.apache.kafka.streams.kstream.*;
import org.apache.kafka.streams.processor.PunctuationType;
import org.apache.kafka.streams.processor.api.Processor;
import org.apache.kafka.streams.processor.api.ProcessorContext;
import org.apache.kafka.streams.processor.api.ProcessorSupplier;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.SessionStore;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.WindowStore;

/**
 * Runs the topologies of topologies.ts in Kafka's TopologyTestDriver. An input line is `begin NAME`, or `TOPIC KEY VALUE TIME` with `-` for
 * null. For each record it prints one line: the outputs that the record caused, as `KEY VALUE TIME`, separated by tabs.
 */
public class Oracle {
  static final Serde<String> TEXT = Serdes.String();
  static final Initializer<String> EMPTY = () -> "0";
  static final Aggregator<String, String, String> ADD = (key, value, sum) -> sum + "+" + value;
  static final Merger<String, String> MERGE = (key, a, b) -> "(" + a + "|" + b + ")";
  static final ValueJoiner<String, String, String> PAIR = (a, b) -> a + "&" + b;

  static Duration ms(long ms) { return Duration.ofMillis(ms); }
  static String group(String value) { return value == null || value.startsWith("x") ? null : value.substring(0, 1); }
  static boolean isEven(String value) { return value != null && value.charAt(value.length() - 1) % 2 == 0; }

  static <V> KStream<String, String> windows(KTable<Windowed<String>, V> table) {
    return table.toStream().map((key, value) ->
        KeyValue.pair(key.key() + "@" + key.window().start() + "/" + key.window().end(), value == null ? null : value.toString()));
  }

  static KTable<String, String> table(StreamsBuilder from, String topic) { return from.table(topic, Materialized.as(topic + "-rows")); }

  static KTable<String, String> versioned(StreamsBuilder from, String topic) {
    return from.table(topic, Materialized.as(Stores.persistentVersionedKeyValueStore(topic + "-rows", ms(25))));
  }

  static KTable<String, String> regrouped(KTable<String, String> table) {
    return table.groupBy((key, value) -> KeyValue.pair(group(value), value)).aggregate(EMPTY, ADD, (key, value, sum) -> sum + "-" + value);
  }

  static KStream<String, String> stream(StreamsBuilder from, String name) {
    KStream<String, String> a = from.stream("a");
    JoinWindows window = JoinWindows.ofTimeDifferenceAndGrace(ms(6), ms(5)).after(ms(9));
    switch (name) {
      case "stateless":
        Map<String, KStream<String, String>> branches = a.filter((key, value) -> !"c".equals(key))
            .flatMapValues(value -> Arrays.asList(value, value + "1"))
            .split(Named.as("is-")).branch((key, value) -> isEven(value), Branched.as("even"))
            .branch((key, value) -> key != null, Branched.as("keyed")).noDefaultBranch();
        return branches.get("is-even").map((key, value) -> KeyValue.pair(value, key))
            .merge(branches.get("is-keyed").flatMap((key, value) -> List.of(KeyValue.pair(key + "1", value), KeyValue.pair(key + "2", value))))
            .merge(from.<String, String>stream("b").selectKey((key, value) -> group(value)).mapValues(value -> value + "!"));
      case "count": return a.groupByKey().count().toStream().mapValues(String::valueOf);
      case "reduce": return a.groupBy((key, value) -> group(value)).reduce((sum, value) -> value.endsWith("7") ? null : sum + value).toStream();
      case "null-aggregate": return a.groupByKey().aggregate(EMPTY, (key, value, sum) -> isEven(value) ? value : null).toStream();
      case "cogroup": return a.groupByKey().cogroup(ADD)
          .cogroup(from.<String, String>stream("b").groupByKey(), (key, value, sum) -> sum + "*" + value).aggregate(EMPTY).toStream();
      case "cogroup-windows": return windows(a.groupByKey().cogroup(ADD)
          .cogroup(from.<String, String>stream("b").groupByKey(), (key, value, sum) -> sum + "*" + value)
          .windowedBy(TimeWindows.ofSizeAndGrace(ms(10), ms(1000))).aggregate(EMPTY));
      case "to-table": return a.selectKey((key, value) -> group(value)).toTable(Materialized.as("rows")).toStream();
      case "tumbling": return windows(a.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(ms(10), ms(4))).count());
      case "hopping": return windows(hopping(a));
      case "hopping-final": return windows(hopping(a).suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded())));
      case "session": return windows(sessions(a, 6));
      case "session-no-grace": return windows(sessions(a, 0));
      case "session-final": return windows(sessions(a, 6).suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded())));
      case "session-on-close": return windows(a.groupByKey().windowedBy(SessionWindows.ofInactivityGapAndGrace(ms(5), ms(6)))
          .emitStrategy(EmitStrategy.onWindowClose())
          .aggregate(EMPTY, ADD, MERGE, Materialized.<String, String, SessionStore<Bytes, byte[]>>with(TEXT, TEXT).withRetention(ms(1000))));
      case "sliding": return windows(a.groupByKey().windowedBy(SlidingWindows.ofTimeDifferenceAndGrace(ms(8), ms(1000))).aggregate(EMPTY, ADD));
      // Kafka's default retention, twice the size, is 1 ms too short. A window then lacks a record that lies exactly at its start.
      case "sliding-in-order": return windows(a.groupByKey().windowedBy(SlidingWindows.ofTimeDifferenceWithNoGrace(ms(8)))
          .aggregate(EMPTY, ADD, Materialized.<String, String, WindowStore<Bytes, byte[]>>with(TEXT, TEXT).withRetention(ms(17))));
      case "suppress": return a.groupByKey().aggregate(EMPTY, ADD)
          .suppress(Suppressed.untilTimeLimit(ms(7), Suppressed.BufferConfig.maxRecords(2).emitEarlyWhenFull())).toStream();
      case "stream-join": return a.join(from.stream("b"), PAIR, window);
      case "stream-left-join": return a.leftJoin(from.stream("b"), PAIR, window);
      case "stream-outer-join": return a.outerJoin(from.stream("b"), PAIR, window);
      case "lookup": return a.join(table(from, "b"), PAIR);
      case "left-lookup": return a.selectKey((key, value) -> group(value)).leftJoin(table(from, "b").filter((key, value) -> isEven(value)), PAIR);
      case "global": return a.join(from.<String, String>globalTable("b"), (key, value) -> group(value), PAIR);
      case "left-global": return a.leftJoin(from.<String, String>globalTable("b"), (key, value) -> group(value), PAIR);
      case "versioned-lookup": return a.leftJoin(versioned(from, "b"), PAIR);
      case "versioned-grace": return a.join(versioned(from, "b"), PAIR, Joined.<String, String, String>with(TEXT, TEXT, TEXT).withGracePeriod(ms(6)));
      case "schedule": return a.process((ProcessorSupplier<String, String, String, String>) Ticker::new);
      default: throw new IllegalArgumentException(name);
    }
  }

  static KTable<Windowed<String>, String> hopping(KStream<String, String> a) {
    return a.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(ms(12), ms(3)).advanceBy(ms(5))).aggregate(EMPTY, ADD, Materialized.with(TEXT, TEXT));
  }

  static KTable<Windowed<String>, String> sessions(KStream<String, String> a, long grace) {
    return a.groupByKey().windowedBy(SessionWindows.ofInactivityGapAndGrace(ms(5), ms(grace))).aggregate(EMPTY, ADD, MERGE, Materialized.with(TEXT, TEXT));
  }

  static KTable<String, String> tables(StreamsBuilder from, String name) {
    switch (name) {
      case "table-filter": return table(from, "a").filter((key, value) -> isEven(value)).mapValues(value -> value + "!");
      case "table-filter-without-store": return from.<String, String>table("a").filter((key, value) -> isEven(value));
      case "table-aggregate": return regrouped(table(from, "a"));
      case "table-count": return table(from, "a").groupBy((key, value) -> KeyValue.pair(group(value), value)).count().mapValues(String::valueOf);
      case "table-join": return table(from, "a").join(table(from, "b"), PAIR);
      case "table-left-join": return table(from, "a").leftJoin(table(from, "b"), PAIR);
      case "table-outer-join": return table(from, "a").outerJoin(table(from, "b"), PAIR);
      case "table-join-aggregate": return regrouped(table(from, "a").join(table(from, "b"), PAIR));
      case "table-foreign-key": return table(from, "a").join(table(from, "b"), (String value) -> group(value), PAIR);
      case "table-left-foreign-key": return table(from, "a").leftJoin(table(from, "b"), (String value) -> group(value), PAIR);
      case "table-versioned": return versioned(from, "a");
      case "table-versioned-join": return versioned(from, "a").join(versioned(from, "b"), PAIR);
      case "table-versioned-aggregate": return regrouped(versioned(from, "a"));
      default: throw new IllegalArgumentException(name);
    }
  }

  static class Ticker implements Processor<String, String, String, String> {
    ProcessorContext<String, String> context;

    public void init(ProcessorContext<String, String> context) {
      this.context = context;
      context.schedule(ms(10), PunctuationType.STREAM_TIME, time -> context.forward(new Record<>("tick", "t" + time, time)));
    }

    public void process(Record<String, String> record) { context.forward(record); }
  }

  static TopologyTestDriver begin(String name) throws Exception {
    StreamsBuilder from = new StreamsBuilder();
    (name.startsWith("table-") ? tables(from, name).toStream() : stream(from, name)).to("out");
    Properties settings = new Properties();
    settings.putAll(Map.of("application.id", "oracle", "statestore.cache.max.bytes", "0",
        "state.dir", Files.createTempDirectory(java.nio.file.Path.of(System.getProperty("state")), "").toString(),
        "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class,
        "dsl.store.suppliers.class", "org.apache.kafka.streams.state.BuiltInDslStoreSuppliers$InMemoryDslStoreSuppliers",
        // Otherwise Kafka looks for unmatched records and closed windows only once a second of the wall clock.
        "__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0L, "__emit.interval.ms.kstreams.windowed.aggregation__", 0L));
    // Joins get Kafka's default stores. Only in the faster ones in memory does a record without a value make others expire.
    if (name.matches("stream-.*join")) settings.remove("dsl.store.suppliers.class");
    return new TopologyTestDriver(from.build(), settings, Instant.EPOCH);
  }

  public static void main(String[] args) throws Exception {
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    TopologyTestDriver driver = null;
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split(" ");
      if (words[0].equals("begin")) {
        if (driver != null) driver.close();
        driver = begin(words[1]);
        continue;
      }
      driver.createInputTopic(words[0], TEXT.serializer(), TEXT.serializer())
          .pipeInput(words[1].equals("-") ? null : words[1], words[2].equals("-") ? null : words[2], Long.parseLong(words[3]));
      StringJoiner outputs = new StringJoiner("\t");
      for (var record : driver.createOutputTopic("out", TEXT.deserializer(), TEXT.deserializer()).readRecordsToList())
        outputs.add(Objects.toString(record.key(), "-") + " " + Objects.toString(record.value(), "-") + " " + record.timestamp());
      System.out.println(outputs);
    }
    driver.close();
  }
}
