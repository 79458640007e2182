package io.github.gestadb.tests.values;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertInstanceOf;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonValue;
import io.github.gestadb.Append;
import io.github.gestadb.Data;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.NewEvent;
import io.github.gestadb.Read;
import io.github.gestadb.Startup;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.core.type.TypeReference;

/** Sends variants as replies and events, whose declared types the SDK does not know. */
@ExtendWith(GestaExtension.class)
class VariantsTest {
    sealed interface Entry {}

    record Credit(int n) implements Entry {}

    record Debit(int n) implements Entry {}

    record Note(@JsonValue String text) implements Entry {}

    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, property = "kind")
    @JsonSubTypes(@JsonSubTypes.Type(Cat.class))
    interface Pet {}

    record Cat(int n) implements Pet {}

    abstract static sealed class Status {}

    static final class Open extends Status {}

    record Page<T>(List<T> content) {}

    record Entries(Page<Entry> page) {}

    record Ask() {}

    @RegisterExtension
    final CapturedLog log = new CapturedLog();

    private final List<Entry> entries = List.of(new Credit(1), new Debit(1));
    private volatile Object reply = "";
    private final Entity<Ask, Ask, Ask> kind = Entity.builder("k" + UUID.randomUUID(), Ask.class, Ask.class, Ask.class)
            .initial(Ask::new)
            .decide(Ask.class, (state, command, context) -> Decision.reply(reply))
            .fold(Ask.class, (state, event) -> state)
            .build();

    @Test
    void aStartedClientKeepsTheVariants(GestaNode node) {
        try (var client = GestaClient.builder().addresses(node.address()).start(Startup.of("variants", kind))) {
            assertArrives(client, entries, new TypeReference<List<Entry>>() {});
            assertArrives(client, Set.copyOf(entries), new TypeReference<Set<Entry>>() {});
            assertArrives(client, Map.of(1, entries), new TypeReference<Map<Integer, List<Entry>>>() {});
            assertArrives(client, Optional.of(new Debit(1)), new TypeReference<Optional<Entry>>() {});
            assertArrives(client, Arrays.asList(new Credit(1), null), new TypeReference<List<Credit>>() {});
            assertArrives(client, List.of(new Cat(1)), new TypeReference<List<Pet>>() {});
            assertInstanceOf(Open.class, asReply(client, new Open()).as(Status.class));
            log.assertWarnings();

            assertArrives(client, List.of(new Note("a")), new TypeReference<List<Note>>() {});
            log.assertWarnings("Note: a value is encoded without the name");
        }
    }

    @Test
    void otherClientsKeepTheirEncodingAndWarn(GestaNode node) {
        try (var client = node.newClient()) {
            var worker = client.serve("plain-variants", kind);
            assertEquals("[{\"n\":1},{\"n\":1}]", asReply(client, entries).text());
            assertEquals("[{\"n\":1}]", asEvent(client, List.of(new Cat(1))).text());
            assertEquals(
                    "{\"a\":{\"n\":1}}", Data.of(Map.of("a", new Credit(1))).text());
            worker.close();
        }
        log.assertWarnings("Debit: a value", "Cat: a value", "Credit: a value");
    }

    @Test
    void theRemedyForAGenericClassWorks() {
        var page = new Page<>(entries);
        var error = assertThrows(GestaException.class, () -> Data.of(page));
        assertTrue(error.toString().contains("a record with a component of the type Page<...>"), error::toString);
        assertEquals(page, Data.of(new Entries(page)).as(Entries.class).page());
    }

    private <T> void assertArrives(GestaClient client, T value, TypeReference<T> type) {
        assertEquals(value, asReply(client, value).as(type));
        assertEquals(value, asEvent(client, value).as(type));
    }

    private Data asReply(GestaClient client, Object value) {
        reply = value;
        return client.execute(kind, "a", new Ask()).reply().orElseThrow();
    }

    private static Data asEvent(GestaClient client, Object value) {
        String topic = "t" + UUID.randomUUID();
        NewEvent event = NewEvent.of("Booked", value).withTags("tag");
        client.append(Append.to(topic, "a", new Ask()).and(topic, "b", event).withId(topic));
        List<Data> stored = new ArrayList<>();
        try (var events = client.read(Read.topic(topic))) {
            events.forEach(recorded -> stored.add(recorded.data()));
        }
        assertEquals("{}", stored.get(0).text());
        return stored.get(1);
    }
}
