package io.github.gestadb.tests.values;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;

/** Generates and compiles classes of each style. Each has the static methods initial() and sample(). */
final class ClassGenerator {
    enum Style {
        RECORD,
        PUBLIC_FIELDS,
        BEAN,
        CONSTRUCTOR,
        BUILDER,
        LOMBOK_DATA,
        LOMBOK_VALUE,
        LOMBOK_JACKSONIZED,
        KOTLIN_DATA,
        KOTLIN_DEFAULTS,
        KOTLIN_BEAN;

        boolean isKotlin() {
            return name().startsWith("KOTLIN");
        }
    }

    record Property(String type, String annotation, String initial, String sample) {}

    /** A class, whose properties are named field0, field1 and so on. */
    record Generated(String name, Style style, List<Property> properties, String source) {}

    private static final String HEADER = """
        package generated;
        import com.fasterxml.jackson.annotation.*;
        import java.math.*;
        import java.time.*;
        import java.util.*;
        import java.util.concurrent.*;
        import java.util.concurrent.atomic.*;
        import tools.jackson.databind.annotation.*;
        import static io.github.gestadb.tests.values.Samples.with;
        """;

    private final Random random;
    private final List<String> table;
    private final List<Generated> classes = new ArrayList<>();

    ClassGenerator(long seed) throws Exception {
        random = new Random(seed);
        table = new ArrayList<>(Files.readAllLines(
                Path.of(getClass().getResource("/generated-fields.txt").toURI())));
        table.removeIf(line -> line.startsWith("#"));
    }

    List<Generated> classes() {
        return classes;
    }

    /** Distributes all fields of the table over new classes, and nests an earlier class in some of them. */
    void generate(Style style) {
        Collections.shuffle(table, random);
        for (int i = 0; i < table.size(); i += 4) {
            List<Property> properties = new ArrayList<>();
            table.stream().skip(i).limit(4).forEach(line -> properties.add(parse(line)));
            if (!classes.isEmpty() && random.nextBoolean()) {
                String nested = classes.get(random.nextInt(classes.size())).name();
                properties.add(new Property(nested, "", nested + ".initial()", nested + ".sample()"));
            }
            String name = "Class" + classes.size();
            String source = expand(template(style), properties).replace("$CLASS", name);
            classes.add(new Generated(name, style, properties, source));
        }
    }

    private Property parse(String line) {
        String[] cells = Pattern.compile("\\$N")
                .matcher(line)
                .replaceAll(match -> "" + random.nextInt(100, 1000))
                .split(" *\\| *", -1);
        return new Property(cells[0], cells[1], cells[2], cells[3].replace("$INITIAL", cells[2]));
    }

    /** Repeats each part in square brackets for every property, without a final comma. */
    private static String expand(String template, List<Property> properties) {
        return Pattern.compile("\\[(.*?)]", Pattern.DOTALL).matcher(template).replaceAll(part -> {
            var text = new StringBuilder();
            for (int i = 0; i < properties.size(); i++) {
                Property property = properties.get(i);
                text.append(part.group(1)
                        .replace("$TYPE", property.type())
                        .replace("$FORMAT", property.annotation())
                        .replace("$INITIAL", property.initial())
                        .replace("$SAMPLE", property.sample())
                        .replace("#", Integer.toString(i)));
            }
            return text.toString().replaceAll(",$", "");
        });
    }

    private static String template(Style style) {
        String constructed = """
            public static $CLASS initial() { return new $CLASS([$INITIAL,]); }
            public static $CLASS sample() { return new $CLASS([$SAMPLE,]); } }
            """;
        String assigned = """
            public static $CLASS initial() { return new $CLASS(); }
            public static $CLASS sample() { var value = new $CLASS(); [value.field# = $SAMPLE;] return value; } }
            """;
        String kotlin = """
            val label by lazy { "label" }
            companion object {
                @JvmStatic fun initial() = $CLASS([$INITIAL,])
                @JvmStatic fun sample() = $CLASS([$SAMPLE,]).also { it.label } } }
            """;
        return switch (style) {
            case RECORD -> "public record $CLASS([$FORMAT $TYPE field#,]) {" + constructed;
            case PUBLIC_FIELDS -> "public class $CLASS { [$FORMAT public $TYPE field# = $INITIAL;]" + assigned;
            case BEAN -> """
                public class $CLASS {
                [private $TYPE field# = $INITIAL;
                $FORMAT public $TYPE getField#() { return field#; }
                public void setField#($TYPE value) { field# = value; }]
                public int hashCode() { return 1; }
                public boolean equals(Object other) { return true; }
                """ + assigned;
            case CONSTRUCTOR -> """
                public class $CLASS {
                [private final $TYPE field#; public $TYPE getField#() { return field#; }]
                @JsonCreator public $CLASS([$FORMAT @JsonProperty("field#") $TYPE field#,]) { [this.field# = field#;] }
                """ + constructed;
            case BUILDER -> """
                @JsonDeserialize(builder = $CLASS.Builder.class) public class $CLASS {
                [private final $TYPE mField#; $FORMAT public $TYPE getField#() { return mField#; }]
                private $CLASS([$TYPE field#,]) { [mField# = field#;] }
                public static class Builder {
                    [$TYPE field# = $INITIAL; $FORMAT public Builder withField#($TYPE v) { field# = v; return this; }]
                    public $CLASS build() { return new $CLASS([field#,]); } }
                """ + constructed;
            case LOMBOK_DATA -> """
                @lombok.Data public class $CLASS { [$FORMAT private $TYPE field# = $INITIAL;]
                @lombok.Getter(lazy = true) private final String label = "label".trim();
                """ + assigned;
            case LOMBOK_VALUE -> "@lombok.Value public class $CLASS { [$FORMAT $TYPE field#;]" + constructed;
            case LOMBOK_JACKSONIZED -> """
                @lombok.Value @lombok.Builder @lombok.extern.jackson.Jacksonized
                public class $CLASS { [$FORMAT @lombok.Builder.Default $TYPE field# = $INITIAL;]
                """ + constructed;
            case KOTLIN_DATA -> "data class $CLASS([$FORMAT val field#: $TYPE,]) {" + kotlin;
            case KOTLIN_DEFAULTS -> "class $CLASS([$FORMAT var field#: $TYPE = $INITIAL,]) {" + kotlin;
            case KOTLIN_BEAN -> """
                class $CLASS() { [$FORMAT var field#: $TYPE = $INITIAL;]
                private constructor([value#: $TYPE,]) : this() { [field# = value#;] }
                """ + kotlin;
        };
    }

    private static String toKotlin(String source) {
        return source.replaceAll("\\b(new|static) ", "")
                .replaceAll("\\b(int|Integer)\\b", "Int")
                .replaceAll(": (List|Set|Map|Collection)<", ": Mutable$1<")
                .replaceAll("= \\{(.*?)}", "= [$1]")
                .replace(": long", ": Long")
                .replace(": double", ": Double")
                .replace(": boolean", ": Boolean")
                .replace(": Object", ": Any");
    }

    /** Compiles the classes, which must all be in one language. */
    URLClassLoader compile(Path directory) throws Exception {
        boolean kotlin = classes.get(0).style().isKotlin();
        String classPath = System.getProperty("java.class.path");
        String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
        List<String> command =
                new ArrayList<>(List.of(java, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-cp", classPath));
        command.addAll(
                kotlin
                        ? List.of("org.jetbrains.kotlin.cli.jvm.K2JVMCompiler", "-no-stdlib", "-jvm-target", "25")
                        : List.of("com.sun.tools.javac.Main", "-parameters", "-processorpath", classPath));
        command.addAll(List.of("-nowarn", "-cp", classPath, "-d", directory.toString()));
        for (Generated generated : classes) {
            Path file = directory.resolve(generated.name() + (kotlin ? ".kt" : ".java"));
            String source = HEADER + generated.source();
            Files.writeString(file, kotlin ? toKotlin(source) : source);
            command.add(file.toString());
        }
        Path log = directory.resolve("compiler.log");
        int status = new ProcessBuilder(command)
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start()
                .waitFor();
        assertEquals(0, status, Files.readString(log));
        return new URLClassLoader(
                new URL[] {directory.toUri().toURL()}, getClass().getClassLoader());
    }
}
