package io.github.gestadb.internal.data;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Objects.requireNonNull;

import com.google.protobuf.Timestamp;
import com.google.protobuf.UnsafeByteOperations;
import io.github.gestadb.Data;
import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaException;
import io.github.gestadb.v1.Payload;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Checked conversions between Java's types and those of the protocol. */
public final class Wire {
    public static final String TOMBSTONE = "gesta.deleted";

    private Wire() {}

    public static GestaException invalid(String field, String message) {
        return new GestaException(ErrorCode.INVALID, message, Map.of("field", field));
    }

    /** Restores the thread's interrupt status, and returns the error of a call that has written nothing. */
    public static GestaException interrupted() {
        Thread.currentThread().interrupt();
        return new GestaException(ErrorCode.UNAVAILABLE, "the thread was interrupted");
    }

    /** Returns {@code value}, unless Protobuf would replace a part of it with a question mark. */
    public static String text(String field, String value) {
        if (!isUnicode(requireNonNull(value, field))) {
            throw invalid(field, field + " is not valid Unicode: it has a lone surrogate");
        }
        return value;
    }

    public static List<String> texts(String field, String... values) {
        return Arrays.stream(values).map(value -> text(field, value)).toList();
    }

    /** Returns an idempotency key. The server would treat an empty one as absent. */
    public static String id(String id) {
        if (id.isEmpty()) {
            throw invalid("id", "an ID must not be empty; omit it to get a random one");
        }
        return text("id", id);
    }

    static boolean isUnicode(String value) {
        for (int i = 0; i < value.length(); i++) {
            if (Character.isSurrogate(value.charAt(i))) {
                return UTF_8.newEncoder().canEncode(value);
            }
        }
        return true;
    }

    public static long unsigned(String field, long value) {
        if (value < 0) {
            throw invalid(field, field + " must not be negative, got " + value);
        }
        return value;
    }

    public static int unsigned(String field, int value) {
        return (int) unsigned(field, (long) value);
    }

    /** Returns a timeout of at most a year, so that deadlines cannot overflow. */
    public static Duration timeout(Duration timeout) {
        if (timeout.isNegative() || timeout.isZero()) {
            throw invalid("timeout", "a timeout must be positive, got " + timeout);
        }
        return Collections.min(List.of(timeout, Duration.ofDays(365)));
    }

    /** Returns the longest prefix that has at most {@code maxBytes} in UTF-8. */
    public static String truncate(String text, int maxBytes) {
        byte[] bytes = text.getBytes(UTF_8);
        int end = Math.min(bytes.length, maxBytes);
        while (end < bytes.length && (bytes[end] & 0xc0) == 0x80) {
            end--;
        }
        return new String(bytes, 0, end, UTF_8);
    }

    public static com.google.protobuf.Duration duration(Duration duration) {
        return com.google.protobuf.Duration.newBuilder()
                .setSeconds(unsigned("duration", duration.toSeconds()))
                .setNanos(duration.toNanosPart())
                .build();
    }

    public static Timestamp timestamp(Instant time) {
        return Timestamp.newBuilder()
                .setSeconds(time.getEpochSecond())
                .setNanos(time.getNano())
                .build();
    }

    public static Instant instant(Timestamp time) {
        return Instant.ofEpochSecond(time.getSeconds(), time.getNanos());
    }

    public static Instant instant(long unixNanos) {
        return Instant.EPOCH.plusNanos(unixNanos);
    }

    public static Optional<Instant> instantIf(boolean present, Timestamp time) {
        return present ? Optional.of(instant(time)) : Optional.empty();
    }

    public static long unixNanos(Instant time) {
        if (!time.isAfter(Instant.EPOCH) || time.isAfter(instant(Long.MAX_VALUE))) {
            throw invalid("time", "the time must be between the years 1970 and 2262, got " + time);
        }
        return Duration.between(Instant.EPOCH, time).toNanos();
    }

    public static Payload payload(Data data) {
        return Payload.newBuilder()
                .setContentType(data.contentType())
                .setType(data.messageType())
                .setData(UnsafeByteOperations.unsafeWrap(data.bytes()))
                .build();
    }
}
