package conformance;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import io.github.gestadb.Append;
import io.github.gestadb.AppendResult;
import io.github.gestadb.Deletion;
import io.github.gestadb.Delivery;
import io.github.gestadb.EntityCommand;
import io.github.gestadb.EventReader;
import io.github.gestadb.Expected;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.NewEvent;
import io.github.gestadb.Outcome;
import io.github.gestadb.Point;
import io.github.gestadb.Read;
import io.github.gestadb.RecordedEvent;
import io.github.gestadb.Tls;
import io.github.gestadb.Verdict;
import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** The driver for {@code gesta conform --client}. The Go package client/conformance defines the protocol. */
public final class Driver {
    private static final JsonMapper JSON = JsonMapper.shared();
    private static final PrintStream OUT = new PrintStream(System.out, true, UTF_8);
    private static final Map<String, Driver> CLIENTS = new ConcurrentHashMap<>();

    private final GestaClient gesta;
    private final CompletableFuture<Boolean> gate = new CompletableFuture<>();
    private final Map<Long, CompletableFuture<Boolean>> cancellations = new ConcurrentHashMap<>();

    private Driver(JsonNode call) {
        var builder = GestaClient.builder().addresses(strings(call, "addrs"));
        call.optional("timeout_ms").ifPresent(millis -> builder.timeout(Duration.ofMillis(millis.asLong())));
        optional(call, "token").ifPresent(builder::token);
        optional(call, "token_file").map(Path::of).ifPresent(builder::tokenFile);
        if (call.has("tls_ca")) {
            Tls tls = Tls.trusting(Path.of(text(call, "tls_ca")));
            builder.tls(
                    call.has("tls_cert")
                            ? tls.withIdentity(Path.of(text(call, "tls_cert")), Path.of(text(call, "tls_key")))
                            : tls);
        }
        gesta = builder.build();
    }

    public static void main(String[] args) {
        ExecutorService threads = Executors.newCachedThreadPool();
        new BufferedReader(new InputStreamReader(System.in, UTF_8))
                .lines()
                .forEach(line -> threads.execute(() -> run(JSON.readTree(line))));
        CLIENTS.values().forEach(Driver::close);
        threads.shutdown(); // The process exits only if closing a client has ended all of its threads and calls.
    }

    private static void run(JsonNode call) {
        try {
            emit(
                    call,
                    "result",
                    CLIENTS.computeIfAbsent(text(call, "client"), name -> new Driver(call))
                            .result(call));
        } catch (RuntimeException e) {
            Throwable cause = e instanceof CompletionException ? e.getCause() : e;
            if (cause instanceof GestaException error) {
                String code = error.code().toString();
                emit(
                        call,
                        "error",
                        Map.of(
                                "code",
                                code,
                                "message",
                                error.getMessage(),
                                "details",
                                error.details(),
                                "ids",
                                error.ids()));
            } else {
                emit(call, "error", Map.of("code", "driver", "message", e.toString()));
            }
        }
    }

    private Object result(JsonNode call) {
        String key = text(call, "key");
        return switch (text(call, "op")) {
            case "connect" -> Map.of("features", List.of("routing", "transport", "isolation", "failover", "cancel"));
            case "append" -> append(call, List.of(call));
            case "commit" -> append(call, call.path("streams").values());
            case "head" -> gesta.head(text(call, "topic"), key);
            case "cursor" -> gesta.cursor(text(call, "name"));
            case "set_cursor" ->
                call.has("expect")
                        ? gesta.compareAndSetCursor(text(call, "name"), text(call, "expect"), text(call, "position"))
                        : gesta.setCursor(text(call, "name"), text(call, "position"));
            case "execute" -> execute(call);
            case "state" -> gesta.state(Account.ENTITY, key);
            case "delete_entity" -> {
                Deletion deletion = Deletion.of("account", key);
                yield written(gesta.delete(
                        optional(call, "command_id").map(deletion::withId).orElse(deletion)));
            }
            default -> {
                perform(call);
                yield Map.of();
            }
        };
    }

    private void perform(JsonNode call) {
        switch (text(call, "op")) {
            case "close" -> close();
            case "release" -> gate.complete(true);
            case "cancel" ->
                requireNonNull(cancellations.get(call.path("call").asLong())).complete(true);
            case "read" -> read(call);
            case "transact" ->
                gesta.transact(
                        call.path("commands").valueStream().map(Driver::command).toArray(EntityCommand<?>[]::new));
            case "serve" ->
                gesta.serve(text(call, "service"), Account.ENTITY).termination().join();
            case "subscribe" ->
                gesta.subscribe(text(call, "name"), call.path("concurrency").asInt(1), event -> deliver(call, event))
                        .termination()
                        .join();
            default -> throw new IllegalArgumentException("unknown operation " + text(call, "op"));
        }
    }

    private void close() {
        gate.complete(true);
        gesta.close();
    }

    private Object append(JsonNode call, Collection<JsonNode> streams) {
        Append append = null;
        for (JsonNode stream : streams) {
            List<NewEvent> events =
                    stream.path("events").valueStream().map(Driver::event).toList();
            String topic = text(stream, "topic");
            String key = text(stream, "key");
            Expected expected = switch (text(stream, "expect")) {
                case "", "any" -> Expected.ANY;
                case "none" -> Expected.NONE;
                case "exists" -> Expected.EXISTS;
                default -> Expected.revision(stream.path("expect").asLong());
            };
            append = (append == null ? Append.to(topic, key, events) : append.and(topic, key, events))
                    .expecting(expected);
        }
        requireNonNull(append);
        return written(gesta.append(call.has("command_id") ? append.withId(text(call, "command_id")) : append));
    }

    private static NewEvent event(JsonNode fields) {
        NewEvent event = NewEvent.of(text(fields, "type"), fields.path("data"));
        return optional(fields, "id").map(event::withId).orElse(event);
    }

    private static Object written(AppendResult result) {
        return JSON.<ObjectNode>valueToTree(result).put("revision", result.revision());
    }

    private Object execute(JsonNode call) {
        var canceled = new CompletableFuture<Boolean>();
        cancellations.put(call.path("id").asLong(), canceled);
        var future = gesta.async().execute(command(call));
        var _ = canceled.thenAccept(future::cancel);
        Outcome<?> outcome = future.join();
        var reply = outcome.reply().map(data -> data.as(JsonNode.class));
        return Map.of("revision", outcome.revision(), "reply", reply, "repeated", outcome.repeated());
    }

    private static EntityCommand<?> command(JsonNode call) {
        String name = text(call, "command");
        EntityCommand<?> command =
                EntityCommand.of(optional(call, "kind").orElse("account"), text(call, "key"), name, call.path("data"));
        if (call.path("return_state").asBoolean(false)) {
            Class<?> type = Stream.of(Account.Command.class.getPermittedSubclasses())
                    .filter(candidate -> candidate.getSimpleName().equals(name))
                    .findFirst()
                    .orElseThrow();
            var typed = (Account.Command) command.data().as(type);
            command = Account.ENTITY.command(command.key(), typed).returningState();
        }
        if (call.has("expect")) {
            command = command.expectingRevision(call.path("expect").asLong());
        }
        return call.has("command_id") ? command.withId(text(call, "command_id")) : command;
    }

    private void read(JsonNode call) {
        String topic = text(call, "topic");
        Read read = call.has("key") ? Read.stream(topic, text(call, "key")) : Read.topic(topic);
        read = call.has("from") ? read.from(new Point(text(call, "from"))) : read;
        read = call.has("limit") ? read.limit(call.path("limit").asLong()) : read;
        read = call.has("types") ? read.types(strings(call, "types")) : read;
        read = call.path("follow").asBoolean(false) ? read.follow() : read;
        read = call.path("backwards").asBoolean(false) ? read.backwards() : read;
        try (EventReader reader = gesta.read(read)) {
            Stream<Object> items = call.path("batches").asBoolean(false)
                    ? reader.batches().map(Driver::batch)
                    : reader.stream().map(Driver::item);
            var iterator = items.limit(call.path("take").asLong(Long.MAX_VALUE)).iterator();
            for (int count = 1; iterator.hasNext(); count++) {
                emit(call, "item", iterator.next());
                if (count == call.path("stall").asInt(0)) {
                    gate.join();
                }
            }
        }
    }

    private Verdict deliver(JsonNode call, Delivery event) {
        emit(call, "item", item(event));
        if (event.type().equals("Block")) {
            gate.join();
        }
        return switch (event.type()) {
            case "Fail" -> throw new IllegalStateException("failed in driver");
            case "Park" -> Verdict.park("parked by driver");
            case "Later" -> Verdict.retryAfter(Duration.ofMillis(1500), "later");
            default -> Verdict.ack();
        };
    }

    private static Object batch(EventReader.Batch batch) {
        return Map.of("events", batch.events().stream().map(Driver::item).toList(), "position", batch.position());
    }

    private static Object item(RecordedEvent event) {
        record Item(String topic, String key, long revision, String id, String type, JsonNode data) {}
        return new Item(
                event.topic(), event.key(), event.revision(), event.id(), event.type(), event.as(JsonNode.class));
    }

    private static void emit(JsonNode call, String name, Object value) {
        OUT.println(JSON.writeValueAsString(Map.of("id", call.path("id"), name, value)));
    }

    private static Optional<String> optional(JsonNode fields, String name) {
        return fields.optional(name).map(JsonNode::asString);
    }

    private static String text(JsonNode fields, String name) {
        return optional(fields, name).orElse("");
    }

    private static String[] strings(JsonNode fields, String name) {
        return JSON.treeToValue(fields.path(name), String[].class);
    }
}
