import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.json.JsonConverter;

/** Runs Connect's JsonConverter and Kafka's number serializers. Each line of stdin is a request, and gets one line of stdout. */
public class Converters {
  static final Map<String, SchemaAndValue> SAMPLES = new HashMap<>();

  static void add(String name, Schema schema, Object value) {
    SAMPLES.put(name, new SchemaAndValue(schema, value));
  }

  static {
    for (String text : List.of("10.67", "0.00", "1.28", "-1.28", "-1.29", "-" + "9".repeat(36) + ".99"))
      add("decimal " + text, Decimal.schema(2), new BigDecimal(text));
    add("tiny decimal", Decimal.schema(10), new BigDecimal("1E-10"));
    add("date", org.apache.kafka.connect.data.Date.SCHEMA, new java.util.Date(-86_400_000L));
    add("time", Time.SCHEMA, new java.util.Date(86_399_999L));
    add("timestamp", Timestamp.SCHEMA, new java.util.Date(-1L));
    add("int8", Schema.INT8_SCHEMA, Byte.MIN_VALUE);
    add("int64", Schema.INT64_SCHEMA, Long.MIN_VALUE);
    add("float32", Schema.FLOAT32_SCHEMA, 0.1f);
    add("float64", Schema.FLOAT64_SCHEMA, Double.MAX_VALUE);
    add("bytes", Schema.BYTES_SCHEMA, new byte[] {0, -1, -128});
    add("array", SchemaBuilder.array(Schema.OPTIONAL_STRING_SCHEMA).build(), Arrays.asList("a", null));
    add("map by text", SchemaBuilder.map(Schema.STRING_SCHEMA, Schema.BOOLEAN_SCHEMA).build(), Map.of("a", true));
    add("map by long", SchemaBuilder.map(Schema.INT64_SCHEMA, Decimal.schema(2)).build(), Map.of(Long.MAX_VALUE, new BigDecimal("1.50")));
    add("map by date", SchemaBuilder.map(org.apache.kafka.connect.data.Date.SCHEMA, Schema.INT32_SCHEMA).build(),
        Map.of(new java.util.Date(0), 1));
    add("map by optional text", SchemaBuilder.map(Schema.OPTIONAL_STRING_SCHEMA, Schema.INT32_SCHEMA).build(), Map.of("a", 1));
    Schema order = SchemaBuilder.struct().name("Order")
        .field("note", Schema.OPTIONAL_STRING_SCHEMA)
        .field("price", Decimal.builder(2).defaultValue(new BigDecimal("1.50")).build())
        .field("count", SchemaBuilder.int64().defaultValue(Long.MAX_VALUE).build())
        .build();
    add("struct", order, new Struct(order).put("price", new BigDecimal("1.50")).put("count", Long.MAX_VALUE));
    add("no schema", null, Map.of("a", Arrays.asList(Long.MAX_VALUE, "b", null)));
  }

  static JsonConverter converter(String decimalFormat) {
    JsonConverter converter = new JsonConverter();
    converter.configure(Map.of("schemas.enable", "true", "decimal.format", decimalFormat), false);
    return converter;
  }

  static String write(String decimalFormat, SchemaAndValue data) {
    return new String(converter(decimalFormat).fromConnectData("topic", data.schema(), data.value()), StandardCharsets.UTF_8);
  }

  static SchemaAndValue read(String envelope) {
    return converter("BASE64").toConnectData("topic", envelope.getBytes(StandardCharsets.UTF_8));
  }

  static String compare(SchemaAndValue expected, SchemaAndValue read) {
    boolean isSame = Objects.equals(expected.schema(), read.schema()) && Objects.deepEquals(expected.value(), read.value());
    return isSame ? "same" : "expected " + write("BASE64", expected) + ", but read " + write("BASE64", read);
  }

  static byte[] serialize(String format, String text) {
    return switch (format) {
      case "int16" -> new ShortSerializer().serialize("topic", Short.valueOf(text));
      case "int32" -> new IntegerSerializer().serialize("topic", Integer.valueOf(text));
      case "int64" -> new LongSerializer().serialize("topic", Long.valueOf(text));
      case "float32" -> new FloatSerializer().serialize("topic", Float.valueOf(text));
      case "float64" -> new DoubleSerializer().serialize("topic", Double.valueOf(text));
      default -> throw new IllegalArgumentException(format);
    };
  }

  static String answer(String[] words) {
    return switch (words[0]) {
      case "write" -> write(words[1], SAMPLES.get(words[2]));
      case "compare" -> compare(SAMPLES.get(words[1]), read(words[2]));
      case "rewrite" -> write("NUMERIC", read(words[1]));
      case "serialize" -> HexFormat.of().formatHex(serialize(words[1], words[2]));
      default -> throw new IllegalArgumentException(words[0]);
    };
  }

  public static void main(String[] args) {
    Scanner lines = new Scanner(System.in, StandardCharsets.UTF_8);
    while (lines.hasNextLine()) {
      try {
        System.out.println(answer(lines.nextLine().split("\t")));
      } catch (RuntimeException error) {
        System.out.println(error.toString().replace('\n', ' '));
      }
    }
  }
}
