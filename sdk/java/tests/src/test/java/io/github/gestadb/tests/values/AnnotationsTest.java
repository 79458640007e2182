package io.github.gestadb.tests.values;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JacksonAnnotationsInside;
import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.JsonTypeName;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.fasterxml.jackson.annotation.JsonValue;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.annotation.JsonDeserialize;
import com.fasterxml.jackson.databind.annotation.JsonNaming;
import com.fasterxml.jackson.databind.annotation.JsonSerialize;
import com.fasterxml.jackson.databind.ser.std.NullSerializer;
import com.fasterxml.jackson.databind.util.StdConverter;
import com.google.gson.annotations.SerializedName;
import io.github.gestadb.Action;
import io.github.gestadb.Data;
import io.github.gestadb.Decision;
import io.github.gestadb.EntityCommand;
import io.github.gestadb.GestaException;
import io.github.gestadb.JacksonModules;
import io.github.gestadb.internal.data.Codec;
import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.internal.entity.Session;
import io.github.gestadb.v1.Command;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import tools.jackson.core.JsonGenerator;
import tools.jackson.core.JsonParser;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.SerializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.ValueSerializer;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.ser.std.ToStringSerializer;

/** The imported annotations are those of Jackson 2. */
class AnnotationsTest {
    @RegisterExtension
    final CapturedLog log = new CapturedLog();

    static final class Scramble extends StdConverter<String, String> {
        @Override
        public String convert(String text) {
            return new StringBuilder(text).reverse().toString();
        }
    }

    static final class Scramble3 extends tools.jackson.databind.util.StdConverter<String, String> {
        @Override
        public String convert(String text) {
            return new Scramble().convert(text);
        }
    }

    @Retention(RetentionPolicy.RUNTIME)
    @JacksonAnnotationsInside
    @JsonSerialize(converter = Scramble.class)
    @interface Scrambled {}

    interface HasSecret {
        @Scrambled
        String value();
    }

    @JsonSerialize(using = NullSerializer.class)
    interface Hidden {}

    @JsonSerialize(keyUsing = NullSerializer.class)
    enum Key {
        SECRET
    }

    static final class OnField {
        @Scrambled
        private String value = "secret";

        public String getValue() {
            return value;
        }
    }

    static final class OnFinalField {
        @Scrambled
        private final String value;

        @JsonCreator
        OnFinalField(@JsonProperty("value") String value) {
            this.value = value;
        }

        public String getValue() {
            return value;
        }
    }

    static final class OnParameter {
        public final String value;

        @JsonCreator
        OnParameter(@Scrambled @JsonProperty("value") String value) {
            this.value = value;
        }
    }

    @Test
    void refusesConvertersWhereverTheyAre() {
        record Component(
                @JsonSerialize(converter = Scramble.class) String value) {}
        record Contents(
                @JsonSerialize(contentConverter = Scramble.class)
                List<String> value) {}
        record Keys(
                @JsonSerialize(keyUsing = NullSerializer.class)
                Map<String, String> value) {}
        record KeyClass(Map<Key, String> value) {}
        record Inherited(String value) implements HasSecret {}
        record Card(String number) implements Hidden {}
        record Nested(Optional<Card> value) {}
        record Unwrapped(@JsonUnwrapped Component value) {}
        record Text(
                @JsonValue @JsonSerialize(using = NullSerializer.class)
                String text) {}
        record Wrapped(Text value) {}
        record Unrelated(
                @Scrambled @tools.jackson.databind.annotation.JsonSerialize(as = String.class)
                String value) {}
        record Converted(
                @JsonSerialize(converter = Scramble.class) int value) {}
        record Flag(
                @JsonSerialize(using = NullSerializer.class) boolean value) {}
        record Numbers(
                @JsonSerialize(using = NullSerializer.class) List<Integer> value) {}
        record Names(
                @JsonSerialize(keyUsing = NullSerializer.class)
                Map<String, Integer> value) {}
        for (Object value : List.of(
                new Converted(1),
                new Flag(true),
                new Numbers(List.of(1)),
                new Names(Map.of("secret", 1)),
                new Component("secret"),
                new Contents(List.of("secret")),
                new Keys(Map.of("secret", "")),
                new KeyClass(Map.of(Key.SECRET, "")),
                new Inherited("secret"),
                new Nested(Optional.of(new Card("secret"))),
                new Unwrapped(new Component("secret")),
                new Wrapped(new Text("secret")),
                new Unrelated("secret"),
                new OnField(),
                new OnFinalField("secret"),
                new OnParameter("secret"),
                Map.of("value", new Card("secret")))) {
            var error = assertThrows(GestaException.class, () -> Data.of(value), value::toString);
            assertTrue(error.details().get("field").startsWith("data.value"), error.getMessage());
            assertTrue(error.getMessage().contains("tools.jackson.databind.annotation"), error.getMessage());
            assertFalse(error.getMessage().contains("secret"), error.getMessage());
        }
    }

    @Test
    void onlyWarnsAboutASerializerOnANumberOrATime() {
        record Entry(
                @JsonSerialize(using = NullSerializer.class) BigDecimal amount,
                @JsonSerialize(using = NullSerializer.class) long count,
                @JsonSerialize(using = NullSerializer.class) Optional<Duration> delay,

                @JsonSerialize(keyUsing = NullSerializer.class, contentUsing = NullSerializer.class)
                Map<LocalDate, Integer> days,

                @JsonSerialize(nullsUsing = NullSerializer.class)
                Instant at) {}
        var days = Map.of(LocalDate.EPOCH, 2);
        var entry = new Entry(new BigDecimal("10.5"), 1, Optional.of(Duration.ZERO), days, Instant.EPOCH);
        assertEquals(
                "{\"amount\":\"10.5\",\"count\":1,\"delay\":\"PT0S\",\"days\":{\"1970-01-01\":2},"
                        + "\"at\":\"1970-01-01T00:00:00Z\"}",
                Data.of(entry).text());
        assertEquals(entry, Handler.reload(() -> entry, entry));
        log.assertWarnings("JsonSerialize on amount, at, count, days, delay");
    }

    @Test
    void aStartedClientRefusesASerializerOnANumber() {
        record Price(
                @JsonSerialize(using = NullSerializer.class) int value) {}
        var price = new Price(1);
        var kind = Definition.of(Handler.builder(() -> price)
                .sends("other")
                .fold(Price.class, (state, event) -> event)
                .build());
        var send = Action.send(EntityCommand.of("other", "key", "Set", price));
        List<Consumer<Boolean>> writes = List.of(
                started -> kind.encodeState(price, 1, started),
                started -> kind.encodeEvent(price, started),
                started -> kind.encodeAction(send, "key", started),
                started -> Codec.encodeReply(price, started),
                started -> Codec.encodeUndeclared(List.of(price)).payload(started));
        for (var write : writes) {
            write.accept(false);
            var error = assertThrows(GestaException.class, () -> write.accept(true));
            assertTrue(error.details().get("field").endsWith(".value"), error.getMessage());
        }
        assertFalse(kind.isComplete(kind.encodeExistingState(price, 1, true)), "the server would store the state");
    }

    @Test
    void appliesACounterpart() {
        record Both(
                @Scrambled
                @JsonDeserialize(converter = Scramble.class)
                @tools.jackson.databind.annotation.JsonSerialize(converter = Scramble3.class)
                @tools.jackson.databind.annotation.JsonDeserialize(converter = Scramble3.class)
                @SerializedName("v")
                @JsonProperty("v")
                String value) {}
        assertEquals("{\"v\":\"cba\"}", Data.of(new Both("abc")).text());
        log.assertWarnings();
    }

    @Test
    void warnsOnceAboutOtherAnnotations() {
        @JsonNaming(PropertyNamingStrategies.SnakeCaseStrategy.class)
        interface Named {}
        record Person(
                @SerializedName("first") String firstName,
                @JsonDeserialize(as = TreeSet.class) Set<String> tags) implements Named {}
        for (String name : List.of("ann", "bob")) {
            assertEquals(
                    "{\"firstName\":\"" + name + "\",\"tags\":[]}",
                    Data.of(new Person(name, Set.of())).text());
        }
        log.assertWarnings("JsonNaming on the class", "SerializedName on firstName", "JsonDeserialize on tags");
    }

    @Test
    void aFormatAcceptsOnlyWhatItWrites() {
        record Day(@JsonFormat(pattern = "yyyy-MM-dd") LocalDate value) {}
        record Count(
                @JsonFormat(shape = JsonFormat.Shape.STRING) int value) {}
        record Id(
                @tools.jackson.databind.annotation.JsonSerialize(using = ToStringSerializer.class)
                Integer value) {}
        assertThrows(
                GestaException.class,
                () -> Data.json("{\"value\":\"2021-02-30\"}").as(Day.class));
        assertThrows(GestaException.class, () -> Data.json("{\"value\":1.5}").as(Count.class));
        assertEquals(new Count(1), Data.json("{\"value\":1}").as(Count.class));
        assertEquals(new Id(1), Data.of(new Id(1)).as(Id.class));
    }

    @Test
    void storesATypeIdThatIsAlsoAPropertyOnce() {
        @JsonTypeInfo(use = JsonTypeInfo.Id.SIMPLE_NAME, property = "type", visible = true)
        @JsonTypeName("Cat")
        record Cat(String type) {}
        assertEquals("{\"type\":\"Cat\"}", Data.of(new Cat("Cat")).text());
        assertThrows(GestaException.class, () -> Data.of(new Cat("Dog")));
    }

    @JsonTypeName("card")
    record Visa(String number) {}

    @Test
    void readsAnExternalTypeIdThatIsAlsoAProperty() {
        record Receipt(
                String method,

                @JsonTypeInfo(
                        use = JsonTypeInfo.Id.NAME,
                        include = JsonTypeInfo.As.EXTERNAL_PROPERTY,
                        property = "method")
                @JsonSubTypes(@JsonSubTypes.Type(Visa.class))
                Object details) {}
        var stored = Data.json("{\"method\":\"card\",\"details\":{\"number\":\"4\"}}");
        assertEquals(new Receipt("card", new Visa("4")), stored.as(Receipt.class));
        var bean = stored.as(ReceiptBean.class);
        assertEquals("card", bean.method);
        assertEquals(new Visa("4"), bean.details);
    }

    static final class ReceiptBean {
        public String method = "";

        @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, include = JsonTypeInfo.As.EXTERNAL_PROPERTY, property = "method")
        @JsonSubTypes(@JsonSubTypes.Type(Visa.class))
        public Object details = "";
    }

    static final class Delegating {
        private final String name;

        @JsonCreator(mode = JsonCreator.Mode.DELEGATING)
        Delegating(Map<String, String> properties) {
            this.name = properties.get("name");
        }

        public String getName() {
            return name;
        }
    }

    @Test
    void storesTheFinalFieldsOfAClassThatReadsItself() {
        var value = new Delegating(Map.of("name", "ann"));
        assertEquals("ann", Data.of(value).as(Delegating.class).getName());
    }

    @Test
    void appliesAModuleToClassesThatWereUsedBefore() {
        record Code(String text) implements Hidden {}
        record Voucher(Code code) {}
        var voucher = new Voucher(new Code("abc"));
        assertThrows(GestaException.class, () -> Data.of(voucher));
        JacksonModules.register(new SimpleModule("codes")
                .addSerializer(Code.class, new ValueSerializer<>() {
                    @Override
                    public void serialize(Code code, JsonGenerator output, SerializationContext context) {
                        output.writeString(code.text());
                    }
                })
                .addDeserializer(Code.class, new ValueDeserializer<>() {
                    @Override
                    public Code deserialize(JsonParser input, DeserializationContext context) {
                        return new Code(input.getString());
                    }
                }));
        assertEquals("{\"code\":\"abc\"}", Data.of(voucher).text());
        assertEquals(voucher, Data.of(voucher).as(Voucher.class));
    }

    @JsonTypeInfo(use = JsonTypeInfo.Id.NAME, include = JsonTypeInfo.As.EXISTING_PROPERTY, property = "type")
    @JsonSubTypes(@JsonSubTypes.Type(value = Cash.class, name = "cash"))
    interface Payment {
        String getType();
    }

    record Cash(int cents) implements Payment {
        @Override
        public String getType() {
            return "cash";
        }
    }

    @Test
    void storesAGetterThatIsTheTypeId() {
        assertEquals(new Cash(1), Data.of(new Cash(1)).as(Payment.class));
    }

    @Test
    void aStateWithAConverterIsReadableButNotWritable() {
        var kind = Definition.of(Handler.builder(OnField::new)
                .decide(Handler.Inspect.class, (state, command, context) -> Decision.accept(command))
                .fold(Handler.Inspect.class, (state, event) -> state)
                .build());
        var session = new Session<>(kind, "key", 1, null, false);
        assertEquals("secret", kind.decodeState(session.encode(true)).getValue());
        assertFalse(kind.isComplete(session.encode(true)), "the server would store the state");

        var inspect = Command.newBuilder().setName("Inspect").build();
        var snapshots = new Session.Snapshots(0, false);
        var error = assertThrows(GestaException.class, () -> session.execute(inspect, snapshots, _ -> {}));
        assertEquals("state.value", error.details().get("field"));
    }

    @Test
    void warnsThatAStateIsReadWithoutItsConverter() {
        record Patient(@Scrambled String name) {}
        Handler.kind(() -> new Patient("")).encodeExistingState(new Patient("secret"), 1, false);
        log.assertWarnings("is ignored", "views and sinks receive this state unconverted");
    }
}
