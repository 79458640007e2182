package io.github.gestadb.internal.data;

import java.util.Collections;
import java.util.IdentityHashMap;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** The objects that a traversal has reached. It allocates its table on first use, since most values need none. */
final class Visited {
    private @Nullable Set<Object> objects;

    /** Records an object, and reports whether it is new. */
    boolean isFirstVisit(Object value) {
        if (objects == null) {
            objects = Collections.newSetFromMap(new IdentityHashMap<>());
        }
        return objects.add(value);
    }
}
