package io.github.gestadb.internal.data;

import com.google.protobuf.ByteString;
import java.lang.reflect.Array;
import java.nio.ByteBuffer;
import java.util.BitSet;
import java.util.Calendar;
import java.util.Date;
import java.util.DoubleSummaryStatistics;
import java.util.IntSummaryStatistics;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Objects;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicIntegerArray;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicLongArray;
import java.util.concurrent.atomic.DoubleAccumulator;
import java.util.concurrent.atomic.DoubleAdder;
import java.util.concurrent.atomic.LongAccumulator;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BiConsumer;
import java.util.function.Function;

/** Reads and restores the JDK's mutable values that contain no application objects. Many lack {@code equals}. */
final class MutableScalars {
    private record Access(Class<?> type, Function<Object, Object> read, BiConsumer<Object, Object> write) {}

    private static final Access PRIMITIVE_ARRAY = access(
            Object.class,
            MutableScalars::copyArray,
            (array, saved) -> System.arraycopy(saved, 0, array, 0, Array.getLength(saved)));

    @SuppressWarnings("JavaUtilDate") // Applications use it.
    private static final List<Access> TYPES = List.of(
            access(AtomicBoolean.class, AtomicBoolean::get, AtomicBoolean::set),
            access(AtomicInteger.class, AtomicInteger::get, AtomicInteger::set),
            access(AtomicLong.class, AtomicLong::get, AtomicLong::set),
            access(LongAdder.class, LongAdder::sum, (adder, saved) -> adder.add(saved - adder.sum())),
            access(StringBuilder.class, Object::toString, (text, saved) -> text.replace(0, text.length(), saved)),
            access(StringBuffer.class, Object::toString, (text, saved) -> text.replace(0, text.length(), saved)),
            access(Date.class, date -> (Date) date.clone(), (date, saved) -> date.setTime(saved.getTime())),
            access(Calendar.class, time -> (Calendar) time.clone(), (time, saved) -> time.setTime(saved.getTime())),
            observed(DoubleAdder.class),
            observed(DoubleAccumulator.class),
            observed(LongAccumulator.class),
            observed(AtomicIntegerArray.class),
            observed(AtomicLongArray.class),
            observed(IntSummaryStatistics.class),
            observed(LongSummaryStatistics.class),
            observed(DoubleSummaryStatistics.class),
            observed(StringJoiner.class),
            access(ByteBuffer.class, bytes -> ByteString.copyFrom(bytes.duplicate()), (bytes, saved) -> {}),
            access(BitSet.class, bits -> (BitSet) bits.clone(), (bits, saved) -> {
                bits.clear();
                bits.or(saved);
            }));

    private static final ClassValue<Optional<Access>> ACCESS =
            Types.cache(type -> type.isArray() && type.getComponentType().isPrimitive()
                    ? Optional.of(PRIMITIVE_ARRAY)
                    : TYPES.stream()
                            .filter(access -> access.type().isAssignableFrom(type))
                            .findFirst());

    private MutableScalars() {}

    @SuppressWarnings("unchecked") // write receives what read has returned.
    private static <T, C> Access access(Class<T> type, Function<T, C> read, BiConsumer<T, C> write) {
        return new Access(
                type,
                value -> read.apply(type.cast(value)),
                (value, saved) -> write.accept(type.cast(value), (C) saved));
    }

    /** Describes a class whose text reveals a change, but which cannot be restored from it. */
    private static Access observed(Class<?> type) {
        return new Access(type, Object::toString, (value, saved) -> {});
    }

    static boolean includes(Class<?> type) {
        return ACCESS.get(type).isPresent();
    }

    /** Returns a copy of the content, for use with {@link Objects#deepEquals}. */
    static Object content(Object value) {
        return ACCESS.get(value.getClass()).orElseThrow().read().apply(value);
    }

    /** Restores as much as the class permits. The caller must compare the result. */
    static void restore(Object value, Object content) {
        ACCESS.get(value.getClass()).orElseThrow().write().accept(value, content);
    }

    private static Object copyArray(Object array) {
        int length = Array.getLength(array);
        Object copy = Array.newInstance(array.getClass().getComponentType(), length);
        System.arraycopy(array, 0, copy, 0, length);
        return copy;
    }
}
