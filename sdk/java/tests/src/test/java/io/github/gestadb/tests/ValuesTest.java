package io.github.gestadb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.google.protobuf.StringValue;
import io.github.gestadb.Append;
import io.github.gestadb.Data;
import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaException;
import io.github.gestadb.internal.data.Codec;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.OffsetDateTime;
import java.time.Period;
import java.time.ZoneId;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import net.jqwik.api.Arbitraries;
import net.jqwik.api.Arbitrary;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Provide;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.function.Executable;

class ValuesTest {
    sealed interface Payment {}

    record Credit(long cents) implements Payment {}

    record Debit(long cents) implements Payment {}

    record Split(List<Payment> parts) implements Payment {}

    record Box<T>(T value) {}

    @Property(seed = "1", tries = 300)
    void numbers(@ForAll long whole, @ForAll long bits, @ForAll BigInteger digits, @ForAll byte scale) {
        record Numbers(long whole, BigDecimal decimal, BigInteger big, Optional<Double> real, Optional<Float> single) {}
        long mixed = new Random(bits).nextLong();
        assertArrives(new Numbers(
                whole,
                new BigDecimal(digits.pow(3), scale),
                digits.pow(3),
                Optional.of(Double.longBitsToDouble(mixed)).filter(Double::isFinite),
                Optional.of(Float.intBitsToFloat((int) mixed)).filter(Float::isFinite)));
    }

    @Property(seed = "1", tries = 300)
    void times(@ForAll Instant instant, @ForAll ZoneId zone, @ForAll int nanos, @ForAll Period period) {
        record Times(
                Instant instant,
                ZonedDateTime zoned,
                OffsetDateTime offset,
                LocalDateTime local,
                LocalDate day,
                Duration duration,
                Period period) {}
        ZonedDateTime at = instant.plusNanos(nanos).atZone(zone);
        assertArrives(new Times(
                at.toInstant(),
                at,
                at.toOffsetDateTime(),
                at.toLocalDateTime(),
                at.toLocalDate(),
                Duration.ofNanos(nanos),
                period));
    }

    @Property(seed = "1", tries = 300)
    void optionalAndPolymorphic(@ForAll Optional<String> note, @ForAll("payments") Payment payment) {
        record Order(
                Optional<String> note,
                @Nullable String nullable,
                Payment payment,
                Optional<Payment> refund,
                Map<String, Payment> byName,
                Set<Payment> all) {}
        assertArrives(new Order(
                note,
                note.orElse(null),
                payment,
                note.map(text -> payment),
                Map.of("a", payment, "b", payment),
                Set.of(payment, new Split(List.of(payment)))));
    }

    @Provide
    Arbitrary<Payment> payments() {
        Arbitrary<Payment> single = Arbitraries.oneOf(
                Arbitraries.longs().map(Credit::new), Arbitraries.longs().map(Debit::new));
        return Arbitraries.recursive(
                () -> single, inner -> inner.list().ofMaxSize(3).map(Split::new), 0, 3);
    }

    @Test
    void refusesWhatWouldChange() {
        record Real(List<Double> values) {}
        record Rounded(@JsonFormat(pattern = "HH:mm") LocalTime at) {}
        record Nested(Optional<Optional<String>> note) {}
        record Doubled(int n) {
            Doubled {
                n *= 2;
            }
        }
        assertRefused("data.values.1", () -> Data.of(new Real(List.of(1.0, Double.NaN))));
        assertRefused("data.at", () -> Data.of(new Rounded(LocalTime.of(1, 2, 3))));
        assertRefused("data.note", () -> Data.of(new Nested(null)));
        assertRefused("data.n", () -> Data.of(new Doubled(1)));
        for (Object value : Arrays.asList(null, 1L, "\ud800", Instant.EPOCH, new Credit(1), Set.of(1), Map.of(1, 2))) {
            assertRefused("data.value", () -> Data.of(new Box<>(value)));
        }
        assertRefused("data.a.0", () -> Data.of(Map.of("a", List.of(Double.NaN))));
        assertRefused("data.value", () -> Data.of(StringValue.of("\ud800")));
        assertRefused("key", () -> Append.to("t", "\ud800", new Credit(1)));
    }

    @Test
    void refusesWhatDoesNotFit() {
        record Fields(
                @Nullable Long l,
                @Nullable Integer i,
                @Nullable Byte b,
                @Nullable Double d,
                @Nullable String s,
                @Nullable Boolean f,
                @Nullable Instant t,
                @Nullable LocalDate y,
                @Nullable ErrorCode e,
                @Nullable Payment p) {}
        String cases = """
        l=1.5 l=9223372036854775808 l="" i=2147483648 i="1" i=1.5 b=200 d=9007199254740993 d=1e999 d=1e-999
        s=1 s=true f=1 t=1700000000 t="1700000000" y="2020-01-01T10:00:00" y=5 e=0 e="secret" p={"cents":1}""";
        for (String member : cases.split("\\s+", -1)) {
            String name = member.substring(0, 1);
            Data data = Data.json("{\"" + name + "\":" + member.substring(2) + "}");
            assertRefused("data." + name, () -> data.as(Fields.class));
        }
        assertRefused("data.cents", () -> Data.json("{}").as(Credit.class));
        assertRefused("data.parts", () -> Data.json("{}").as(Split.class));
        assertEquals(
                new BigDecimal("0.12345678901234567890"),
                Data.json("0.12345678901234567890").as(Object.class));
    }

    @Test
    void omitsIgnoredValues() {
        @JsonIgnoreProperties("hint")
        record Login(
                String user,
                @JsonIgnore String password,
                @JsonIgnore int pin,
                @JsonIgnore long puk,
                String hint,

                @JsonProperty(access = JsonProperty.Access.WRITE_ONLY)
                String code) {
            @SuppressWarnings({"UnusedMethod", "EffectivelyPrivate"}) // Jackson must not call it.
            public String getSummary() {
                return user + password;
            }
        }
        assertEquals(
                "{\"user\":\"ann\"}",
                Data.of(new Login("ann", "secret", 1, 2, "secret", "secret")).text());
    }

    @Test
    void hasAStableFormat() {
        record Stored(BigDecimal price, Map<Integer, Integer> map, Set<Integer> set, Payment payment) {}
        var value = new Stored(
                new BigDecimal("1.50"), Map.of(11, 0, 53, 0, 27, 0, 38, 0), Set.of(11, 53, 27, 38), new Debit(1));
        String expected = "{'price':'1.50','map':{'11':0,'27':0,'38':0,'53':0},'set':[11,27,38,53],"
                + "'payment':{'_gesta_type':'Debit','cents':1}}";
        assertEquals(expected.replace('\'', '"'), Data.of(value).text());
    }

    @Test
    void sortsHashTables() {
        record Tables(
                @JsonTypeInfo(use = JsonTypeInfo.Id.SIMPLE_NAME, property = "as")
                Map<ErrorCode, Payment> map,

                Set<ErrorCode> set) {}
        var hashed = new Tables(new HashMap<>(), new HashSet<>(List.of(ErrorCode.values())));
        hashed.set().forEach(code -> hashed.map().put(code, new Credit(1)));
        var immutable = new Tables(Map.copyOf(hashed.map()), Set.copyOf(hashed.set()));
        assertEquals(Data.of(immutable).text(), Data.of(hashed).text());
        assertEquals("[1,null]", Data.of(new HashSet<>(Arrays.asList(null, 1))).text());
    }

    @Test
    void refusesAQueueThatWouldLoseItsOrder() {
        record Bids(PriorityQueue<Integer> queue) {}
        assertRefused("data.queue", () -> Data.of(new Bids(new PriorityQueue<>(Comparator.<Integer>reverseOrder()))));
    }

    static final class Cart {
        final List<String> hidden = new ArrayList<>();

        @JsonProperty("visible")
        final List<String> annotated = new ArrayList<>();
    }

    @Test
    void explainsAFieldThatJacksonDoesNotSee() {
        var cart = new Cart();
        cart.annotated.add("book");
        assertEquals(cart.annotated, Data.of(cart).as(Cart.class).annotated);

        cart.annotated.add("\ud800");
        String message = assertThrows(GestaException.class, () -> Data.of(cart)).getMessage();
        assertTrue(message.contains("lone surrogate"), message);

        cart.annotated.clear();
        cart.hidden.add("secret");
        assertRefused("data.hidden", () -> Data.of(cart));
        message = assertThrows(GestaException.class, () -> Data.of(cart)).getMessage();
        assertTrue(message.contains("@JsonProperty"), message);
    }

    @Test
    void limitsExponents() {
        record Price(BigDecimal amount) {}
        for (String amount : List.of("1e99999999", "\"1e-99999999\"", "0e-10001")) {
            Data data = Data.json("{\"amount\":" + amount + "}");
            assertRefused("data.amount", () -> data.as(Price.class));
        }
        assertArrives(new Price(new BigDecimal("1e10000")));
    }

    @Test
    void declaresFields() {
        record Pay(
                @JsonAlias("old") String name, @JsonIgnore String hidden, Optional<Payment> by) {}
        var paths = Codec.of(Pay.class).fields().getPathsList();
        assertTrue(paths.containsAll(List.of("name", "old", "by._gesta_type", "by.parts[].cents")), paths::toString);
        assertFalse(paths.contains("hidden"));
    }

    private static void assertArrives(Object value) {
        assertEquals(value, Data.of(value).as(value.getClass()));
    }

    private static void assertRefused(String path, Executable call) {
        GestaException error = assertThrows(GestaException.class, call, path);
        assertEquals(path, error.details().get("field"), error.getMessage());
        assertFalse(error.getMessage().contains("secret"), error.getMessage());
    }
}
