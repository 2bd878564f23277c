import com.mongodb.kafka.connect.source.json.formatter.JsonWriterSettingsProvider;
import java.io.PrintStream;
import java.util.Base64;
import java.util.Scanner;
import org.bson.RawBsonDocument;

/** Reads a document in base64 from each line, and prints it with the formatter that the argument names. */
public class Formatters {
  public static void main(String[] args) throws Exception {
    Class<?> formatter = Class.forName("com.mongodb.kafka.connect.source.json.formatter." + args[0]);
    var settings = ((JsonWriterSettingsProvider) formatter.getConstructor().newInstance()).getJsonWriterSettings();
    var out = new PrintStream(System.out, true, "US-ASCII");
    for (var in = new Scanner(System.in); in.hasNextLine(); ) {
      String json = new RawBsonDocument(Base64.getDecoder().decode(in.nextLine())).toJson(settings);
      out.println(Base64.getEncoder().encodeToString(json.getBytes("UTF-8")));
    }
  }
}
