package io.github.gestadb.test;

import io.github.gestadb.GestaClient;
import java.util.function.Supplier;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;

/**
 * Provides parameters of the types {@link GestaNode} and {@link GestaClient} in JUnit 5.12 or later. The tests of a
 * class share one node. Each has its own client, which is closed afterwards together with its handlers.
 */
public final class GestaExtension implements ParameterResolver {
    private static final ExtensionContext.Namespace NAMESPACE = ExtensionContext.Namespace.create(GestaExtension.class);

    /** Provides a client for each test also to constructors, which by default have the context of their class. */
    @Override
    public ExtensionContextScope getTestInstantiationExtensionContextScope(ExtensionContext root) {
        return ExtensionContextScope.TEST_METHOD;
    }

    @Override
    public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
        Class<?> type = parameter.getParameter().getType();
        return type == GestaNode.class || type == GestaClient.class;
    }

    @Override
    public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
        ExtensionContext testClass = context;
        while (testClass.getTestMethod().isPresent()) {
            testClass = testClass.getParent().orElseThrow();
        }
        var node = (GestaNode) resource(testClass, GestaNode.class, GestaNode::start);
        if (parameter.getParameter().getType() == GestaNode.class) {
            return node;
        }
        return resource(context, context.getUniqueId(), node::newClient);
    }

    private static AutoCloseable resource(ExtensionContext owner, Object key, Supplier<AutoCloseable> create) {
        return owner.getStore(NAMESPACE)
                .getOrComputeIfAbsent(key, absent -> new Resource(create.get()), Resource.class)
                .value();
    }

    @SuppressWarnings("deprecation") // JUnit 5.12, which Spring Boot 3 uses, does not close an AutoCloseable.
    private record Resource(AutoCloseable value) implements AutoCloseable, ExtensionContext.Store.CloseableResource {
        @Override
        public void close() throws Exception {
            value.close();
        }
    }
}
