package io.github.gestadb.internal.data;

import java.io.ByteArrayInputStream;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.InputStream;
import org.jspecify.annotations.Nullable;

/** The names in a class file (JVM specification, section 4.4). */
final class ConstantPool {
    private final String[] strings;

    /** The one or two 16-bit indexes of each entry that refers to others. */
    private final int[] references;

    /** Reads a class file up to its fields. */
    ConstantPool(DataInputStream input) throws IOException {
        input.skipNBytes(8); // magic number and version
        strings = new String[input.readUnsignedShort()];
        references = new int[strings.length];
        for (int i = 1; i < strings.length; i++) {
            int tag = input.readUnsignedByte();
            switch (tag) {
                case 1 -> strings[i] = input.readUTF();
                case 7, 8, 16, 19, 20 -> references[i] = input.readUnsignedShort();
                case 15 -> input.skipNBytes(3);
                case 3, 4, 9, 10, 11, 12, 17, 18 -> references[i] = input.readInt();
                case 5, 6 -> { // A long or a double takes two entries.
                    input.skipNBytes(8);
                    i++;
                }
                default -> throw new IOException("unknown constant tag " + tag);
            }
        }
        input.skipNBytes(6); // flags, class and superclass
        input.skipNBytes(2L * input.readUnsignedShort()); // interfaces
    }

    /** Returns the content of a class's file, or null if it has none. */
    static @Nullable DataInputStream open(Class<?> type) throws IOException {
        try (InputStream file = type.getResourceAsStream("/" + type.getName().replace('.', '/') + ".class")) {
            return file == null ? null : new DataInputStream(new ByteArrayInputStream(file.readAllBytes()));
        }
    }

    String string(int index) {
        return strings[index];
    }

    /** Returns a method in the form {@code java/lang/Object.<init>()V}. */
    String method(int index) {
        int owner = references[references[index] >>> 16];
        int nameAndType = references[references[index] & 0xffff];
        return strings[owner] + "." + strings[nameAndType >>> 16] + strings[nameAndType & 0xffff];
    }
}
