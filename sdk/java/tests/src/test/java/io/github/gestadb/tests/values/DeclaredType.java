package io.github.gestadb.tests.values;

import static org.junit.jupiter.api.Assertions.assertDoesNotThrow;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.github.gestadb.GestaException;
import io.github.gestadb.internal.data.Codec;
import io.github.gestadb.internal.data.Json;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;
import tools.jackson.databind.node.JsonNodeFactory;
import tools.jackson.databind.node.ObjectNode;

/** Interprets the subset of JSON Schema that a handler declares: it validates values, and generates valid ones. */
record DeclaredType(JsonNode root) {
    private static final JsonNodeFactory NODES = JsonNodeFactory.instance;

    /** A pattern for each format of strings, and an example in which # is any digit from 1 to 9. */
    private static final Map<String, List<String>> FORMATS = Map.ofEntries(
            Map.entry("", List.of(".*", "#")),
            Map.entry("int64", List.of("-?\\d+", "-##################")),
            Map.entry("decimal", List.of("-?\\d+(\\.\\d+)?", "####################.#0")),
            Map.entry(
                    "date-time", List.of("[-\\d]{10}T[:\\d]{8}[.\\d]*(Z|[-+][:\\d]{5})", "20##-0#-1#T1#:00:00+0#:00")),
            Map.entry("zoned-date-time", List.of(".+T.+", "20##-01-1#T1#:00:00+01:00[Europe/Paris]")),
            Map.entry("date", List.of("[-\\d]{10}", "20##-0#-1#")),
            Map.entry("duration", List.of("PT.+", "PT##M#.#S")),
            Map.entry("uuid", List.of("[-\\p{XDigit}]{36}", "########-####-####-####-############")),
            Map.entry("byte", List.of("[\\w+/=]*", "A###")));

    static DeclaredType of(Class<?> type, boolean command) {
        return new DeclaredType(parse(Codec.of(type).schema(command)));
    }

    static JsonNode parse(String json) {
        return Json.mapper().readTree(json);
    }

    JsonNode resolve(JsonNode schema) {
        return schema.has("$ref")
                ? root.requiredAt(schema.get("$ref").asString().substring(1))
                : schema;
    }

    /** Checks the declarations of a class against its codec, starting from one value that it has written. */
    static void check(Class<?> type, JsonNode sample, Random random, int rounds) {
        for (boolean command : List.of(false, true)) {
            DeclaredType declared = of(type, command);
            declared.assertAccepts(sample);
            for (String name : sample.propertyNames()) {
                ObjectNode without = ((ObjectNode) sample.deepCopy()).without(name);
                declared.assertAgrees(type, command, without);
                if (!declared.resolve(declared.root)
                        .path("properties")
                        .path(name)
                        .isEmpty()) {
                    declared.assertAgrees(type, command, without.putNull(name));
                }
            }
            for (int i = 0; i < rounds; i++) {
                JsonNode valid = declared.generate(declared.root, sample, random, 0);
                Object value = assertDoesNotThrow(() -> decode(type, command, valid), () -> "decoding " + valid);
                declared.assertAccepts(parse(Json.mapper().writerFor(type).writeValueAsString(value)));
            }
        }
    }

    private static Object decode(Class<?> type, boolean command, JsonNode json) {
        var data = ByteString.copyFromUtf8(json.toString());
        return command
                ? Codec.of(type).decodeNewCommand("", data)
                : Codec.of(type).decode("", data);
    }

    private void assertAgrees(Class<?> type, boolean command, JsonNode json) {
        if (accepts(root, json)) {
            assertDoesNotThrow(() -> decode(type, command, json), () -> root + " accepts " + json);
        } else {
            assertThrows(GestaException.class, () -> decode(type, command, json), () -> root + " refuses " + json);
        }
    }

    void assertAccepts(JsonNode value) {
        assertTrue(accepts(root, value), () -> root + " must accept " + value);
    }

    private boolean accepts(JsonNode reference, JsonNode value) {
        JsonNode schema = resolve(reference);
        if (schema.isBoolean()) {
            return schema.asBoolean();
        }
        if (schema.has("anyOf")) {
            return schema.get("anyOf").valueStream().anyMatch(variant -> accepts(variant, value));
        }
        if (schema.has("enum") || schema.has("const")) {
            return value.equals(schema.get("const"))
                    || schema.path("enum").valueStream().anyMatch(value::equals);
        }
        return switch (schema.path("type").asString("")) {
            case "" -> true;
            case "null" -> value.isNull();
            case "boolean" -> value.isBoolean();
            case "number" -> value.isNumber();
            case "integer" ->
                value.isIntegralNumber() && value.asLong() >= min(schema) && value.asLong() <= max(schema);
            case "string" ->
                value.isString() && value.asString().matches(format(schema).get(0));
            case "array" -> value.isArray() && value.valueStream().allMatch(item -> accepts(schema.get("items"), item));
            case "object" ->
                value.isObject()
                        && required(schema).stream().allMatch(value::has)
                        && value.propertyNames().stream()
                                .allMatch(name -> accepts(field(schema, name), value.get(name)));
            default -> throw new AssertionError("unknown type in " + schema);
        };
    }

    /** Generates a value. It copies the opaque and refined parts from a sample, since their schemas promise nothing. */
    private JsonNode generate(JsonNode reference, JsonNode sample, Random random, int depth) {
        JsonNode schema = resolve(reference);
        if (schema.isEmpty() || (schema.has("x-refined") && !schema.has("properties"))) {
            return sample;
        }
        if (schema.has("anyOf")) {
            return generate(pick(schema.get("anyOf"), random), sample, random, depth);
        }
        if (schema.has("enum") || schema.has("const")) {
            return schema.has("enum") ? pick(schema.get("enum"), random) : schema.get("const");
        }
        return switch (schema.get("type").asString()) {
            case "null" -> NODES.nullNode();
            case "boolean" -> NODES.booleanNode(random.nextBoolean());
            case "number" -> NODES.numberNode(random.nextGaussian());
            case "integer" ->
                pick(NODES.arrayNode().add(min(schema)).add(max(schema)).add(random.nextInt(100)), random);
            case "string" ->
                NODES.stringNode(Pattern.compile("#")
                        .matcher(format(schema).get(1))
                        .replaceAll(digit -> "" + random.nextInt(1, 10)));
            case "array" ->
                NODES.arrayNode()
                        .addAll(Stream.generate(() -> generate(schema.get("items"), sample.path(0), random, depth + 1))
                                .limit(depth < 4 ? random.nextInt(3) : 0)
                                .toList());
            default -> generateObject(schema, sample, random, depth);
        };
    }

    private JsonNode generateObject(JsonNode schema, JsonNode sample, Random random, int depth) {
        ObjectNode object = NODES.objectNode();
        for (String name : schema.has("properties") ? schema.get("properties").propertyNames() : List.of("a", "b")) {
            JsonNode field = field(schema, name);
            if (required(schema).contains(name) || (!field.has("x-alias-of") && random.nextBoolean())) {
                object.set(name, generate(field, sample.path(name), random, depth + 1));
            }
        }
        return object;
    }

    private static JsonNode pick(JsonNode array, Random random) {
        return array.get(random.nextInt(array.size()));
    }

    private static JsonNode field(JsonNode schema, String name) {
        return schema.path("properties").optional(name).orElse(schema.get("additionalProperties"));
    }

    static List<String> required(JsonNode schema) {
        return schema.path("required").valueStream().map(JsonNode::asString).toList();
    }

    private static List<String> format(JsonNode schema) {
        return FORMATS.get(schema.path("format").asString(""));
    }

    private static long min(JsonNode schema) {
        return schema.path("minimum").asLong(Long.MIN_VALUE);
    }

    private static long max(JsonNode schema) {
        return schema.path("maximum").asLong(Long.MAX_VALUE);
    }
}
