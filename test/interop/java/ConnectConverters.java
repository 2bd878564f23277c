import com.fasterxml.jackson.core.io.NumberOutput;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.core.json.JsonWriteFeature;
import java.io.*;
import java.math.BigDecimal;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.*;
import org.apache.kafka.connect.data.*;
import org.apache.kafka.connect.storage.*;

/**
 * Runs Connect's converters. Each line of stdin is a request in JSON, and gets one line of stdout. A request has `converter` and `keys`, and
 * either `hex` to read, or `schema` and `value` to write. Schemas are spelled as in src/connect/api/record.ts. In a value, each scalar is
 * text, a map is a list of pairs, and a struct is a list.
 */
public class ConnectConverters {
  static final ObjectMapper JSON = new ObjectMapper();
  static final HexFormat HEX = HexFormat.of();
  static final Map<String, Object> CONVERTERS = new HashMap<>();
  /** Before Java 19, some floats are printed with more digits than they need. */
  static boolean sawLongFloat;

  static Schema schemaOf(JsonNode json) {
    String type = json.get("type").asText();
    SchemaBuilder builder = switch (type) {
      case "array" -> SchemaBuilder.array(schemaOf(json.get("items")));
      case "map" -> SchemaBuilder.map(schemaOf(json.get("keys")), schemaOf(json.get("values")));
      case "float" -> SchemaBuilder.float32();
      case "double" -> SchemaBuilder.float64();
      default -> SchemaBuilder.type(Schema.Type.valueOf(type.toUpperCase(Locale.ROOT)));
    };
    for (JsonNode field : json.path("fields")) builder.field(field.get("name").asText(), schemaOf(field.get("schema")));
    if (json.path("optional").asBoolean()) builder.optional();
    if (json.has("name")) builder.name(json.get("name").asText());
    if (json.has("version")) builder.version(json.get("version").asInt());
    if (json.has("doc")) builder.doc(json.get("doc").asText());
    json.path("parameters").fields().forEachRemaining(each -> builder.parameter(each.getKey(), each.getValue().asText()));
    if (json.has("default")) builder.defaultValue(valueOf(builder, json.get("default")));
    return builder.build();
  }

  static Object valueOf(Schema schema, JsonNode json) {
    if (json.isNull()) return null;
    String text = json.asText();
    if (Decimal.LOGICAL_NAME.equals(schema.name())) return new BigDecimal(text);
    if (msPerUnit(schema) > 0) return new java.util.Date(Long.parseLong(text) * msPerUnit(schema));
    switch (schema.type()) {
      case BOOLEAN: return Boolean.valueOf(text);
      case INT8: return Byte.valueOf(text);
      case INT16: return Short.valueOf(text);
      case INT32: return Integer.valueOf(text);
      case INT64: return Long.valueOf(text);
      case FLOAT32:
        float single = (float) Double.parseDouble(text);
        sawLongFloat |= !Float.toString(single).equals(NumberOutput.toString(single, true));
        return single;
      case FLOAT64:
        double number = Double.parseDouble(text);
        sawLongFloat |= !Double.toString(number).equals(NumberOutput.toString(number, true));
        return number;
      case BYTES: return HEX.parseHex(text);
      case ARRAY:
        List<Object> items = new ArrayList<>();
        for (JsonNode item : json) items.add(valueOf(schema.valueSchema(), item));
        return items;
      case MAP:
        Map<Object, Object> map = new LinkedHashMap<>();
        for (JsonNode pair : json) map.put(valueOf(schema.keySchema(), pair.get(0)), valueOf(schema.valueSchema(), pair.get(1)));
        return map;
      case STRUCT:
        Struct struct = new Struct(schema);
        for (Field field : schema.fields()) {
          Object member = valueOf(field.schema(), json.get(field.index()));
          if (member != null) struct.put(field, member);
        }
        return struct;
      default: return text;
    }
  }

  static long msPerUnit(Schema schema) {
    if (org.apache.kafka.connect.data.Date.LOGICAL_NAME.equals(schema.name())) return 86_400_000;
    return Time.LOGICAL_NAME.equals(schema.name()) || Timestamp.LOGICAL_NAME.equals(schema.name()) ? 1 : 0;
  }

  static Object spelled(Schema schema) {
    if (schema == null) return null;
    Map<String, Object> json = new LinkedHashMap<>();
    json.put("type", schema.type().getName().replace("float32", "float").replace("float64", "double"));
    json.put("optional", schema.isOptional() ? true : null);
    json.put("name", schema.name());
    json.put("version", schema.version());
    json.put("doc", schema.doc());
    json.put("parameters", schema.parameters());
    json.put("default", spelled(schema, schema.defaultValue()));
    if (schema.type() == Schema.Type.ARRAY) json.put("items", spelled(schema.valueSchema()));
    if (schema.type() == Schema.Type.MAP) json.put("keys", spelled(schema.keySchema()));
    if (schema.type() == Schema.Type.MAP) json.put("values", spelled(schema.valueSchema()));
    if (schema.type() == Schema.Type.STRUCT)
      json.put("fields", schema.fields().stream().map(field -> Map.of("name", field.name(), "schema", spelled(field.schema()))).toList());
    json.values().removeIf(Objects::isNull);
    return json;
  }

  static Object spelled(Schema schema, Object value) {
    if (value instanceof BigDecimal decimal) return decimal.toPlainString();
    if (value instanceof java.util.Date date) return String.valueOf(date.getTime() / msPerUnit(schema));
    if (value instanceof Float single) return String.valueOf(single.doubleValue());
    if (value instanceof byte[] bytes) return HEX.formatHex(bytes);
    if (value instanceof ByteBuffer bytes) return HEX.formatHex(org.apache.kafka.common.utils.Utils.toArray(bytes));
    if (value instanceof List<?> items) return items.stream().map(item -> spelled(schema.valueSchema(), item)).toList();
    if (value instanceof Struct struct)
      return schema.fields().stream().map(field -> spelled(field.schema(), struct.getWithoutDefault(field.name()))).toList();
    if (value instanceof Map<?, ?> map)
      return map.entrySet().stream()
          .map(each -> Arrays.asList(spelled(schema.keySchema(), each.getKey()), spelled(schema.valueSchema(), each.getValue())))
          .toList();
    return value == null ? null : value.toString();
  }

  @SuppressWarnings("unchecked")
  static Object converterFor(JsonNode request) throws Exception {
    String identity = request.get("converter") + " " + request.get("keys");
    if (!CONVERTERS.containsKey(identity)) {
      Object converter = Class.forName(request.get("converter").asText()).getConstructor().newInstance();
      if (converter instanceof Converter each) each.configure(JSON.convertValue(request.get("keys"), Map.class), false);
      CONVERTERS.put(identity, converter);
    }
    return CONVERTERS.get(identity);
  }

  static void answer(JsonNode request, Map<String, Object> answer) throws Exception {
    Object converter = converterFor(request);
    if (request.has("hex")) {
      byte[] bytes = request.get("hex").isNull() ? null : HEX.parseHex(request.get("hex").asText());
      SchemaAndValue data = converter instanceof Converter each
          ? each.toConnectData("t", bytes)
          : ((HeaderConverter) converter).toConnectHeader("t", "h", bytes);
      answer.put("schema", spelled(data.schema()));
      answer.put("value", spelled(data.schema(), data.value()));
      return;
    }
    sawLongFloat = false;
    Schema schema = schemaOf(request.get("schema"));
    Object value = valueOf(schema, request.get("value"));
    if (request.path("dropsSchema").asBoolean()) schema = null;
    byte[] bytes = converter instanceof Converter each
        ? each.fromConnectData("t", schema, value)
        : ((HeaderConverter) converter).fromConnectHeader("t", "h", schema, value);
    answer.put("hex", bytes == null ? null : HEX.formatHex(bytes));
    answer.put("sawLongFloat", sawLongFloat);
  }

  public static void main(String[] args) throws Exception {
    TimeZone.setDefault(TimeZone.getTimeZone("UTC"));
    BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line; (line = in.readLine()) != null; ) {
      Map<String, Object> answer = new HashMap<>();
      try {
        answer(JSON.readTree(line), answer);
      } catch (RuntimeException error) {
        answer.put("error", error + " " + error.getCause());
      }
      System.out.println(JSON.writer().with(JsonWriteFeature.ESCAPE_NON_ASCII).writeValueAsString(answer));
    }
  }
}
