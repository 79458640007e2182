package io.github.gestadb.tests.values;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.Data;
import io.github.gestadb.GestaException;
import io.github.gestadb.tests.values.ClassGenerator.Generated;
import io.github.gestadb.tests.values.ClassGenerator.Style;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.springframework.util.ReflectionUtils;
import tools.jackson.core.JacksonException;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.node.ObjectNode;

/** Checks the rules for values on generated classes of every style, with plain Jackson as the oracle. */
class GeneratedClassesTest {
    private static final JsonMapper PLAIN =
            JsonMapper.builder().findAndAddModules().build();
    private static final Set<Style> WITHOUT_DEFAULTS =
            Set.of(Style.RECORD, Style.CONSTRUCTOR, Style.LOMBOK_VALUE, Style.KOTLIN_DATA);

    @RegisterExtension
    final CapturedLog log = new CapturedLog();

    @Test
    void javaAndLombok(@TempDir Path directory) throws Exception {
        run(directory, false, System.getenv("TEST_LONG") == null ? 1 : 4);
    }

    @Test
    @EnabledIfEnvironmentVariable(named = "TEST_LONG", matches = ".+")
    void kotlin(@TempDir Path directory) throws Exception {
        run(directory, true, 1);
    }

    private static void run(Path directory, boolean kotlin, int rounds) throws Exception {
        var generator = new ClassGenerator(Long.getLong("seed", 1));
        for (int round = 0; round < rounds; round++) {
            Stream.of(Style.values())
                    .filter(style -> style.isKotlin() == kotlin)
                    .forEach(generator::generate);
        }
        List<String> failures = new ArrayList<>();
        try (URLClassLoader loader = generator.compile(directory)) {
            for (Generated generated : generator.classes()) {
                try {
                    check(generated, loader.loadClass("generated." + generated.name()));
                } catch (AssertionError | RuntimeException e) {
                    failures.add(
                            generated.name() + " " + generated.style() + ": " + e + "\n\t" + generated.properties());
                }
            }
        }
        assertTrue(
                failures.isEmpty(),
                failures.size() + " of " + generator.classes().size() + " classes failed:\n"
                        + String.join("\n", failures));
    }

    private static void check(Generated generated, Class<?> type) {
        Supplier<Object> initial = factory(type, "initial");
        Supplier<Object> sample = factory(type, "sample");
        checkData(sample.get());
        String expected = Samples.print(sample.get(), true);
        boolean unrepresentable = expected.matches(".*(01:02:03|lang.Long:\\d{3}\\b).*");
        if (unrepresentable) {
            assertThrows(GestaException.class, () -> Handler.reload(initial, sample.get()));
            return;
        }
        assertEquals(expected, Samples.print(Handler.reload(initial, sample.get()), true));
        for (int i = 0; i < Samples.changes(sample.get(), initial.get()).size(); i++) {
            int index = i;
            boolean undone = Handler.assertNoTrace(
                    sample,
                    state -> Samples.changes(state, initial.get()).get(index).run(),
                    state -> Samples.print(state, true),
                    i % 4 == 3);
            assertTrue(undone, "change " + i + " needed a reload");
        }
        String json = Handler.kind(initial)
                .encodeState(sample.get(), 1, false)
                .getData()
                .toStringUtf8();
        checkMissingPrimitives(generated, type, json);
        checkDeclaredType(generated, type, json);
    }

    private static void checkDeclaredType(Generated generated, Class<?> type, String json) {
        var declared = DeclaredType.of(type, false);
        JsonNode fields = declared.resolve(declared.root()).path("properties");
        for (int i = 0; i < generated.properties().size(); i++) {
            boolean opaque = generated.properties().get(i).annotation().contains("ARRAY");
            assertEquals(opaque, fields.path("field" + i).isEmpty(), "whether field" + i + " is opaque");
        }
        DeclaredType.check(type, DeclaredType.parse(json), new Random(json.hashCode()), 5);
    }

    private static void checkData(Object value) {
        try {
            assertEquals(
                    Samples.print(value, false), Samples.print(Data.of(value).as(value.getClass()), false));
        } catch (GestaException refusal) {
            assertFalse(survivesPlainJackson(value), refusal.getMessage());
            assertTrue(refusal.details().get("field").matches("data(\\.\\w+\\d)+"), refusal.getMessage());
        }
    }

    private static boolean survivesPlainJackson(Object value) {
        try {
            Object copy = PLAIN.readValue(PLAIN.writeValueAsBytes(value), value.getClass());
            return Samples.print(value, false).equals(Samples.print(copy, false));
        } catch (JacksonException e) {
            return false;
        }
    }

    private static void checkMissingPrimitives(Generated generated, Class<?> type, String json) {
        assertEquals("decided", Handler.send(type, json, true).getCode());
        for (int i = 0; i < generated.properties().size(); i++) {
            if (generated.properties().get(i).type().matches("[a-z]+")) {
                var tree = (ObjectNode) Data.json(json).as(JsonNode.class);
                var rejection = Handler.send(type, tree.without("field" + i).toString(), true);
                if (WITHOUT_DEFAULTS.contains(generated.style())) {
                    assertEquals("data.field" + i, rejection.getDetailsMap().get("field"), rejection.toString());
                    assertTrue(rejection.getMessage().contains("AS_EMPTY"), rejection.getMessage());
                } else {
                    assertEquals("decided", rejection.getCode(), rejection.getMessage());
                }
            }
        }
    }

    private static Supplier<Object> factory(Class<?> type, String name) {
        return () -> ReflectionUtils.invokeMethod(ReflectionUtils.findMethod(type, name), null);
    }
}
