package io.github.gestadb.internal.data;

import java.util.AbstractMap;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Records the mutable parts of a state, in order to detect and undo a decider's changes. It compares references, so it
 * depends neither on the state's {@code equals} and {@code hashCode}, nor on what a snapshot preserves.
 *
 * <p>A field that is not stored may refer to an object that other threads use, such as a cache. Such objects are only
 * watched: a change is detected, but never undone.
 */
public final class Checkpoint {
    private interface Watched {
        boolean changed();
    }

    private interface Part extends Watched {
        /** Reports whether the change affects a snapshot. */
        default boolean changedData() {
            return changed();
        }

        void restore();

        /** Reports whether the part still works after its content has been restored. */
        default boolean isConsistent() {
            return true;
        }
    }

    /** An object behind a field of {@code owner} that is not stored. */
    private record Unstored(Object value, Class<?> owner) {}

    private final Object state;
    private final List<Part> parts = new ArrayList<>(4);
    private final List<Part> lazyProperties = new ArrayList<>();
    private final List<Watched> watched = new ArrayList<>();
    private final List<Object> pending = new ArrayList<>(4);
    private final List<Unstored> unstored = new ArrayList<>();
    private final Visited visited = new Visited();
    private final OptionalInt hash;
    private int size;

    private Checkpoint(Object state, Layout layout) {
        this.state = state;
        save(state, layout);
        while (!pending.isEmpty()) {
            Object next = pending.remove(pending.size() - 1);
            save(next, Layout.of(next));
        }
        while (!unstored.isEmpty()) {
            watch(unstored.remove(unstored.size() - 1));
        }
        // Otherwise the hash code is computed only after a change, from the restored state.
        this.hash = watched.isEmpty() ? OptionalInt.empty() : OptionalInt.of(state.hashCode());
    }

    /** Returns a checkpoint, or null if the state is immutable. */
    public static @Nullable Checkpoint of(Object state) {
        Layout layout = Layout.of(state);
        return layout.kind() == Layout.Kind.IMMUTABLE ? null : new Checkpoint(state, layout);
    }

    /** Returns the number of fields and elements that were recorded. */
    public int size() {
        return size;
    }

    public boolean changed() {
        return anyChanged(parts) || anyChanged(lazyProperties) || anyChanged(watched);
    }

    /** Reports whether a stored value has changed, as opposed to a cache. */
    public boolean changedData() {
        return parts.stream().anyMatch(Part::changedData);
    }

    /** Reports whether the state's own hash code has changed. The changes remain. */
    public boolean changedHashCode() {
        if (hash.isPresent() || !Types.overrides(state.getClass(), "hashCode")) {
            return hash.isPresent() && hash.getAsInt() != state.hashCode();
        }
        int current = state.hashCode();
        var changes = new Checkpoint(state, Layout.of(state));
        restoreParts();
        int original = state.hashCode();
        changes.restoreParts();
        return current != original;
    }

    /** Undoes the changes, and reports whether that was possible. */
    public boolean undo() {
        if (anyChanged(watched)) {
            return false;
        }
        restoreParts();
        return !changed() && parts.stream().allMatch(Part::isConsistent);
    }

    /** Restores elements before their collections, which may hash or sort them. */
    private void restoreParts() {
        lazyProperties.forEach(Part::restore);
        for (int i = parts.size() - 1; i >= 0; i--) {
            if (parts.get(i).changed()) {
                parts.get(i).restore();
            }
        }
    }

    private static boolean anyChanged(List<? extends Watched> candidates) {
        for (int i = 0; i < candidates.size(); i++) {
            if (candidates.get(i).changed()) {
                return true;
            }
        }
        return false;
    }

    private void save(Object value, Layout layout) {
        switch (layout.kind()) {
            case CONTAINER -> saveContainer(value, layout);
            case OBJECT -> saveObject(value, layout);
            case SCALAR -> parts.add(new Scalar(value));
            case CLOSED -> watched.add(() -> true);
            case IMMUTABLE -> {}
        }
    }

    private void saveContainer(Object container, Layout layout) {
        var content = new Content(container);
        size += content.saved.length;
        int before = pending.size();
        Class<?> immutable = null; // Consecutive elements usually have the same class.
        for (Object element : content.saved) {
            if (element == null || element.getClass() == immutable || Types.isCommonScalar(element)) {
                continue;
            }
            if (Layout.isImmutable(element)) {
                immutable = element.getClass();
            } else {
                pending.add(element);
            }
        }
        if (pending.size() > before && !visited.isFirstVisit(container)) {
            pending.subList(before, pending.size()).clear();
        } else if (!Containers.isConstant(container)) {
            parts.add(content);
            if (!layout.slots().isEmpty()) {
                watched.add(new Fields(container, layout));
            }
        }
    }

    private void saveObject(Object value, Layout layout) {
        if (!(value instanceof Record)) {
            if (!visited.isFirstVisit(value)) {
                return;
            }
            parts.add(new Fields(value, layout));
            size += layout.slots().size();
        }
        for (Layout.Slot slot : layout.slots()) {
            Object field = slot.flat() ? null : slot.get(value);
            if (field == null) {
                continue;
            }
            if (slot.stored()) {
                pending.add(field);
            } else if (slot.lazy()) {
                Saved cache =
                        field instanceof AtomicReference ? new Content(field) : new Fields(field, Layout.of(field));
                lazyProperties.add(cache);
                follow(cache, value.getClass());
            } else {
                unstored.add(new Unstored(field, value.getClass()));
            }
        }
    }

    private void watch(Unstored next) {
        Object value = next.value();
        Layout layout = Layout.of(value);
        // Following the objects of other libraries, such as a logger, could reach the whole heap.
        boolean followed = switch (layout.kind()) {
            case OBJECT ->
                hasSameOrigin(value, next.owner()) || hasSameOrigin(value, state.getClass()) || isKotlinDelegate(value);
            case CONTAINER, SCALAR -> true;
            case IMMUTABLE, CLOSED -> false;
        };
        if (!followed || !visited.isFirstVisit(value)) {
            return;
        }
        try {
            if (layout.kind() == Layout.Kind.SCALAR) {
                watched.add(new Scalar(value));
                return;
            }
            Saved saved = layout.kind() == Layout.Kind.OBJECT ? new Fields(value, layout) : new Content(value);
            watched.add(saved);
            size += saved.saved.length;
            follow(saved, next.owner());
        } catch (RuntimeException e) { // Another thread is modifying it.
            watched.add(() -> true);
        }
    }

    private void follow(Saved parent, Class<?> owner) {
        for (Object child : parent.saved) {
            if (!Layout.isImmutable(child)) {
                unstored.add(new Unstored(child, owner));
            }
        }
    }

    private static boolean hasSameOrigin(Object value, Class<?> type) {
        return value.getClass().getProtectionDomain().equals(type.getProtectionDomain());
    }

    private static boolean isKotlinDelegate(Object value) {
        return value.getClass().getPackageName().equals("kotlin.properties");
    }

    /** Compares references, except that reading a primitive boxes it each time. */
    @SuppressWarnings("ReferenceEquality")
    private static boolean same(@Nullable Object a, @Nullable Object b) {
        return a == b || (a != null && Types.isBuiltIn(a.getClass()) && Layout.isImmutable(a) && a.equals(b));
    }

    private record Scalar(Object value, Object saved) implements Part {
        Scalar(Object value) {
            this(value, MutableScalars.content(value));
        }

        @Override
        public boolean changed() {
            return !Objects.deepEquals(saved, MutableScalars.content(value));
        }

        @Override
        public void restore() {
            MutableScalars.restore(value, saved);
        }
    }

    private abstract static class Saved implements Part {
        final Object target;
        final Object[] saved;

        Saved(Object target, Object[] saved) {
            this.target = target;
            this.saved = saved;
        }
    }

    private static final class Content extends Saved {
        Content(Object container) {
            super(container, Containers.content(container));
        }

        @Override
        public boolean changed() {
            try {
                return target instanceof AbstractMap<?, ?> map ? differs(map) : differs(Containers.content(target));
            } catch (RuntimeException e) { // Another thread is modifying it, or it is a view that is no longer valid.
                return true;
            }
        }

        private boolean differs(Map<?, ?> map) {
            if (2 * map.size() != saved.length) {
                return true;
            }
            int next = 0;
            for (Map.Entry<?, ?> entry : map.entrySet()) {
                if (!same(saved[next], entry.getKey()) || !same(saved[next + 1], entry.getValue())) {
                    return true;
                }
                next += 2;
            }
            return false;
        }

        private boolean differs(Object[] content) {
            return !Arrays.equals(saved, content, (a, b) -> same(a, b) ? 0 : 1);
        }

        @Override
        public void restore() {
            Containers.fill(target, saved);
        }

        /** A key that was removed, changed and added again may have the same position, but another hash code. */
        @Override
        public boolean isConsistent() {
            if (!(target instanceof Set || target instanceof Map)) {
                return true;
            }
            Collection<?> keys = Containers.keys(target);
            return keys.stream().allMatch(key -> Layout.isImmutable(key) || keys.contains(key));
        }
    }

    private static final class Fields extends Saved {
        private final List<Layout.Slot> slots;

        Fields(Object owner, Layout layout) {
            super(owner, new Object[layout.slots().size()]);
            this.slots = layout.slots();
            Arrays.setAll(saved, i -> slots.get(i).get(owner));
        }

        private boolean differs(int index) {
            return !same(saved[index], slots.get(index).get(target));
        }

        @Override
        public boolean changed() {
            for (int i = 0; i < saved.length; i++) {
                if (differs(i)) {
                    return true;
                }
            }
            return false;
        }

        @Override
        public boolean changedData() {
            return IntStream.range(0, saved.length).anyMatch(i -> slots.get(i).stored() && differs(i));
        }

        @Override
        public void restore() {
            IntStream.range(0, saved.length)
                    .filter(this::differs)
                    .forEach(i -> slots.get(i).set(target, saved[i]));
        }
    }
}
