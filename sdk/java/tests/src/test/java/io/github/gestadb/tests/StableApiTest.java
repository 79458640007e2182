package io.github.gestadb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.GestaClient;
import io.github.gestadb.spring.GestaProperties;
import io.github.gestadb.test.GestaNode;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.FileSystem;
import java.nio.file.FileSystems;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.springframework.asm.AnnotationVisitor;
import org.springframework.asm.ClassReader;
import org.springframework.asm.ClassVisitor;
import org.springframework.asm.FieldVisitor;
import org.springframework.asm.MethodVisitor;
import org.springframework.asm.Opcodes;

/** An application chooses the version of gRPC and its transport, so the SDK may link only to gRPC's stable API. */
class StableApiTest {
    private static final Pattern PRIVATE = Pattern.compile("io/(netty|grpc/(internal|netty|okhttp))/");
    private static final Set<String> MARKERS = Set.of("Lio/grpc/Internal;", "Lio/grpc/ExperimentalApi;");

    // The tags of the constant pool, from section 4.4 of the JVM specification.
    private static final int CLASS_TAG = 7;
    private static final Set<Integer> MEMBER_TAGS = Set.of(9, 10, 11);

    /** Stands for the class itself in place of a member's name and descriptor. */
    private static final String TYPE = "";

    private record Use(String owner, String member) {}

    private final Map<String, Declarations> classes = new HashMap<>();

    @Test
    void linksOnlyToStableApis() throws Exception {
        Set<Use> uses = new HashSet<>();
        for (Class<?> module : List.of(GestaClient.class, GestaNode.class, GestaProperties.class)) {
            Path location = Path.of(
                    module.getProtectionDomain().getCodeSource().getLocation().toURI());
            try (FileSystem jar = Files.isDirectory(location) ? null : FileSystems.newFileSystem(location);
                    Stream<Path> files = Files.walk(jar == null ? location : jar.getPath("/"))) {
                for (Path file :
                        files.filter(path -> path.toString().endsWith(".class")).toList()) {
                    uses.addAll(usesIn(new ClassReader(Files.readAllBytes(file))));
                }
            }
        }
        assertTrue(uses.contains(new Use("io/grpc/ClientCall", "halfClose()V")), "the scan must find the SDK's calls");
        assertEquals(Set.of(), unstable(uses));
    }

    @Test
    void detectsUnstableApis() throws IOException {
        assertEquals(
                Set.of(
                        "io/grpc/InternalStatus",
                        "io/grpc/internal/GrpcUtil",
                        "io/grpc/ManagedChannel enterIdle()V",
                        "io/grpc/ManagedChannel resetConnectBackoff()V"),
                unstable(usesIn(new ClassReader(Offender.class.getName()))));
    }

    abstract static class Offender extends io.grpc.ManagedChannel {
        final List<Class<?>> types = List.of(io.grpc.InternalStatus.class, io.grpc.internal.GrpcUtil.class);

        @Override
        public void enterIdle() {
            resetConnectBackoff();
        }
    }

    /** Returns what a class refers to, and its own members, which may override others. */
    private List<Use> usesIn(ClassReader file) {
        List<Use> uses = new ArrayList<>();
        char[] buffer = new char[file.getMaxStringLength()];
        for (int i = 1; i < file.getItemCount(); i++) {
            int offset = file.getItem(i);
            int tag = offset == 0 ? 0 : file.readByte(offset - 1); // A long or a double has two slots.
            if (tag == CLASS_TAG) {
                uses.add(new Use(file.readUTF8(offset, buffer), TYPE));
            } else if (MEMBER_TAGS.contains(tag)) {
                int name = file.getItem(file.readUnsignedShort(offset + 2));
                String member = file.readUTF8(name, buffer) + file.readUTF8(name + 2, buffer);
                uses.add(new Use(file.readClass(offset, buffer), member));
            }
        }
        String name = file.getClassName();
        classes.computeIfAbsent(name, Declarations::read).members.forEach(member -> uses.add(new Use(name, member)));
        return uses;
    }

    private Set<String> unstable(Iterable<Use> uses) {
        Set<String> found = new TreeSet<>();
        uses.forEach(use -> check(use.owner(), use.member(), found));
        return found;
    }

    private void check(String owner, String member, Set<String> found) {
        if (PRIVATE.matcher(owner).lookingAt()) {
            found.add(owner);
        } else if (owner.startsWith("io/grpc/") || owner.startsWith("io/github/gestadb/")) {
            Declarations declared = classes.computeIfAbsent(owner, Declarations::read);
            if (declared.marked.contains(member)) {
                found.add((owner + " " + member).strip());
            }
            declared.parents.forEach(parent -> check(parent, member, found));
        }
    }

    /** The members of a class and their markers, which reflection cannot see. */
    private static final class Declarations extends ClassVisitor {
        final List<String> parents = new ArrayList<>();
        final List<String> members = new ArrayList<>();
        final Set<String> marked = new HashSet<>();

        private Declarations() {
            super(Opcodes.ASM9);
        }

        static Declarations read(String name) {
            try {
                var file = new ClassReader(name);
                var declared = new Declarations();
                declared.parents.add(file.getSuperName());
                declared.parents.addAll(List.of(file.getInterfaces()));
                file.accept(declared, ClassReader.SKIP_CODE);
                return declared;
            } catch (IOException e) {
                throw new UncheckedIOException(name, e);
            }
        }

        private AnnotationVisitor annotate(String member, String annotation) {
            if (MARKERS.contains(annotation)) {
                marked.add(member);
            }
            return null;
        }

        @Override
        public AnnotationVisitor visitAnnotation(String annotation, boolean visible) {
            return annotate(TYPE, annotation);
        }

        @Override
        public FieldVisitor visitField(int access, String name, String type, String signature, Object value) {
            return new FieldVisitor(api) {
                @Override
                public AnnotationVisitor visitAnnotation(String annotation, boolean visible) {
                    return annotate(name + type, annotation);
                }
            };
        }

        @Override
        public MethodVisitor visitMethod(int access, String name, String type, String signature, String[] thrown) {
            members.add(name + type);
            return new MethodVisitor(api) {
                @Override
                public AnnotationVisitor visitAnnotation(String annotation, boolean visible) {
                    return annotate(name + type, annotation);
                }
            };
        }
    }
}
