package io.github.gestadb.internal.data;

import com.fasterxml.jackson.annotation.JsonCreator;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import com.fasterxml.jackson.annotation.Nulls;
import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Field;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.annotation.JsonDeserialize;
import tools.jackson.databind.annotation.JsonPOJOBuilder;
import tools.jackson.databind.cfg.MapperConfig;
import tools.jackson.databind.introspect.Annotated;
import tools.jackson.databind.introspect.AnnotatedClass;
import tools.jackson.databind.introspect.AnnotatedConstructor;
import tools.jackson.databind.introspect.AnnotatedParameter;
import tools.jackson.databind.introspect.JacksonAnnotationIntrospector;

/**
 * Makes record components required, and stores the variant of a sealed type. Annotations override both.
 * It also handles the annotations that Jackson 3 does not know.
 */
final class Conventions extends JacksonAnnotationIntrospector {
    private static final long serialVersionUID = 1;
    private static final Set<Class<?>> OPTIONAL =
            Set.of(Optional.class, OptionalInt.class, OptionalLong.class, OptionalDouble.class);

    /** The Python SDK uses the same property. */
    @JsonTypeInfo(use = JsonTypeInfo.Id.SIMPLE_NAME, property = "_gesta_type")
    private interface Tagged {}

    private final Jackson2.Refuse refuse;

    Conventions(Jackson2.Refuse refuse) {
        this.refuse = refuse;
    }

    @Override
    public JsonTypeInfo.@Nullable Value findPolymorphicTypeInfo(MapperConfig<?> config, Annotated element) {
        JsonTypeInfo.Value explicit = super.findPolymorphicTypeInfo(config, element);
        boolean sealed = element instanceof AnnotatedClass && Types.isSealed(element.getRawType());
        if (explicit == null && sealed && !element.hasAnnotation(JsonDeserialize.class)) {
            return JsonTypeInfo.Value.from(Tagged.class.getAnnotation(JsonTypeInfo.class));
        }
        return explicit;
    }

    @Override
    public @Nullable Object findSerializer(MapperConfig<?> config, Annotated element) {
        reportIgnored(element);
        // The keyUsing of a class that is not a map applies where the class is a key.
        boolean hasParts = !(element instanceof AnnotatedClass) || Containers.includes(element.getRawType());
        for (var part : hasParts ? List.of(Jackson2.VALUE, Jackson2.CONTENT, Jackson2.KEYS) : List.of(Jackson2.VALUE)) {
            Object refusal = Jackson2.refusal(element, part, refuse);
            if (refusal != null) {
                return refusal;
            }
        }
        return super.findSerializer(config, element);
    }

    @Override
    public @Nullable Object findKeySerializer(MapperConfig<?> config, Annotated element) {
        reportIgnored(element);
        Object own = super.findKeySerializer(config, element);
        return own == null ? Jackson2.refusal(element, Jackson2.KEYS, refuse) : own;
    }

    @Override
    public @Nullable Object findNullSerializer(MapperConfig<?> config, Annotated element) {
        Object own = super.findNullSerializer(config, element);
        return own == null ? Jackson2.refusal(element, Jackson2.NULLS, refuse) : own;
    }

    @Override
    public @Nullable Object findDeserializer(MapperConfig<?> config, Annotated element) {
        reportIgnored(element);
        return super.findDeserializer(config, element);
    }

    private static void reportIgnored(Annotated element) {
        if (element instanceof AnnotatedClass type) {
            IgnoredAnnotations.report(type);
        }
    }

    @Override
    public @Nullable Class<?> findPOJOBuilder(MapperConfig<?> config, AnnotatedClass type) {
        Class<?> own = super.findPOJOBuilder(config, type);
        return own == null ? Jackson2.builder(type) : own;
    }

    @Override
    public JsonPOJOBuilder.@Nullable Value findPOJOBuilderConfig(MapperConfig<?> config, AnnotatedClass builder) {
        IgnoredAnnotations.reportBuilder(builder.getRawType());
        JsonPOJOBuilder.Value own = super.findPOJOBuilderConfig(config, builder);
        return own == null ? Jackson2.builderConfig(builder) : own;
    }

    @Override
    public @Nullable Object findValueInstantiator(MapperConfig<?> config, AnnotatedClass type) {
        Object own = super.findValueInstantiator(config, type);
        return own == null ? SortedCollections.instantiator(type.getRawType()) : own;
    }

    /** A constant is stored by name, unless the enum's creator recognizes only its {@code toString()}. */
    @Override
    public String[] findEnumValues(MapperConfig<?> config, AnnotatedClass type, Enum<?>[] constants, String[] names) {
        String[] stored = super.findEnumValues(config, type, constants, names);
        if (type.getFactoryMethods().stream().noneMatch(method -> method.hasAnnotation(JsonCreator.class))) {
            return stored;
        }
        for (int i = 0; i < constants.length; i++) {
            Enum<?> constant = constants[i];
            if (stored[i] == null
                    && !decodesTo(constant.name(), constant)
                    && decodesTo(constant.toString(), constant)) {
                stored[i] = constant.toString();
            }
        }
        return stored;
    }

    private static boolean decodesTo(String text, Enum<?> constant) {
        try {
            return constant.equals(Json.lenientMapper().convertValue(text, constant.getDeclaringClass()));
        } catch (RuntimeException e) { // The creator refuses the text.
            return false;
        }
    }

    @Override
    public JsonSetter.Value findSetterInfo(MapperConfig<?> config, Annotated element) {
        JsonSetter.Value explicit = super.findSetterInfo(config, element);
        Types.Member component = component(element);
        if (component == null || explicit.nonDefaultValueNulls() != null) {
            return explicit;
        }
        if (component.ignored()) {
            return element.getRawType().isPrimitive() ? explicit.withValueNulls(Nulls.AS_EMPTY) : explicit;
        }
        return isOptional(component.field()) ? explicit : explicit.withValueNulls(Nulls.FAIL);
    }

    /** Returns the record component that a parameter of a canonical constructor sets. */
    private static Types.@Nullable Member component(Annotated element) {
        if (!(element instanceof AnnotatedParameter parameter
                && parameter.getOwner() instanceof AnnotatedConstructor constructor)) {
            return null;
        }
        Class<?> owner = parameter.getDeclaringClass();
        RecordComponent[] components = owner.getRecordComponents();
        boolean kotlin = hasAnnotation(owner, "Metadata"); // Jackson's Kotlin module enforces nullability itself.
        if (components == null || components.length != constructor.getParameterCount() || kotlin) {
            return null;
        }
        String name = components[parameter.getIndex()].getName();
        return Types.members(owner).stream()
                .filter(member -> member.field().getName().equals(name))
                .findFirst()
                .orElseThrow();
    }

    private static boolean isOptional(Field field) {
        return OPTIONAL.contains(field.getType()) || Nullability.isNullable(field);
    }

    private static boolean hasAnnotation(AnnotatedElement element, String simpleName) {
        return Arrays.stream(element.getAnnotations())
                .map(Annotation::annotationType)
                .anyMatch(type -> type.getSimpleName().equals(simpleName));
    }
}
