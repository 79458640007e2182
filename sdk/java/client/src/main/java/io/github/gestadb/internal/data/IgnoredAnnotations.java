package io.github.gestadb.internal.data;

import com.fasterxml.jackson.annotation.JsonFormat;
import com.fasterxml.jackson.annotation.JsonIgnore;
import com.fasterxml.jackson.annotation.JsonProperty;
import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Executable;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;
import tools.jackson.databind.annotation.JsonSerialize;
import tools.jackson.databind.introspect.AnnotatedClass;

/** Warns about the annotations of Jackson 2 and other JSON libraries. Applying them would change the stored format. */
final class IgnoredAnnotations {
    private static final String JACKSON_3 = "tools.jackson.databind.annotation.";
    private static final String CLASS = "the class";
    private static final List<String> LIBRARIES = List.of(
            Jackson2.PACKAGE,
            "org.codehaus.jackson.",
            "com.google.gson.",
            "jakarta.json.bind.",
            "javax.json.bind.",
            "com.squareup.moshi.",
            "kotlinx.serialization.",
            "com.alibaba.fastjson",
            "io.micronaut.serde.",
            "com.dslplatform.json.",
            "io.avaje.jsonb.",
            "org.apache.johnzon.");
    private static final Set<String> RENAMING =
            Set.of("SerializedName", "JsonbProperty", "Json", "SerialName", "JSONField");

    private IgnoredAnnotations() {}

    /** Logs one warning for each type of ignored annotation in a class or one of its supertypes. */
    static void report(AnnotatedClass type) {
        report(type.getRawType(), Jackson2.builder(type) != null);
    }

    /** Reports a builder's annotations under its enclosing class, from which Lombok copies them. */
    static void reportBuilder(Class<?> builder) {
        reportDeclared(builder, Objects.requireNonNullElse(builder.getEnclosingClass(), builder), true);
    }

    private static void report(@Nullable Class<?> type, boolean usesBuilder) {
        if (type == null || Types.isPlatform(type)) {
            return;
        }
        reportDeclared(type, type, usesBuilder);
        report(type.getSuperclass(), usesBuilder);
        Arrays.stream(type.getInterfaces()).forEach(parent -> report(parent, usesBuilder));
    }

    private static void reportDeclared(Class<?> type, Class<?> subject, boolean usesBuilder) {
        Map<String, Set<String>> places = new TreeMap<>();
        annotationsByProperty(type).forEach((property, annotations) -> {
            for (Annotation annotation : annotations) {
                if (isIgnored(annotation, annotations, usesBuilder)) {
                    places.computeIfAbsent(annotation.annotationType().getName(), unused -> new TreeSet<>())
                            .add(property);
                }
            }
        });
        places.forEach((name, properties) -> Warnings.once(subject, name, message(name, properties)));
    }

    private static String message(String annotation, Set<String> properties) {
        String replacement = annotation.startsWith(Jackson2.PACKAGE)
                ? "@" + annotation.replace(Jackson2.PACKAGE, JACKSON_3)
                : "the equivalent Jackson annotation";
        return "@%s on %s is ignored, because the SDK uses Jackson 3; add %s, and @JsonAlias if a stored name changes"
                .formatted(annotation, String.join(", ", properties), replacement);
    }

    private static Map<String, Set<Annotation>> annotationsByProperty(Class<?> type) {
        Map<String, Set<Annotation>> found = new TreeMap<>(String.CASE_INSENSITIVE_ORDER);
        BiConsumer<String, AnnotatedElement> add =
                (name, element) -> collect(element, found.computeIfAbsent(name, unused -> new HashSet<>()));
        add.accept(CLASS, type);
        Arrays.stream(type.getDeclaredFields()).forEach(field -> add.accept(field.getName(), field));
        List<Executable> executables = new ArrayList<>(List.of(type.getDeclaredMethods()));
        executables.addAll(List.of(type.getDeclaredConstructors()));
        for (Executable executable : executables) {
            // Kotlin puts a property's annotations on a method named getX$annotations.
            String property = executable.getName().replaceAll("^(get|set|is)(?=\\p{Lu})|\\$annotations$", "");
            add.accept(found.containsKey(property) ? property : executable.getName(), executable);
            Arrays.stream(executable.getParameters()).forEach(parameter -> add.accept(parameter.getName(), parameter));
        }
        return found;
    }

    private static void collect(AnnotatedElement element, Set<Annotation> annotations) {
        for (Annotation annotation : element.getDeclaredAnnotations()) {
            boolean added = annotations.add(annotation);
            if (added && !isForeign(annotation)) {
                collect(annotation.annotationType(), annotations); // It may be a bundle.
            }
        }
    }

    private static boolean isForeign(Annotation annotation) {
        return LIBRARIES.stream().anyMatch(annotation.annotationType().getName()::startsWith);
    }

    private static boolean isIgnored(Annotation annotation, Set<Annotation> neighbors, boolean usesBuilder) {
        if (!isForeign(annotation)) {
            return false;
        }
        String name = annotation.annotationType().getSimpleName();
        if (!annotation.annotationType().getName().startsWith(Jackson2.PACKAGE)) {
            return neighbors.stream().noneMatch(other -> replaces(other, name));
        }
        Set<String> attributes = Jackson2.attributes(annotation).keySet();
        if (usesBuilder && (name.equals("JsonPOJOBuilder") || attributes.equals(Set.of("builder")))) {
            return false;
        }
        return neighbors.stream()
                .filter(other -> other.annotationType().getName().equals(JACKSON_3 + name))
                .map(other -> Jackson2.attributes(other).keySet())
                .noneMatch(current ->
                        attributes.stream().allMatch(old -> old.equals("value") || Jackson2.covers(current, old)));
    }

    private static boolean replaces(Annotation annotation, String foreignName) {
        return annotation instanceof JsonIgnore
                || (annotation instanceof JsonProperty && RENAMING.contains(foreignName))
                || (annotation instanceof JsonFormat && foreignName.endsWith("Format"))
                || (annotation instanceof JsonSerialize && foreignName.endsWith("Adapter"));
    }
}
