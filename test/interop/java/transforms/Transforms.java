import com.fasterxml.jackson.core.json.JsonWriteFeature;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.json.JsonMapper;
import java.io.*;
import java.math.BigDecimal;
import java.nio.charset.StandardCharsets;
import java.text.SimpleDateFormat;
import java.util.*;
import java.util.Date;
import java.util.regex.Pattern;
import org.apache.kafka.common.Configurable;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.connect.connector.ConnectRecord;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.header.ConnectHeaders;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.source.SourceRecord;
import org.apache.kafka.connect.transforms.Transformation;
import org.apache.kafka.connect.transforms.predicates.Predicate;

/** Answers each line of JSON with one line: what the real transform, pattern, date format or number gives. encoding.ts has the form. */
@SuppressWarnings({"unchecked", "rawtypes"})
public class Transforms {
  static final JsonMapper JSON = JsonMapper.builder().enable(JsonWriteFeature.ESCAPE_NON_ASCII).build();

  public static void main(String[] args) throws Exception {
    Locale.setDefault(Locale.US);
    TimeZone.setDefault(TimeZone.getTimeZone("UTC"));
    var in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    var out = new PrintStream(new BufferedOutputStream(System.out));
    for (String line; (line = in.readLine()) != null; ) {
      Object answer;
      try {
        answer = answer(JSON.readTree(line));
      } catch (RuntimeException | java.text.ParseException e) {
        answer = object("failed", e.toString());
      }
      out.println(JSON.writeValueAsString(answer));
    }
    out.flush();
  }

  static Object answer(JsonNode ask) throws Exception {
    String text = ask.path("text").asText();
    switch (ask.get("ask").asText()) {
      case "version": return object("result", Runtime.version().feature());
      case "double": return object("result", Double.toString(Double.parseDouble(text)));
      case "float": return object("result", Float.toString(Float.parseFloat(text)));
      case "format": return object("result", dateFormat(ask).format(new Date(ask.get("ms").asLong())));
      case "parse": return object("result", dateFormat(ask).parse(text).getTime());
      case "match": {
        var matcher = Pattern.compile(ask.get("pattern").asText()).matcher(text);
        return object("result", matcher.matches() ? matcher.replaceFirst(ask.get("replacement").asText()) : null);
      }
      case "keys": {
        Object plugin = plugin(ask);
        return object("result", (plugin instanceof Predicate each ? each.config() : ((Transformation) plugin).config()).names());
      }
      default: return transform(ask);
    }
  }

  static SimpleDateFormat dateFormat(JsonNode ask) {
    var format = new SimpleDateFormat(ask.get("pattern").asText());
    format.set2DigitYearStart(new Date(ask.path("centuryStartMs").asLong()));
    return format;
  }

  static Object plugin(JsonNode ask) throws Exception {
    return Class.forName(ask.get("className").asText()).getConstructor().newInstance();
  }

  static Object transform(JsonNode ask) throws Exception {
    Object plugin = plugin(ask);
    try {
      ((Configurable) plugin).configure(JSON.convertValue(ask.get("config"), Map.class));
    } catch (RuntimeException e) {
      return object("refused", e.toString());
    }
    ConnectRecord record;
    try {
      record = record(ask.get("record"));
    } catch (RuntimeException e) {
      throw new Error("The test made a wrong record: " + ask, e);
    }
    if (plugin instanceof Predicate predicate) return object("result", predicate.test(record));
    return object("result", encode(((Transformation) plugin).apply(record)));
  }

  static ConnectRecord record(JsonNode json) {
    var headers = new ConnectHeaders();
    for (var header : json.get("headers")) headers.add(header.get("key").asText(), data(header));
    SchemaAndValue key = data(json.get("key")), value = data(json.get("value"));
    String topic = json.get("topic").asText();
    Integer partition = json.has("partition") ? json.get("partition").asInt() : null;
    Long time = json.has("timestamp") ? json.get("timestamp").asLong() : null;
    if (!json.has("offset")) return new SourceRecord(null, null, topic, partition, key.schema(), key.value(), value.schema(), value.value(), time, headers);
    long offset = json.get("offset").asLong();
    return new SinkRecord(topic, partition, key.schema(), key.value(), value.schema(), value.value(), offset, time, TimestampType.CREATE_TIME, headers);
  }

  static SchemaAndValue data(JsonNode json) {
    Schema schema = json.has("schema") ? schema(json.get("schema")) : null;
    return new SchemaAndValue(schema, value(schema, json.get("value")));
  }

  static Schema schema(JsonNode json) {
    String type = json.get("type").asText();
    SchemaBuilder builder = switch (type) {
      case "array" -> SchemaBuilder.array(schema(json.get("items")));
      case "map" -> SchemaBuilder.map(schema(json.get("keys")), schema(json.get("values")));
      case "float" -> SchemaBuilder.float32();
      case "double" -> SchemaBuilder.float64();
      default -> SchemaBuilder.type(Schema.Type.valueOf(type.toUpperCase()));
    };
    for (var field : json.path("fields")) builder.field(field.get("name").asText(), schema(field.get("schema")));
    if (json.path("optional").asBoolean()) builder.optional();
    if (json.has("name")) builder.name(json.get("name").asText());
    if (json.has("version")) builder.version(json.get("version").asInt());
    if (json.has("doc")) builder.doc(json.get("doc").asText());
    if (json.has("parameters")) builder.parameters(JSON.convertValue(json.get("parameters"), Map.class));
    if (!json.has("default")) return builder.build();
    // The default of a struct has the builder as its schema, so only the builder accepts it.
    builder.defaultValue(value(builder, json.get("default")));
    return type.equals("struct") ? builder : builder.build();
  }

  static Object value(Schema schema, JsonNode json) {
    if (json.isNull()) return null;
    if (!json.isArray()) return json.isBoolean() ? json.asBoolean() : json.asText();
    JsonNode content = json.get(1);
    String text = content.asText();
    switch (json.get(0).asText()) {
      case "int8": return Byte.valueOf(text);
      case "int16": return Short.valueOf(text);
      case "int32": return Integer.valueOf(text);
      case "int64": return Long.valueOf(text);
      case "float": return Float.valueOf(text);
      case "double": return Double.valueOf(text);
      case "decimal": return new BigDecimal(text);
      case "time": return new Date(Long.parseLong(text));
      case "bytes": return Base64.getDecoder().decode(text);
      case "list": {
        var list = new ArrayList<>();
        for (var item : content) list.add(value(schema == null ? null : schema.valueSchema(), item));
        return list;
      }
      case "map": {
        var map = new LinkedHashMap<>();
        for (var entry : content) map.put(entry.get(0).asText(), value(schema == null ? null : schema.valueSchema(), entry.get(1)));
        return map;
      }
      default: {
        var struct = new Struct(schema);
        for (var entry : content) {
          Field field = schema.field(entry.get(0).asText());
          if (!entry.get(1).isNull()) struct.put(field, value(field.schema(), entry.get(1)));
        }
        return struct;
      }
    }
  }

  static Object encode(ConnectRecord<?> record) {
    if (record == null) return null;
    var headers = new ArrayList<>();
    for (var header : record.headers()) headers.add(object("key", header.key(), "schema", encode(header.schema()), "value", encodeValue(header.value())));
    return object(
        "topic", record.topic(), "partition", record.kafkaPartition(), "timestamp", record.timestamp(), "headers", headers,
        "offset", record instanceof SinkRecord sink ? sink.kafkaOffset() : null,
        "key", object("schema", encode(record.keySchema()), "value", encodeValue(record.key())),
        "value", object("schema", encode(record.valueSchema()), "value", encodeValue(record.value())));
  }

  static Object encode(Schema schema) {
    if (schema == null) return null;
    String type = schema.type().getName().replace("float32", "float").replace("float64", "double");
    var json = object("type", type, "optional", schema.isOptional(), "name", schema.name(), "version", schema.version(), "doc", schema.doc(),
        "parameters", schema.parameters(), "default", encodeValue(schema.defaultValue()));
    if (type.equals("struct")) json.put("fields", schema.fields().stream().map(each -> object("name", each.name(), "schema", encode(each.schema()))).toList());
    if (type.equals("array")) json.put("items", encode(schema.valueSchema()));
    if (type.equals("map")) json.putAll(object("keys", encode(schema.keySchema()), "values", encode(schema.valueSchema())));
    return json;
  }

  static Object encodeValue(Object value) {
    if (value == null || value instanceof Boolean || value instanceof String) return value;
    if (value instanceof BigDecimal decimal) return List.of("decimal", decimal.toPlainString());
    if (value instanceof Date date) return List.of("time", "" + date.getTime());
    if (value instanceof byte[] bytes) return List.of("bytes", Base64.getEncoder().encodeToString(bytes));
    if (value instanceof List<?> list) return List.of("list", list.stream().map(Transforms::encodeValue).toList());
    if (value instanceof Map<?, ?> map) return List.of("map", map.entrySet().stream().map(each -> Arrays.asList(each.getKey(), encodeValue(each.getValue()))).toList());
    if (value instanceof Struct struct)
      return List.of("struct", struct.schema().fields().stream().map(each -> Arrays.asList(each.name(), encodeValue(struct.getWithoutDefault(each.name())))).toList());
    return List.of(ConnectSchema.schemaType(value.getClass()).getName().replace("float32", "float").replace("float64", "double"), value.toString());
  }

  /** Leaves out the nulls. */
  static Map<String, Object> object(Object... pairs) {
    var object = new LinkedHashMap<String, Object>();
    for (int at = 0; at < pairs.length; at += 2) if (pairs[at + 1] != null) object.put((String) pairs[at], pairs[at + 1]);
    return object;
  }
}
