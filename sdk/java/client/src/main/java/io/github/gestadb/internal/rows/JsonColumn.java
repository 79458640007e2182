package io.github.gestadb.internal.rows;

import java.util.EnumSet;
import java.util.Set;
import java.util.function.Function;
import java.util.regex.Pattern;
import tools.jackson.core.JsonParser;
import tools.jackson.core.JsonToken;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.ValueInstantiator;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.jsontype.TypeDeserializer;
import tools.jackson.databind.type.LogicalType;

/** Reads a list, a map or an object also from text that contains JSON, which is what SQL's JSON functions return. */
final class JsonColumn extends DelegatingDeserializer {
    private static final Set<LogicalType> STRUCTURED =
            EnumSet.of(LogicalType.Array, LogicalType.Collection, LogicalType.Map, LogicalType.POJO);
    private static final Pattern START = Pattern.compile("\\s*[\\[{]");

    private JsonColumn(ValueDeserializer<?> standard) {
        super(standard);
    }

    /** Adds the conversion to the deserializer of a structured type, unless that has its own way to read text. */
    static ValueDeserializer<?> wrap(ValueDeserializer<?> standard) {
        return STRUCTURED.contains(standard.logicalType()) && !readsText(standard)
                ? new JsonColumn(standard)
                : standard;
    }

    private static boolean readsText(ValueDeserializer<?> deserializer) {
        if (deserializer instanceof DelegatingDeserializer wrapper) {
            return readsText(wrapper.getDelegatee());
        }
        ValueInstantiator creator =
                deserializer instanceof ValueInstantiator.Gettable source ? source.getValueInstantiator() : null;
        return creator != null && (creator.canCreateFromString() || creator.canCreateUsingDelegate());
    }

    @Override
    protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> standard) {
        return new JsonColumn(standard);
    }

    @Override
    public Object deserialize(JsonParser input, DeserializationContext context) {
        return read(input, context, json -> super.deserialize(json, context));
    }

    @Override
    public Object deserialize(JsonParser input, DeserializationContext context, Object target) {
        return read(input, context, json -> super.deserialize(json, context, target));
    }

    @Override
    public Object deserializeWithType(JsonParser input, DeserializationContext context, TypeDeserializer types) {
        return read(input, context, json -> super.deserializeWithType(json, context, types));
    }

    private Object read(JsonParser input, DeserializationContext context, Function<JsonParser, Object> decode) {
        if (!input.hasToken(JsonToken.VALUE_STRING)
                || !START.matcher(input.getString()).lookingAt()) {
            return decode.apply(input);
        }
        try (JsonParser json = context.createParser(input.getString())) {
            json.nextToken();
            Object value = decode.apply(json);
            JsonToken trailing = json.nextToken();
            return trailing == null ? value : context.reportInputMismatch(this, "text follows the JSON value");
        }
    }
}
