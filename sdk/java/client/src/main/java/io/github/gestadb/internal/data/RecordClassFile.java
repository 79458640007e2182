package io.github.gestadb.internal.data;

import static java.util.stream.Collectors.joining;

import java.io.DataInputStream;
import java.io.IOException;
import java.lang.reflect.RecordComponent;
import java.util.Arrays;
import java.util.HashSet;
import java.util.Set;
import java.util.function.Predicate;
import org.slf4j.LoggerFactory;

/**
 * Reads the annotations of a record's components from its class file (JVM specification, chapter 4). Reflection omits
 * those with the retention CLASS, such as JetBrains', and those whose library is present only at compile time.
 */
final class RecordClassFile {
    private static final int TARGET_FIELD = 0x13;
    private static final int PATH_TYPE_ARGUMENT = 3;

    private final DataInputStream input;
    private final Predicate<String> isWanted;
    private final RecordComponent[] components;
    private final String canonicalConstructor;
    private final Set<String> found = new HashSet<>();
    private final ConstantPool constants;

    private RecordClassFile(Class<?> type, DataInputStream input, Predicate<String> isWanted) throws IOException {
        this.input = input;
        this.constants = new ConstantPool(input);
        this.isWanted = isWanted;
        this.components = type.getRecordComponents();
        this.canonicalConstructor = Arrays.stream(components)
                .map(component -> component.getType().descriptorString())
                .collect(joining("", "<init>(", ")V"));
    }

    /**
     * Returns the names of the components with an annotation whose descriptor matches. It may be on the component, or on
     * its type, field, accessor or constructor parameter. A class without a file has none.
     */
    static Set<String> annotatedComponents(Class<?> type, Predicate<String> isWanted) {
        try (DataInputStream file = ConstantPool.open(type)) {
            return file == null ? Set.of() : new RecordClassFile(type, file, isWanted).read();
        } catch (IOException | RuntimeException e) {
            LoggerFactory.getLogger(RecordClassFile.class)
                    .warn(
                            "cannot read the class file of {}; use annotations with runtime retention",
                            type.getName(),
                            e);
            return Set.of();
        }
    }

    private Set<String> read() throws IOException {
        readMembers(2); // fields
        readMembers(2); // methods
        readAttributes("", "");
        return found;
    }

    private String readString() throws IOException {
        return constants.string(input.readUnsignedShort());
    }

    private void readMembers(int flagBytes) throws IOException {
        for (int left = input.readUnsignedShort(); left > 0; left--) {
            input.skipNBytes(flagBytes);
            String name = readString();
            String descriptor = readString();
            readAttributes(name, descriptor);
        }
    }

    private void readAttributes(String member, String descriptor) throws IOException {
        boolean isMethod = descriptor.startsWith("(");
        boolean hasParameters = isMethod && !descriptor.startsWith("()");
        boolean isVariable = !isMethod && !member.isEmpty();
        for (int left = input.readUnsignedShort(); left > 0; left--) {
            String attribute = readString().replace("RuntimeInvisible", "").replace("RuntimeVisible", "");
            int length = input.readInt();
            if (attribute.equals("Record")) {
                readMembers(0);
            } else if (attribute.equals("Annotations") && !hasParameters) {
                readAnnotations(member);
            } else if (attribute.equals("TypeAnnotations") && isVariable) {
                readTypeAnnotations(member);
            } else if (attribute.equals("ParameterAnnotations") && canonicalConstructor.equals(member + descriptor)) {
                readParameterAnnotations();
            } else {
                input.skipNBytes(length);
            }
        }
    }

    private void readParameterAnnotations() throws IOException {
        int count = input.readUnsignedByte();
        for (int i = 0; i < count; i++) {
            readAnnotations(components[i].getName());
        }
    }

    private void readAnnotations(String member) throws IOException {
        for (int left = input.readUnsignedShort(); left > 0; left--) {
            String annotation = readAnnotation();
            if (isWanted.test(annotation)) {
                found.add(member);
            }
        }
    }

    /** Counts {@code @A byte[]}, which is usually meant for the array, but not {@code List<@A String>}. */
    private void readTypeAnnotations(String member) throws IOException {
        for (int left = input.readUnsignedShort(); left > 0; left--) {
            int target = input.readUnsignedByte();
            if (target != TARGET_FIELD) {
                throw new IOException("unexpected annotation target " + target);
            }
            boolean onTypeArgument = false;
            for (int steps = input.readUnsignedByte(); steps > 0; steps--) {
                onTypeArgument |= input.readUnsignedByte() == PATH_TYPE_ARGUMENT;
                input.skipNBytes(1);
            }
            String annotation = readAnnotation();
            if (!onTypeArgument && isWanted.test(annotation)) {
                found.add(member);
            }
        }
    }

    /** Returns the descriptor of an annotation, and skips its elements. */
    private String readAnnotation() throws IOException {
        String descriptor = readString();
        for (int left = input.readUnsignedShort(); left > 0; left--) {
            input.skipNBytes(2); // name
            skipElementValue();
        }
        return descriptor;
    }

    private void skipElementValue() throws IOException {
        int tag = input.readUnsignedByte();
        switch (tag) {
            case '@' -> readAnnotation();
            case 'e' -> input.skipNBytes(4);
            case '[' -> {
                for (int left = input.readUnsignedShort(); left > 0; left--) {
                    skipElementValue();
                }
            }
            default -> input.skipNBytes(2);
        }
    }
}
