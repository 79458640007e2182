package io.github.gestadb.internal.rows;

import io.github.gestadb.internal.data.Json;
import io.github.gestadb.internal.data.Types;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.JacksonModule;
import tools.jackson.databind.ObjectReader;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.SettableBeanProperty;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.deser.bean.BuilderBasedDeserializer;
import tools.jackson.databind.ext.jdk8.OptionalIntDeserializer;
import tools.jackson.databind.ext.jdk8.OptionalLongDeserializer;
import tools.jackson.databind.json.JsonMapper;
import tools.jackson.databind.module.SimpleModule;
import tools.jackson.databind.type.ArrayType;
import tools.jackson.databind.type.CollectionType;
import tools.jackson.databind.type.MapType;

/** The Jackson configuration for rows: that of stored data, with the conversions of a JDBC driver. */
public final class RowJson {
    private record Mappers(JsonMapper ofData, JsonMapper ofRows) {}

    private static volatile @Nullable Mappers cached;

    private RowJson() {}

    public static ObjectReader readerFor(Class<?> type) {
        JsonMapper ofData = Json.mapper();
        Mappers mappers = cached;
        if (mappers == null || !mappers.ofData().equals(ofData)) {
            mappers = new Mappers(ofData, withConversions(ofData));
            cached = mappers;
        }
        return mappers.ofRows().readerFor(type);
    }

    /** Returns the names of the fields that columns can set, unless the type is a single value. */
    public static Optional<List<String>> fields(Class<?> type) {
        if (TimeColumn.supports(type)) { // Jackson treats java.sql.Time as a bean.
            return Optional.empty();
        }
        return Json.properties(Json.mapper().constructType(type))
                .or(() -> builderProperties(type))
                .map(all -> all.stream().map(SettableBeanProperty::getName).toList());
    }

    private static Optional<List<SettableBeanProperty>> builderProperties(Class<?> type) {
        return Json.beanDeserializer(Json.mapper(), type)
                .filter(BuilderBasedDeserializer.class::isInstance)
                .map(builder -> {
                    List<SettableBeanProperty> properties = new ArrayList<>();
                    builder.properties().forEachRemaining(properties::add);
                    return properties.stream()
                            .filter(property -> !addsElement(type, property))
                            .toList();
                });
    }

    /** Recognizes the method that Lombok's {@code @Singular} generates. Neither class has a field of its name. */
    private static boolean addsElement(Class<?> type, SettableBeanProperty property) {
        Class<?> builder = property.getMember().getDeclaringClass();
        String name = property.getMember().getName();
        return name.equals(property.getName())
                && !Types.hasField(type, name)
                && !Types.hasField(builder, name)
                && Stream.of(builder.getMethods())
                        .anyMatch(method -> method.getName().matches("clear.+"));
    }

    private static JsonMapper withConversions(JsonMapper mapper) {
        var rows = new SimpleModule("gesta-rows").setDeserializerModifier(new Conversions());
        // Jackson does not pass these deserializers to modifiers.
        addScalar(rows, OptionalInt.class, new OptionalIntDeserializer());
        addScalar(rows, OptionalLong.class, new OptionalLongDeserializer());
        // The modifier of the first module runs last, so that its deserializers see each value first.
        List<JacksonModule> modules = new ArrayList<>();
        modules.add(rows);
        return mapper.rebuild()
                .withModules(modules::add)
                .removeAllModules()
                .addModules(modules)
                .build();
    }

    @SuppressWarnings("unchecked") // ScalarColumn returns instances of the type.
    private static void addScalar(SimpleModule module, Class<?> type, ValueDeserializer<?> standard) {
        module.addDeserializer((Class<Object>) type, new ScalarColumn(standard, type));
    }

    private static final class Conversions extends ValueDeserializerModifier {
        private static final long serialVersionUID = 1;

        @Override
        public ValueDeserializer<?> modifyDeserializer(
                DeserializationConfig config, BeanDescription.Supplier bean, ValueDeserializer<?> standard) {
            Class<?> type = bean.getBeanClass();
            if (TimeColumn.supports(type)) {
                return new TimeColumn(standard, type, false);
            }
            return ScalarColumn.supports(type) ? new ScalarColumn(standard, type) : JsonColumn.wrap(standard);
        }

        @Override
        public ValueDeserializer<?> modifyArrayDeserializer(
                DeserializationConfig config,
                ArrayType type,
                BeanDescription.Supplier bean,
                ValueDeserializer<?> standard) {
            return type.hasRawClass(char[].class) ? standard : JsonColumn.wrap(standard);
        }

        @Override
        public ValueDeserializer<?> modifyCollectionDeserializer(
                DeserializationConfig config,
                CollectionType type,
                BeanDescription.Supplier bean,
                ValueDeserializer<?> standard) {
            return JsonColumn.wrap(standard);
        }

        @Override
        public ValueDeserializer<?> modifyMapDeserializer(
                DeserializationConfig config,
                MapType type,
                BeanDescription.Supplier bean,
                ValueDeserializer<?> standard) {
            return JsonColumn.wrap(standard);
        }
    }
}
