package io.github.gestadb.internal.data;

import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.google.protobuf.ByteString;
import io.github.gestadb.GestaException;
import io.github.gestadb.RejectedException;
import java.lang.reflect.AnnotatedElement;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import tools.jackson.core.JacksonException;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.StreamWriteFeature;
import tools.jackson.core.exc.InputCoercionException;
import tools.jackson.core.exc.StreamReadException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JacksonModule;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.MapperFeature;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.cfg.CoercionAction;
import tools.jackson.databind.cfg.CoercionInputShape;
import tools.jackson.databind.cfg.DateTimeFeature;
import tools.jackson.databind.cfg.EnumFeature;
import tools.jackson.databind.cfg.JsonNodeFeature;
import tools.jackson.databind.deser.SettableBeanProperty;
import tools.jackson.databind.deser.bean.BeanDeserializer;
import tools.jackson.databind.exc.InvalidDefinitionException;
import tools.jackson.databind.exc.InvalidNullException;
import tools.jackson.databind.exc.InvalidTypeIdException;
import tools.jackson.databind.exc.MismatchedInputException;
import tools.jackson.databind.exc.ValueInstantiationException;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.type.LogicalType;

/** The SDK's Jackson configuration. It is not the application's, because the stored format must never change. */
public final class Json {
    public static final String CONTENT_TYPE = "application/json";
    public static final JsonMapper MAPPER = mapper();

    private Json() {}

    private static JsonMapper mapper() {
        var collections = new SimpleModule("gesta-collections")
                .setSerializerModifier(new StableOrder())
                .addAbstractTypeMapping(Set.class, LinkedHashSet.class);
        var asString = JsonFormat.Value.forShape(JsonFormat.Shape.STRING);
        return JsonMapper.builder()
                .annotationIntrospector(new Conventions())
                .addModules(ExactScalars.module(), collections)
                .addModules(kotlinModule())
                .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                .enable(StreamWriteFeature.USE_FAST_DOUBLE_WRITER) // The JDK's digits depend on its version.
                .enable(MapperFeature.REQUIRE_SETTERS_FOR_GETTERS, MapperFeature.PROPAGATE_TRANSIENT_MARKER)
                .disable(MapperFeature.ALLOW_COERCION_OF_SCALARS)
                .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT, DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .enable(EnumFeature.FAIL_ON_NUMBERS_FOR_ENUMS)
                .disable(EnumFeature.READ_ENUMS_USING_TO_STRING, EnumFeature.WRITE_ENUMS_USING_TO_STRING)
                .enable(DateTimeFeature.WRITE_DATES_WITH_ZONE_ID)
                .disable(DateTimeFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
                .enable(JsonNodeFeature.USE_BIG_DECIMAL_FOR_FLOATS)
                .defaultLeniency(false)
                .defaultLocale(Locale.ROOT)
                .withConfigOverride(BigDecimal.class, decimals -> decimals.setFormat(asString))
                .withCoercionConfig(LogicalType.Textual, text -> {
                    text.setCoercion(CoercionInputShape.Integer, CoercionAction.Fail);
                    text.setCoercion(CoercionInputShape.Float, CoercionAction.Fail);
                    text.setCoercion(CoercionInputShape.Boolean, CoercionAction.Fail);
                })
                .build();
    }

    private static List<JacksonModule> kotlinModule() {
        return ServiceLoader.load(JacksonModule.class, Json.class.getClassLoader()).stream()
                .filter(module -> module.type().getSimpleName().equals("KotlinModule"))
                .map(Supplier::get)
                .toList();
    }

    static boolean isJson(String contentType) {
        String type = contentType.split(";", 2)[0].strip().toLowerCase(Locale.ROOT);
        return type.isEmpty() || type.equals(CONTENT_TYPE) || type.endsWith("+json");
    }

    /** Decodes data. Empty data is an object without members. */
    public static Object read(ObjectReader reader, String contentType, ByteString data) {
        if (!isJson(contentType)) {
            throw Wire.invalid("data", "expected JSON, but the data is " + contentType);
        }
        try {
            Object value = data.isEmpty() ? reader.readValue("{}") : reader.readValue(data.toByteArray());
            if (value == null) {
                throw Wire.invalid("data", "data is null");
            }
            return value;
        } catch (JacksonException e) {
            throw invalid("data", e);
        }
    }

    /** Converts an exception. The message reaches other processes, so unlike Jackson's, it quotes no value. */
    public static GestaException invalid(String root, JacksonException cause) {
        if (cause.getCause() instanceof RejectedException rejection) {
            return rejection;
        }
        var path = new StringBuilder(root);
        for (JacksonException.Reference step : cause.getPath()) {
            path.append('.').append(requireNonNullElse(step.getPropertyName(), String.valueOf(step.getIndex())));
        }
        GestaException error = Wire.invalid(path.toString(), path + ": " + describe(cause));
        error.initCause(cause);
        return error;
    }

    private static String describe(JacksonException error) {
        if (error instanceof InvalidNullException) {
            return "a value is required, because the component is neither Optional nor @Nullable";
        }
        if (error instanceof InvalidTypeIdException unknown) {
            return "the value names no variant of " + unknown.getBaseType().toCanonical();
        }
        if (error instanceof MismatchedInputException mismatch && mismatch.getTargetType() != null) {
            return "expected a value that fits " + mismatch.getTargetType().getSimpleName() + " exactly";
        }
        if (error instanceof ValueInstantiationException && error.getCause() != null) { // the class's own validation
            return requireNonNullElse(error.getCause().getMessage(), "the constructor refused the value");
        }
        if (error instanceof InvalidDefinitionException) {
            return "use a record or a sealed interface, or add Jackson annotations: " + error.getOriginalMessage();
        }
        if (error instanceof InputCoercionException) {
            return "the number is out of range";
        }
        return error instanceof StreamReadException
                ? "malformed JSON"
                : "cannot convert the value (" + error.getClass().getSimpleName() + ")";
    }

    /** Returns the properties that a type reads, unless it is not an object with a fixed set of them. */
    public static Optional<List<SettableBeanProperty>> properties(JavaType type) {
        ValueDeserializer<?> deserializer =
                MAPPER._deserializationContext().findContextualValueDeserializer(type, null);
        if (!(deserializer instanceof BeanDeserializer bean)
                || bean.getValueInstantiator().canCreateUsingDelegate()
                || hasDynamicNames(type.getRawClass())) {
            return Optional.empty();
        }
        List<SettableBeanProperty> properties = new ArrayList<>();
        bean.properties().forEachRemaining(properties::add);
        properties.removeIf(SettableBeanProperty::isIgnorable);
        return Optional.of(properties);
    }

    private static boolean hasDynamicNames(Class<?> type) {
        Stream<AnnotatedElement> fields = Types.members(type).stream().map(Types.Member::field);
        var methods = Stream.of(type.getMethods(), type.getDeclaredMethods()).flatMap(Arrays::stream);
        return Stream.concat(fields, methods)
                .anyMatch(member -> member.isAnnotationPresent(JsonAnySetter.class)
                        || member.isAnnotationPresent(JsonUnwrapped.class));
    }
}
