package io.github.gestadb.internal.transport;

import com.google.protobuf.Message;
import io.github.gestadb.GestaException;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * A call with one result. Its request is built once, so that every attempt has the same IDs.
 *
 * @param ids the IDs with which the application can repeat a write
 * @param parser converts the response, on one of the application's threads
 */
public record Call<T>(
        Method<?> method,
        Message request,
        Effect effect,
        List<String> ids,
        Fallback fallback,
        Function<Message, T> parser) {
    /** What repeating a call would do. */
    public enum Effect {
        READ,
        IDEMPOTENT_WRITE,
        WRITE
    }

    /** Handles an error that is normally final. */
    public interface Fallback {
        /** Returns the request with which to try again, or null. */
        @Nullable
        Message after(Message request, GestaException error);
    }

    @SuppressWarnings("unchecked") // The method has decoded the response.
    public static <R extends Message, T> Call<T> of(
            Effect effect, Method<R> method, Message request, Function<R, T> parser) {
        return new Call<>(
                method, request, effect, List.of(), (sent, error) -> null, response -> parser.apply((R) response));
    }

    public Call<T> withIds(List<String> ids) {
        return new Call<>(method, request, effect, ids, fallback, parser);
    }

    public Call<T> withFallback(Fallback fallback) {
        return new Call<>(method, request, effect, ids, fallback, parser);
    }
}
