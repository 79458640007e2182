package io.github.gestadb.internal.data;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonUnwrapped;
import com.google.protobuf.ByteString;
import io.github.gestadb.GestaException;
import io.github.gestadb.RejectedException;
import java.lang.reflect.AnnotatedElement;
import java.math.BigDecimal;
import java.time.ZonedDateTime;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.ServiceLoader;
import java.util.Set;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.core.JacksonException;
import tools.jackson.core.StreamReadFeature;
import tools.jackson.core.StreamWriteFeature;
import tools.jackson.core.exc.InputCoercionException;
import tools.jackson.core.exc.StreamReadException;
import tools.jackson.databind.DeserializationFeature;
import tools.jackson.databind.JacksonModule;
import tools.jackson.databind.JavaType;
import tools.jackson.databind.JsonNode;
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
import tools.jackson.databind.deser.bean.BeanDeserializerBase;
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

    private static final JsonFormat.Value AS_STRING = JsonFormat.Value.forShape(JsonFormat.Shape.STRING);

    /**
     * Without this feature, which 3.1 lacks, Jackson no longer sets a field that is also an external type ID. A bean
     * would read {@code {"method": "card", "details": {}}} without its method.
     */
    private static final MapperFeature[] EXTERNAL_TYPE_IDS = Stream.of(MapperFeature.values())
            .filter(feature -> feature.name().equals("EXTERNAL_TYPE_ID_ALWAYS_VISIBLE"))
            .toArray(MapperFeature[]::new);

    private static final List<JacksonModule> KOTLIN = kotlinModule();
    private static final Map<Object, JacksonModule> MODULES = new LinkedHashMap<>();
    private static final List<Runnable> CACHE_RESETS = new CopyOnWriteArrayList<>();
    private static volatile JsonMapper mapper = createStrict(List.of(), Jackson2.Refuse.WITHOUT_START);
    private static volatile JsonMapper lenientMapper = createLenient(List.of());

    private Json() {}

    /** Returns the current mapper. Registering a module replaces it. */
    public static JsonMapper mapper() {
        return mapper;
    }

    /** Returns a mapper that writes scalars in the same way, but has none of the SDK's checks. */
    static JsonMapper lenientMapper() {
        return lenientMapper;
    }

    public static synchronized void register(List<JacksonModule> added) {
        Map<Object, JacksonModule> modules = new LinkedHashMap<>(MODULES);
        added.forEach(module -> modules.put(module.getRegistrationId(), module));
        lenientMapper = createLenient(modules.values());
        mapper = createStrict(modules.values(), Jackson2.Refuse.WITHOUT_START);
        MODULES.putAll(modules);
        CACHE_RESETS.forEach(Runnable::run);
    }

    /** Returns a cache for values that depend on the mapper. Registering a module empties it. */
    static <V> Function<Class<?>, V> cache(Function<Class<?>, V> compute) {
        var cache = new AtomicReference<>(Types.cache(compute));
        CACHE_RESETS.add(() -> cache.set(Types.cache(compute)));
        return type -> requireNonNull(cache.get()).get(type);
    }

    private static JsonMapper.Builder storedFormat() {
        return JsonMapper.builder()
                .enable(EXTERNAL_TYPE_IDS)
                .enable(StreamWriteFeature.USE_FAST_DOUBLE_WRITER) // The JDK's digits depend on its version.
                .disable(EnumFeature.READ_ENUMS_USING_TO_STRING, EnumFeature.WRITE_ENUMS_USING_TO_STRING)
                .enable(DateTimeFeature.WRITE_DATES_WITH_ZONE_ID)
                // Without a shape, that feature would override a property's pattern.
                .withConfigOverride(ZonedDateTime.class, times -> times.setFormat(AS_STRING))
                .disable(DateTimeFeature.ADJUST_DATES_TO_CONTEXT_TIME_ZONE)
                .enable(JsonNodeFeature.USE_BIG_DECIMAL_FOR_FLOATS)
                .defaultLocale(Locale.ROOT);
    }

    private static JsonMapper createLenient(Collection<JacksonModule> modules) {
        return storedFormat().addModules(KOTLIN).addModules(modules).build();
    }

    /** Creates a mapper that differs from the current one only in what it refuses of Jackson 2. */
    static synchronized JsonMapper createRefusing(Jackson2.Refuse refuse) {
        return createStrict(MODULES.values(), refuse);
    }

    private static JsonMapper createStrict(Collection<JacksonModule> modules, Jackson2.Refuse refuse) {
        var properties = new SimpleModule("gesta-properties")
                .setSerializerModifier(new ReadableProperties())
                .setDeserializerModifier(new RequiredPrimitives());
        var formats = new SimpleModule("gesta-formats").setDeserializerModifier(new DeclaredFormats());
        var collections = new SimpleModule("gesta-collections")
                .setSerializerModifier(new StableOrder())
                .addAbstractTypeMapping(Set.class, LinkedHashSet.class);
        return storedFormat()
                .annotationIntrospector(new Conventions(refuse))
                // The deserializers of an earlier module wrap those of a later one.
                .addModules(properties, formats, ExactScalars.module(), collections, BeanDefaults.module())
                .addModules(KOTLIN)
                .addModules(modules)
                .enable(StreamReadFeature.STRICT_DUPLICATE_DETECTION)
                .enable(MapperFeature.PROPAGATE_TRANSIENT_MARKER)
                .disable(MapperFeature.ALLOW_COERCION_OF_SCALARS)
                .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT, DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .enable(EnumFeature.FAIL_ON_NUMBERS_FOR_ENUMS)
                .defaultLeniency(false)
                .withConfigOverride(BigDecimal.class, decimals -> decimals.setFormat(AS_STRING))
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

    /** Reports whether a serializer or deserializer is Jackson's or the SDK's, and not the application's. */
    static boolean isStandard(Object handler) {
        String origin = handler.getClass().getPackageName();
        return origin.startsWith(JavaType.class.getPackageName()) || origin.equals(Json.class.getPackageName());
    }

    static boolean isJson(String contentType) {
        if (contentType.equals(CONTENT_TYPE)) {
            return true;
        }
        String type = contentType.split(";", 2)[0].strip().toLowerCase(Locale.ROOT);
        return type.isEmpty() || type.equals(CONTENT_TYPE) || type.endsWith("+json");
    }

    /** Decodes a tree. It throws Jackson's exceptions. */
    public static @Nullable Object fromTree(ObjectReader reader, JsonNode tree) {
        return InitialCollections.read(reader, configured -> configured.readValue(tree), null);
    }

    /** Decodes data. Empty data is an object without members. */
    public static Object read(ObjectReader reader, String contentType, ByteString data) {
        return read(reader, contentType, data, null);
    }

    static Object read(ObjectReader reader, String contentType, ByteString data, @Nullable Supplier<?> initialState) {
        if (!isJson(contentType)) {
            throw Wire.invalid("data", "expected JSON, but the data is " + contentType);
        }
        try {
            byte[] json = data.isEmpty() ? new byte[] {'{', '}'} : data.toByteArray();
            Object value = InitialCollections.read(reader, json, initialState);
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
        if (error instanceof Refusal) {
            return error.getOriginalMessage();
        }
        if (error.getCause() instanceof ClassCastException && !(error instanceof ValueInstantiationException)) {
            return "a value has the wrong class; if the collection is sorted, initialize its field with a comparator";
        }
        if (isMissingPrimitive(error)) {
            return RequiredPrimitives.PROBLEM;
        }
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

    private static boolean isMissingPrimitive(JacksonException error) {
        if (!(error instanceof MismatchedInputException mismatch) || mismatch.getTargetType() == null) {
            return false;
        }
        // Jackson has no exception class for a parameter that Kotlin requires.
        boolean missing = error instanceof InvalidNullException
                || error.getOriginalMessage().startsWith("Missing required");
        return missing && mismatch.getTargetType().isPrimitive();
    }

    /** Returns the properties that a type reads, unless it is not an object with a fixed set of them. */
    public static Optional<List<SettableBeanProperty>> properties(JavaType type) {
        ValueDeserializer<?> deserializer =
                mapper._deserializationContext().findContextualValueDeserializer(type, null);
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

    /** Returns the deserializer of a class, if Jackson creates it from properties or with a builder. */
    public static Optional<BeanDeserializerBase> beanDeserializer(JsonMapper source, Class<?> type) {
        try {
            Object found =
                    source._deserializationContext().findContextualValueDeserializer(source.constructType(type), null);
            return found instanceof BeanDeserializerBase bean ? Optional.of(bean) : Optional.empty();
        } catch (JacksonException e) { // Decoding the class reports this with a path.
            return Optional.empty();
        }
    }

    private static boolean hasDynamicNames(Class<?> type) {
        Stream<AnnotatedElement> fields = Types.members(type).stream().map(Types.Member::field);
        var methods = Stream.of(type.getMethods(), type.getDeclaredMethods()).flatMap(Arrays::stream);
        return Stream.concat(fields, methods)
                .anyMatch(member -> member.isAnnotationPresent(JsonAnySetter.class)
                        || member.isAnnotationPresent(JsonUnwrapped.class));
    }
}
