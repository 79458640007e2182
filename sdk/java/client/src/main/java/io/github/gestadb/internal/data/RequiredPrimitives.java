package io.github.gestadb.internal.data;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.BeanDescription;
import tools.jackson.databind.BeanProperty;
import tools.jackson.databind.DeserializationConfig;
import tools.jackson.databind.DeserializationContext;
import tools.jackson.databind.ValueDeserializer;
import tools.jackson.databind.deser.CreatorProperty;
import tools.jackson.databind.deser.ValueDeserializerModifier;
import tools.jackson.databind.deser.jdk.NumberDeserializers;
import tools.jackson.databind.deser.std.DelegatingDeserializer;
import tools.jackson.databind.exc.MismatchedInputException;

/**
 * Refuses a new command that lacks a primitive constructor parameter, which would otherwise become zero. Stored data is
 * exempt, because it may be older than the parameter and cannot be corrected.
 */
final class RequiredPrimitives extends ValueDeserializerModifier {
    /** The reader attribute that enables the check. */
    static final Object ENFORCED = new Object();

    static final String PROBLEM = "a value is required; to default to zero or false, annotate the parameter with"
            + " @JsonSetter(nulls = Nulls.AS_EMPTY), or in Kotlin give it a default value";

    private static final long serialVersionUID = 1;

    @Override
    public ValueDeserializer<?> modifyDeserializer(
            DeserializationConfig config, BeanDescription.Supplier bean, ValueDeserializer<?> standard) {
        boolean applies = bean.getBeanClass().isPrimitive() && standard.handledType() != null;
        return applies ? new Required(standard, null) : standard;
    }

    private static boolean mayBeAbsent(DeserializationContext context, CreatorProperty parameter) {
        Class<?> owner = parameter.getMember().getDeclaringClass();
        Optional<Types.Member> field = Types.members(owner).stream()
                .filter(member -> member.name().equals(parameter.getName()))
                .findFirst();
        JsonInclude own = field.map(member -> Types.annotation(member.field(), JsonInclude.class))
                .orElse(parameter.getAnnotation(JsonInclude.class));
        JsonInclude inclusion =
                own == null ? context.introspectClassAnnotations(owner).getAnnotation(JsonInclude.class) : own;
        JsonProperty property = parameter.getAnnotation(JsonProperty.class);
        return parameter.isIgnorable()
                || (property != null && property.access() == JsonProperty.Access.READ_ONLY)
                || (inclusion != null && inclusion.value() == JsonInclude.Include.NON_DEFAULT)
                || field.filter(Types.Member::ignored).isPresent();
    }

    private static final class Required extends DelegatingDeserializer {
        /** The name of the required parameter, or null if a command may omit it. */
        private final @Nullable String parameter;

        Required(ValueDeserializer<?> standard, @Nullable String parameter) {
            super(standard);
            this.parameter = parameter;
        }

        @Override
        protected ValueDeserializer<?> newDelegatingInstance(ValueDeserializer<?> standard) {
            return new Required(standard, parameter);
        }

        @Override
        public ValueDeserializer<?> createContextual(DeserializationContext context, @Nullable BeanProperty property) {
            var standard = context.handleSecondaryContextualization(
                    _delegatee, property, context.constructType(handledType()));
            if (!(property instanceof CreatorProperty creator) || creator.getMember() == null) {
                return standard;
            }
            boolean hasOwnRule = creator.getMetadata().getValueNulls() != null;
            return new Required(standard, hasOwnRule || mayBeAbsent(context, creator) ? null : creator.getName());
        }

        @Override
        public Object getAbsentValue(DeserializationContext context) {
            if (parameter == null) {
                return standardAbsentValue(context);
            }
            if (context.getAttribute(ENFORCED) != null) {
                throw missing(parameter);
            }
            try {
                return standardAbsentValue(context);
            } catch (MismatchedInputException e) {
                throw missing(parameter);
            }
        }

        /**
         * Jackson 3.1 refuses a missing int as it refuses null, but 3.3 returns 0. A bean with "int limit = 5" would
         * then read {} as 0, because BeanDefaults supplies the 5 only after a refusal.
         */
        private Object standardAbsentValue(DeserializationContext context) {
            return isJacksons(_delegatee) ? getNullValue(context) : super.getAbsentValue(context);
        }

        private static boolean isJacksons(ValueDeserializer<?> deserializer) {
            return deserializer instanceof DelegatingDeserializer wrapper
                    ? isJacksons(wrapper.getDelegatee())
                    : deserializer.getClass().getEnclosingClass() == NumberDeserializers.class;
        }

        private static Refusal missing(String name) {
            String remedy =
                    "; Jackson names the getter " + name + "() without its prefix, so add @JsonProperty to the field";
            return new Refusal(name.matches("is\\p{Lu}.*") ? PROBLEM + remedy : PROBLEM);
        }
    }
}
