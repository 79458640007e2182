package io.github.gestadb.internal.data;

import java.io.DataInputStream;
import java.io.IOException;
import java.lang.invoke.MethodType;
import java.lang.reflect.Executable;
import java.lang.reflect.Method;
import java.nio.ByteBuffer;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Pattern;

/**
 * Recognizes the constructors and setters that only assign their arguments. Any other may refuse a stored value, so a
 * rehearsal reports its type as {@code unchecked}. Reflection cannot distinguish these two records:
 *
 * <pre>{@code
 * record Paid(long cents) {}
 * record Paid(long cents) { Paid { if (cents < 0) throw new IllegalArgumentException(); } }
 * }</pre>
 *
 * <p>Marking every record would fail the pipelines that allow no {@code unchecked} type, and marking none would hide the
 * validation. This class therefore reads the bytecode. The opcodes are in chapter 7 of the JVM specification.
 */
final class Assignments {
    /** Kotlin's null checks, and the usual initial values. An instance method could refuse its receiver. */
    private static final Pattern HARMLESS_CALL =
            Pattern.compile("kotlin/jvm/internal/Intrinsics\\..*|(java|kotlin)/[^(]*\\(\\).*");

    private static final ClassValue<Set<String>> METHODS = Types.cache(Assignments::read);

    private Assignments() {}

    /** Reports whether a constructor or a method is known to accept all arguments. */
    static boolean onlyAssigns(Executable code) {
        String name = code instanceof Method ? code.getName() : "<init>";
        Class<?> result = code instanceof Method method ? method.getReturnType() : void.class;
        String descriptor =
                MethodType.methodType(result, code.getParameterTypes()).descriptorString();
        return METHODS.get(code.getDeclaringClass()).contains(name + descriptor);
    }

    private static Set<String> read(Class<?> type) {
        try (DataInputStream input = ConstantPool.open(type)) {
            if (input == null) {
                return Set.of();
            }
            var constants = new ConstantPool(input);
            readMembers(input, constants); // fields
            return readMembers(input, constants);
        } catch (IOException | RuntimeException e) { // Every method may then validate.
            return Set.of();
        }
    }

    private static Set<String> readMembers(DataInputStream input, ConstantPool constants) throws IOException {
        Set<String> found = new HashSet<>();
        for (int members = input.readUnsignedShort(); members > 0; members--) {
            input.skipNBytes(2); // flags
            String name = constants.string(input.readUnsignedShort());
            String descriptor = constants.string(input.readUnsignedShort());
            for (int attributes = input.readUnsignedShort(); attributes > 0; attributes--) {
                String attribute = constants.string(input.readUnsignedShort());
                var content = ByteBuffer.wrap(input.readNBytes(input.readInt()));
                if (attribute.equals("Code") && isPlain(content.slice(8, content.getInt(4)), constants)) {
                    found.add(name + descriptor);
                }
            }
        }
        return found;
    }

    private static boolean isPlain(ByteBuffer code, ConstantPool constants) {
        int offset = 0;
        while (offset < code.limit()) {
            int opcode = Byte.toUnsignedInt(code.get(offset));
            int length = switch (opcode) {
                case 0x59, 0xb0, 0xb1 -> 1; // dup, areturn, return
                case 0x10, 0x12, 0x15, 0x16, 0x17, 0x18, 0x19 -> 2; // constants and loads
                case 0x11, 0x13, 0x14, 0xb2, 0xb5, 0xbb, 0xc0 -> 3; // constants, getstatic, putfield, new, checkcast
                case 0xb7, 0xb8 -> { // invokespecial, invokestatic
                    String method = constants.method(code.getChar(offset + 1));
                    yield HARMLESS_CALL.matcher(method).matches() ? 3 : 0;
                }
                default -> opcode <= 0x2d ? 1 : 0; // constants and loads without an operand
            };
            if (length == 0) {
                return false;
            }
            offset += length;
        }
        return true;
    }
}
