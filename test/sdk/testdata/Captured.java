import io.github.gestadb.GestaClient;
import io.github.gestadb.Query;
import java.time.LocalDate;
import java.time.ZoneOffset;
import java.util.List;

/** Filters a captured view by each of Java's forms of a date. The condition on the length warns, which must not throw. */
public class Captured {
    public record Parcel(long id, String mode, LocalDate sent) {}

    public static void main(String[] args) {
        var sql = "select id, mode, sent from parcels where mode = ? and sent = ? and hash = ? and length(mode) > 0";
        var day = LocalDate.of(2026, 1, 10);
        try (var gesta = GestaClient.create()) {
            for (Object sent : List.of(day, day.atStartOfDay(), day.atStartOfDay(ZoneOffset.UTC).toInstant())) {
                var result = gesta.query(Query.sql(sql, "air", sent, new byte[] {'h', 'i'}).as(Parcel.class));
                if (!result.rows().equals(List.of(new Parcel(1, "air   ", day))) || result.warnings().isEmpty()) {
                    throw new AssertionError(sent + ": got " + result + ", want the first parcel and a warning");
                }
            }
        }
    }
}
