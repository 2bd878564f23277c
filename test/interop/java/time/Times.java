import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.DateTimeException;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.ZoneId;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.time.format.DateTimeFormatterBuilder;
import java.time.temporal.ChronoField;
import java.time.temporal.IsoFields;
import java.time.temporal.TemporalAccessor;
import java.time.temporal.TemporalField;
import java.time.temporal.TemporalQueries;
import java.time.temporal.UnsupportedTemporalTypeException;
import java.time.temporal.WeekFields;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Answers one question a line with java.time. The parts of a question are separated by tabs. */
public class Times {
  public static void main(String[] args) {
    StringBuilder out = new StringBuilder();
    new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).lines().forEach(line -> {
      try {
        out.append(answer(line.split("\t", -1)));
      } catch (DateTimeException | IllegalArgumentException | ArithmeticException error) {
        out.append("error");
      } catch (IndexOutOfBoundsException | ClassCastException error) {
        // Java's own defects, such as a year of more than ten letters.
        out.append("crash");
      }
      out.append('\n');
    });
    System.out.print(out);
  }

  static String answer(String[] parts) {
    if (parts[0].equals("local")) return String.valueOf(instantOf(Long.parseLong(parts[2]), ZoneId.of(parts[1])));
    DateTimeFormatter formatter = new DateTimeFormatterBuilder().parseCaseInsensitive().appendPattern(parts[1]).toFormatter(Locale.US);
    return switch (parts[0]) {
      case "date" -> formatter.format(LocalDate.ofEpochDay(Long.parseLong(parts[2])));
      case "time" -> formatter.format(LocalTime.ofNanoOfDay(Long.parseLong(parts[2]) * 1_000_000));
      case "instant" -> formatter.format(Instant.ofEpochMilli(Long.parseLong(parts[2])).atZone(ZoneId.of(parts[3])));
      default -> parsed(formatter.parse(parts[2]));
    };
  }

  static long instantOf(long localMs, ZoneId zone) {
    return LocalDateTime.ofInstant(Instant.ofEpochMilli(localMs), ZoneOffset.UTC).atZone(zone).toInstant().toEpochMilli();
  }

  /** The day, the time, and the zone's offset on 1 July 2024. Java checks the fields that it did not resolve only when they are used. */
  static String parsed(TemporalAccessor parsed) {
    List<TemporalField> fields = new ArrayList<>(List.of(ChronoField.values()));
    WeekFields weeks = WeekFields.of(Locale.US);
    fields.addAll(List.of(IsoFields.QUARTER_OF_YEAR, weeks.weekBasedYear(), weeks.weekOfWeekBasedYear(), weeks.weekOfMonth()));
    for (TemporalField field : fields) {
      try {
        field.range().checkValidValue(parsed.getLong(field), field);
      } catch (UnsupportedTemporalTypeException absent) {
        // isSupported is true for some fields that cannot be computed.
      }
    }
    LocalDate date = parsed.query(TemporalQueries.localDate());
    LocalTime time = parsed.query(TemporalQueries.localTime());
    ZoneId offset = parsed.query(TemporalQueries.offset());
    ZoneId zone = offset != null ? offset : parsed.query(TemporalQueries.zoneId());
    return (date == null ? "-" : date.toEpochDay()) + " " + (time == null ? "-" : time.toNanoOfDay()) + " "
        + (zone == null ? "-" : zone.getRules().getOffset(Instant.parse("2024-07-01T00:00:00Z")).getTotalSeconds());
  }
}
