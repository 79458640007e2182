import io.debezium.embedded.Connect;
import io.debezium.engine.DebeziumEngine;
import java.io.FileInputStream;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;

/** Consumes a number of changes from Debezium's embedded engine and prints the seconds between the first and the last. */
public class Drain {
  private static long seen;
  private static long first;
  private static long last;

  public static void main(String[] args) throws Exception {
    Properties settings = new Properties();
    try (FileInputStream in = new FileInputStream(args[0])) {
      settings.load(in);
    }
    long wanted = Long.parseLong(args[1]);
    CountDownLatch done = new CountDownLatch(1);
    var engine = DebeziumEngine.create(Connect.class).using(settings).notifying((records, committer) -> {
      for (var record : records) {
        if (seen++ == 0) {
          first = System.nanoTime();
        }
        committer.markProcessed(record);
      }
      committer.markBatchFinished();
      if (seen >= wanted) {
        last = System.nanoTime();
        done.countDown();
      }
    }).build();
    Executors.newSingleThreadExecutor().execute(engine);
    done.await();
    engine.close();
    System.out.println((last - first) / 1e9);
    System.exit(0);
  }
}
