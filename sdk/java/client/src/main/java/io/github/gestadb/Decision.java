package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/** The result of deciding a command for an entity with the events E. */
public sealed interface Decision<E> {
    /** Accepts the command with these events, which may be none. */
    @SafeVarargs
    static <E> Accepted<E> accept(E... events) {
        return acceptAll(List.of(events));
    }

    /** Accepts the command with a list of events. */
    static <E> Accepted<E> acceptAll(List<? extends E> events) {
        return new Accepted<>(List.copyOf(events), List.of(), Optional.empty(), false);
    }

    /** Accepts the command with only a reply. */
    static <E> Accepted<E> reply(Object reply) {
        return Decision.<E>accept().withReply(reply);
    }

    /** Refuses the command. The caller receives a {@link RejectedException}. */
    static <E> Rejected<E> reject(String code, String message) {
        return reject(code, message, Map.of());
    }

    /** Refuses the command, with details for the caller. */
    static <E> Rejected<E> reject(String code, String message, Map<String, String> details) {
        return new Rejected<>(code, message, Map.copyOf(details));
    }

    /** Asks for the command again after a delay of up to a minute, within the caller's timeout. */
    static <E> Deferred<E> retryAfter(Duration delay, String reason) {
        return new Deferred<>(delay, reason);
    }

    /** An accepted command. Its events and actions are stored atomically. */
    @CheckReturnValue
    record Accepted<E>(List<E> events, List<Action> actions, Optional<Object> reply, boolean deletes)
            implements Decision<E> {
        /** Sets the reply, which is any value that {@link Data#of} accepts. */
        public Accepted<E> withReply(Object value) {
            return new Accepted<>(events, actions, Optional.of(value), deletes);
        }

        /** Adds actions. They require an event or a deletion. */
        public Accepted<E> withActions(Action... more) {
            List<Action> all = Stream.concat(actions.stream(), Stream.of(more)).toList();
            return new Accepted<>(events, all, reply, deletes);
        }

        /** Deletes the entity after its events. */
        public Accepted<E> andDelete() {
            return new Accepted<>(events, actions, reply, true);
        }
    }

    /** A refused command. */
    record Rejected<E>(String code, String message, Map<String, String> details) implements Decision<E> {}

    /** A command that cannot be decided yet. */
    record Deferred<E>(Duration delay, String reason) implements Decision<E> {}
}
