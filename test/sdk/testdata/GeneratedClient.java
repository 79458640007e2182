import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.openapitools.client.ApiException;
import org.openapitools.client.Configuration;
import org.openapitools.client.api.*;
import org.openapitools.client.model.*;

/** Uses a generated client. The arguments are the server's URL, and operations to call, as CLASS.METHOD. */
public final class GeneratedClient {
  public static void main(String[] args) throws Exception {
    Configuration.getDefaultApiClient().setBasePath(args[0]).setReadTimeout(60_000);
    append();
    readPages();
    sendCommands();
    query();
    Status status = call(new NodeApi(), "status", Map.of());
    Long free = status.getDiskFreeBytes();
    expect(true, status.getReady() && free > 0);
    for (String operation : List.of(args).subList(1, args.length)) {
      String[] names = operation.split("\\.");
      call(Class.forName("org.openapitools.client.api." + names[0]).getConstructor().newInstance(), names[1], Map.of());
    }
  }

  private static void append() throws Exception {
    call(new ListsApi(), "createTopic", Map.of("topic", "orders", "topicLayout", new TopicLayout().partitions(1L)));
    for (long n = 0; n < 5; n++) {
      var body = new StreamAppend()
          .expectation(n == 0 ? new Expectation("none") : new Expectation(n))
          .addEventsItem(new NewEvent().type("Placed").data(Map.of("item", "item-" + n)));
      Map<String, Object> request = Map.of("topic", "orders", "key", "o/1 ä", "streamAppend", body);
      Outcome outcome = call(new AppendApi(), "appendToStream", request);
      expect(n + 1, outcome.getStreams().get(0).getLastRevision());
      expect(Problem.CodeEnum.CONFLICT, problemOf(() -> call(new AppendApi(), "appendToStream", request)).getCode());
    }
  }

  private static void readPages() throws Exception {
    var request = new HashMap<String, Object>(Map.of("topic", "orders", "key", "o/1 ä", "limit", 2L));
    var sizes = new ArrayList<Integer>();
    Page page;
    do {
      page = call(new ReadApi(), "readStream", request);
      sizes.add(page.getEvents().size());
      request.put("from", "pos:" + page.getPosition());
    } while (page.getNext() != null);
    expect(List.of(2, 2, 1), sizes);
    expect(Map.of("item", "item-4"), page.getEvents().get(0).getEvent().getData());
    page = call(new ReadApi(), "readTopic", Map.of("topic", "orders", "envelope", "cloudevents"));
    expect("o/1 ä", page.getEvents().get(0).getCloudEvent().getSubject());
  }

  private static void sendCommands() throws Exception {
    expect(Map.of("text", "hello"), execute("Echo").getReply().getData());
    expect("no", problemOf(() -> execute("Reject")).getDetails().get("rejection_code"));
    expect("the application's handler failed", problemOf(() -> execute("Fail")).getTitle());
  }

  private static Executed execute(String command) throws Exception {
    var body = Map.of("text", "hello");
    return call(new EntitiesApi(), "execute", Map.of("kind", "note", "key", "n", "command", command, "body", body));
  }

  private static void query() throws Exception {
    String select = "select data ->> 'item' from events where ";
    for (SQLQuery query : List.of(
        new SQLQuery().sql(select + "topic = ? and revision = ?").params(List.of("orders", 2)),
        new SQLQuery().sql(select + "topic = :t and revision = :r").params(Map.of("t", "orders", "r", 2)))) {
      expect(List.of(List.of("item-1")), new SqlApi().query(query, null).getRows());
    }
  }

  /** Calls an operation with named arguments, so that a new optional parameter does not break this program. */
  @SuppressWarnings("unchecked")
  private static <T> T call(Object api, String name, Map<String, Object> arguments) throws Exception {
    Method method = List.of(api.getClass().getMethods()).stream()
        .filter(m -> m.getName().equals(name)).findFirst().orElseThrow(() -> new NoSuchMethodException(name));
    var unused = new HashMap<>(arguments);
    Object[] values = List.of(method.getParameters()).stream().map(p -> unused.remove(p.getName())).toArray();
    expect(Map.of(), unused);
    return (T) method.invoke(api, values);
  }

  private static Problem problemOf(Callable<Object> call) throws Exception {
    try {
      throw new AssertionError("the call returned " + call.call());
    } catch (ReflectiveOperationException e) {
      if (!(e.getCause() instanceof ApiException)) {
        throw e;
      }
      return Problem.fromJson(((ApiException) e.getCause()).getResponseBody());
    }
  }

  private static void expect(Object want, Object got) {
    if (!Objects.equals(want, got)) {
      throw new AssertionError("got " + got + ", want " + want);
    }
  }
}
