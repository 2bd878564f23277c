import java.lang.reflect.Proxy;
import java.util.*;
import org.apache.kafka.connect.file.*;
import org.apache.kafka.connect.json.JsonConverter;
import org.apache.kafka.connect.sink.SinkRecord;
import org.apache.kafka.connect.source.*;
import org.apache.kafka.connect.storage.OffsetStorageReader;

/** Runs Kafka's file source from the first file into its sink, which writes the second. Prints each record as JSON, then the offset. */
public class FileStream {
  public static void main(String[] files) throws Exception {
    var json = new JsonConverter();
    json.configure(Map.of(), false);
    var source = new FileStreamSourceTask();
    source.initialize(mock(SourceTaskContext.class, mock(OffsetStorageReader.class, null)));
    source.start(Map.of("file", files[0], "topic", "lines"));
    var sink = new FileStreamSinkTask();
    sink.start(Map.of("file", files[1]));
    SourceRecord last = null;
    for (var records = source.poll(); records != null; records = source.poll()) {
      for (var record : records) {
        System.out.writeBytes(json.fromConnectData("lines", record.valueSchema(), record.value()));
        System.out.println();
        sink.put(List.of(new SinkRecord("lines", 0, null, null, record.valueSchema(), record.value(), 0)));
        last = record;
      }
    }
    sink.stop();
    System.out.println(last.sourcePartition() + " " + last.sourceOffset());
  }

  static <T> T mock(Class<T> type, Object answer) {
    return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (self, method, arguments) -> answer));
  }
}
