import io.github.gestadb.Decision;
import io.github.gestadb.Delivery;
import io.github.gestadb.Entity;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.Startup;
import io.github.gestadb.Verdict;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CountDownLatch;

/** The consumer of test/sdk/consume_test.go, which describes its behavior. */
public class Consumer {
    public record Note(String text) {}

    public static void main(String[] args) throws Exception {
        String name = System.getenv("NAME");
        var notes = Entity.builder(name, Note.class, Note.class, Note.class)
                .initial(() -> new Note(""))
                .decide((state, command, context) -> Decision.accept(command))
                .fold((state, event) -> event)
                .build();
        var startup = Startup.of(name, notes).withResources(System.getenv("RESOURCES"));
        var closing = new CountDownLatch(1);
        try (var gesta = GestaClient.builder().timeout(Duration.ofMinutes(2)).start(startup)) {
            Delivery.Handler handle = event -> {
                System.out.println("key " + event.idempotencyKey());
                if (event.type().equals("Last")) {
                    closing.await();
                    Thread.sleep(500);
                    gesta.execute(notes, "last", new Note("done"));
                }
                return Verdict.ack();
            };
            for (String other : List.of("missing", "hook")) {
                try {
                    gesta.consume(other, 1, handle);
                } catch (GestaException e) {
                    System.out.println(other + " " + e.code());
                }
            }
            gesta.consume(name, 4, handle);
            System.out.println("consuming");
            System.in.readAllBytes();
            closing.countDown();
        }
    }
}
