package io.github.gestadb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.github.gestadb.GestaClient;
import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import java.io.File;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.Collections;
import java.util.Enumeration;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(GestaExtension.class)
class ShadedJarTest {
    /**
     * Stays open and reachable. gRPC's threads load classes after the client has closed, and unloading this copy of
     * Netty would unregister the native methods that the servers of other tests use.
     */
    static ClassLoader loader;

    @Test
    void connectsWithoutServiceFiles(GestaNode node) throws Exception {
        loader = new WithoutServiceFiles();
        Class<?> program = loader.loadClass(Program.class.getName());
        Thread thread = Thread.currentThread();
        ClassLoader previous = thread.getContextClassLoader();
        thread.setContextClassLoader(program.getClassLoader());
        try {
            assertEquals(1L, program.getMethod("revision", String.class).invoke(null, node.address()));
        } finally {
            thread.setContextClassLoader(previous);
        }
    }

    public static final class Program {
        record Placed() {}

        private Program() {}

        public static long revision(String address) {
            try (GestaClient gesta = GestaClient.builder().addresses(address).build()) {
                gesta.append("orders", "o-1", new Placed());
                return gesta.head("orders", "o-1").revision();
            }
        }
    }

    /** Loads the class path again, without the files that shading can drop. */
    private static final class WithoutServiceFiles extends URLClassLoader {
        WithoutServiceFiles() throws IOException {
            super(new URL[0], getPlatformClassLoader());
            for (String entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
                addURL(Path.of(entry).toUri().toURL());
            }
        }

        @Override
        public Enumeration<URL> findResources(String name) throws IOException {
            boolean dropped = name.startsWith("META-INF/services/io.grpc.");
            return dropped ? Collections.emptyEnumeration() : super.findResources(name);
        }
    }
}
