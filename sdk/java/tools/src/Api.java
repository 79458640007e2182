import com.sun.source.util.JavacTask;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import javax.lang.model.element.Element;
import javax.lang.model.element.ExecutableElement;
import javax.lang.model.element.Modifier;
import javax.lang.model.element.Parameterizable;
import javax.lang.model.element.TypeElement;
import javax.lang.model.element.VariableElement;
import javax.lang.model.type.DeclaredType;
import javax.lang.model.type.TypeMirror;
import javax.lang.model.util.ElementFilter;
import javax.lang.model.util.Elements;
import javax.tools.ToolProvider;

/**
 * Prints the public API of the classes in the given directories, for {@code tools/sdk api}.
 *
 * <p>Each line is one fact that a program can depend on, so a breaking change removes a line. Packages named
 * {@code internal} are omitted.
 */
public final class Api {
    private final Set<String> lines = new TreeSet<>();

    public static void main(String[] directories) throws IOException {
        List<String> options = List.of("-nowarn", "-classpath", String.join(File.pathSeparator, directories));
        var task = (JavacTask) ToolProvider.getSystemJavaCompiler().getTask(null, null, null, options, null, null);
        Elements elements = task.getElements();
        Api api = new Api();
        for (String directory : directories) {
            for (String name : publicPackages(Path.of(directory))) {
                elements.getPackageElement(name).getEnclosedElements().forEach(type -> api.describe(name, type));
            }
        }
        if (api.lines.isEmpty()) {
            throw new IllegalArgumentException("no public classes in " + List.of(directories) + "; compile them first");
        }
        api.lines.forEach(System.out::println);
    }

    private static List<String> publicPackages(Path root) throws IOException {
        try (Stream<Path> files = Files.walk(root)) {
            return files.filter(file -> file.toString().endsWith(".class"))
                    .map(file -> root.relativize(file.getParent()).toString().replace(File.separatorChar, '.'))
                    .filter(name -> !(name + ".").contains(".internal."))
                    .distinct()
                    .toList();
        }
    }

    private void describe(String owner, Element element) {
        if (!isVisible(element)) {
            return;
        }
        String name = owner + "." + element.getSimpleName();
        if (element instanceof TypeElement type) {
            describeType(name, type);
        } else if (element instanceof ExecutableElement method) {
            describeMethod(name, method);
        } else if (element instanceof VariableElement field && field.getKind().isField()) {
            Object value = field.getConstantValue();
            add(name, field.getModifiers() + " " + field.asType() + (value == null ? "" : " = " + value));
        }
    }

    private void describeType(String name, TypeElement type) {
        add(name, type.getModifiers() + " " + type.getKind() + bounds(type));
        if (!type.getRecordComponents().isEmpty()) {
            add(name, "has the components " + type.getRecordComponents());
        }
        if (type.getModifiers().contains(Modifier.SEALED)) {
            add(name, "permits " + sorted(type.getPermittedSubclasses().stream()));
        } else if (type.getModifiers().contains(Modifier.ABSTRACT)) {
            // Another abstract method or interface would break the application's implementations.
            List<ExecutableElement> methods = ElementFilter.methodsIn(type.getEnclosedElements());
            List<String> required = sorted(methods.stream().filter(Api::isRequired));
            add(name, "requires " + required + " and " + sorted(type.getInterfaces().stream()));
        }
        describeMembers(name, type);
    }

    private void describeMembers(String name, TypeElement type) {
        type.getEnclosedElements().forEach(member -> describe(name, member));
        describeSupertype(name, type.getSuperclass());
        type.getInterfaces().forEach(parent -> describeSupertype(name, parent));
    }

    private void describeSupertype(String name, TypeMirror parent) {
        if (parent instanceof DeclaredType declared) {
            add(name, "extends " + parent);
            if (!isVisible(declared.asElement())) {
                describeMembers(name, (TypeElement) declared.asElement());
            }
        }
    }

    private void describeMethod(String name, ExecutableElement method) {
        Stream<Modifier> modifiers = method.getModifiers().stream().filter(m -> m != Modifier.SYNCHRONIZED);
        String signature = modifiers.toList() + " " + method.getReturnType() + " " + method + bounds(method);
        add(name, method.getThrownTypes().isEmpty() ? signature : signature + " throws " + method.getThrownTypes());
        if (method.getDefaultValue() != null) {
            add(name, "defaults to " + method.getDefaultValue());
        }
    }

    private void add(String name, String fact) {
        // Only newer JDKs read type annotations from class files.
        lines.add(name + ": " + fact.replaceAll(" ?@[\\w.]+ (?=\\[|\\.)|@[\\w.]+ ", ""));
    }

    private static String bounds(Parameterizable element) {
        StringBuilder text = new StringBuilder();
        element.getTypeParameters().forEach(p -> text.append(", " + p + " extends " + p.getBounds()));
        return text.toString();
    }

    private static List<String> sorted(Stream<?> values) {
        return values.map(Object::toString).sorted().toList();
    }

    private static boolean isRequired(ExecutableElement method) {
        return method.getModifiers().contains(Modifier.ABSTRACT) && method.getDefaultValue() == null;
    }

    private static boolean isVisible(Element element) {
        Set<Modifier> modifiers = element.getModifiers();
        return modifiers.contains(Modifier.PUBLIC) || modifiers.contains(Modifier.PROTECTED);
    }
}
