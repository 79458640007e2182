package io.github.gestadb.tests;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.test.GestaExtension;
import io.github.gestadb.test.GestaNode;
import java.io.File;
import java.io.IOException;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

@ExtendWith(GestaExtension.class)
class PortableEngineTest {
    @Test
    void connectsWithoutAccessToNetty(GestaNode node) throws Exception {
        var loader = new WithoutNetty(); // It stays open, because the client's threads may still load classes.
        Class<?> program = loader.loadClass(ShadedJarTest.Program.class.getName());
        assertEquals(1L, program.getMethod("revision", String.class).invoke(null, node.address()));
        assertTrue(loader.refused, "the SDK must have looked for Netty");
    }

    /** Loads the SDK again, and hides the transport's classes from it, but not from gRPC. */
    private static final class WithoutNetty extends URLClassLoader {
        volatile boolean refused;

        WithoutNetty() throws IOException {
            super(new URL[0], getPlatformClassLoader());
            for (String entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
                addURL(Path.of(entry).toUri().toURL());
            }
        }

        @Override
        protected Class<?> findClass(String name) throws ClassNotFoundException {
            if (name.contains(".netty.")) {
                refused = true;
                throw new ClassNotFoundException(name);
            }
            return name.startsWith("io.github.gestadb.") ? super.findClass(name) : Class.forName(name);
        }
    }
}
