package bank;

import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.ByteString;
import io.github.gestadb.v1.Command;
import io.github.gestadb.v1.CommandType;
import io.github.gestadb.v1.EntityKind;
import io.github.gestadb.v1.EntityState;
import io.github.gestadb.v1.Event;
import io.github.gestadb.v1.EventType;
import io.github.gestadb.v1.Payload;
import io.github.gestadb.v1.StateType;
import java.io.IOException;
import java.util.List;
import java.util.Map;

/** Converts accounts, commands and events to and from JSON. Stored names are explicit, so classes can be renamed. */
final class Codec {
  static final String KIND = "account";
  private static final int STATE_VERSION = 1;
  private static final String JSON = "application/json";
  private static final ObjectMapper MAPPER = new ObjectMapper()
      .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES, DeserializationFeature.ACCEPT_FLOAT_AS_INT);

  private static final Map<String, Class<? extends Account.Command>> COMMANDS = Map.of(
      "Open", Account.Open.class,
      "Deposit", Account.Deposit.class,
      "Withdraw", Account.Withdraw.class,
      "Hold", Account.Hold.class,
      "Capture", Account.Capture.class,
      "Release", Account.Release.class,
      "Close", Account.Close.class,
      "DepositEach", Account.DepositEach.class,
      "Crash", Account.Crash.class);

  /** An event type and the versions that can be read. The last version is written. */
  private record Stored(String name, Class<? extends Account.Event> type, List<Integer> versions) {}

  private static final List<Stored> EVENTS = List.of(
      new Stored("Opened", Account.Opened.class, List.of(1, 2)),
      new Stored("Deposited", Account.Deposited.class, List.of(0)),
      new Stored("Withdrawn", Account.Withdrawn.class, List.of(0)),
      new Stored("Held", Account.Held.class, List.of(0)),
      new Stored("Captured", Account.Captured.class, List.of(0)),
      new Stored("Released", Account.Released.class, List.of(0)),
      new Stored("Closed", Account.Closed.class, List.of(0)),
      new Stored("Crashed", Account.Crashed.class, List.of(0)));

  private Codec() {}

  /** Describes the kind for the handler's Hello. */
  static EntityKind kind() {
    var kind = EntityKind.newBuilder().setName(KIND).setState(StateType.newBuilder().setName(KIND).setVersion(STATE_VERSION));
    COMMANDS.keySet().forEach(name -> kind.addCommands(CommandType.newBuilder().setName(name)));
    EVENTS.forEach(e -> kind.addEvents(EventType.newBuilder().setName(e.name).addAllVersions(e.versions)));
    return kind.build();
  }

  /** Decodes a command, or rejects it with the path of the malformed field. */
  static Account.Command readCommand(Command command) {
    var type = COMMANDS.get(command.getName());
    if (type == null) {
      throw new Account.Rejected("invalid", "unknown command " + command.getName(), Map.of("field", "command"));
    }
    try {
      return read(command.getPayload().getData(), type);
    } catch (IOException e) {
      var field = new StringBuilder("data");
      if (e instanceof JsonMappingException mapping) {
        for (var step : mapping.getPath()) {
          field.append(step.getFieldName() != null ? "." + step.getFieldName() : "[" + step.getIndex() + "]");
        }
      }
      throw new Account.Rejected("invalid", "malformed " + field + " in command " + command.getName(), Map.of("field", field.toString()));
    }
  }

  static Account.Event readEvent(Event event) throws IOException {
    for (var e : EVENTS) {
      if (e.name.equals(event.getType()) && e.versions.contains(event.getSchemaVersion())) {
        return read(event.getData(), e.type);
      }
    }
    throw new IOException("unknown event " + event.getType() + " version " + event.getSchemaVersion());
  }

  static Event writeEvent(Account.Event event) throws IOException {
    var stored = EVENTS.stream().filter(e -> e.type.isInstance(event)).findFirst().orElseThrow();
    return Event.newBuilder()
        .setType(stored.name)
        .setSchemaVersion(stored.versions.get(stored.versions.size() - 1))
        .setContentType(JSON)
        .setData(write(event))
        .build();
  }

  static Account readState(EntityState state) throws IOException {
    if (!state.getType().equals(KIND) || state.getVersion() != STATE_VERSION) {
      throw new IOException("unknown state " + state.getType() + " version " + state.getVersion());
    }
    return read(state.getData(), Account.class);
  }

  static EntityState writeState(Account state, long revision) throws IOException {
    return EntityState.newBuilder()
        .setType(KIND)
        .setVersion(STATE_VERSION)
        .setContentType(JSON)
        .setData(write(state))
        .setRevision(revision)
        .build();
  }

  static Payload writeReply(Account.Summary reply) throws IOException {
    return Payload.newBuilder().setContentType(JSON).setData(write(reply)).build();
  }

  private static <T> T read(ByteString data, Class<T> type) throws IOException {
    T value = MAPPER.readValue(data.isEmpty() ? "{}" : data.toStringUtf8(), type);
    if (value == null) {
      throw new IOException("the data is null");
    }
    return value;
  }

  private static ByteString write(Object value) throws IOException {
    return ByteString.copyFrom(MAPPER.writeValueAsBytes(value));
  }
}
