package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import io.github.gestadb.internal.data.FailureCodec;
import io.github.gestadb.internal.data.Wire;
import java.time.Instant;
import java.util.Optional;

/**
 * A command or timer that is stored with a decision, and performed after that has been committed.
 *
 * <p>A command is either an {@link EntityCommand}, or one of the deciding entity's own commands, which it sends to
 * itself. In both cases, the target's kind must be listed in {@link EntityBuilder#sends}.
 */
public sealed interface Action {
    /** Returns the timer's name, or an empty string. */
    String name();

    /** Sends a command. Its reply is discarded. */
    static Send send(Object command) {
        return new Send("", Optional.empty(), command, Optional.empty());
    }

    /** Sends a command at a time. It replaces the entity's timer of the same name, unless that is empty. */
    static Send timer(String name, Instant at, Object command) {
        return new Send(name, Optional.of(at), command, Optional.empty());
    }

    /** Cancels a timer. If that has just fired, its command still arrives. */
    static Cancel cancel(String name) {
        return new Cancel(name);
    }

    /** Sends a command, immediately or at a time. */
    record Send(String name, Optional<Instant> at, Object command, Optional<Class<?>> failureCommand)
            implements Action {
        /** Sets the sender's command for a failure: a record whose only component is an {@link ActionFailure}. */
        @CheckReturnValue
        public Send onFailure(Class<?> type) {
            if (!FailureCodec.appliesTo(type)) {
                throw Wire.invalid("onFailure", type.getName() + " must have an ActionFailure as its only component");
            }
            return new Send(name, at, command, Optional.of(type));
        }
    }

    /** Cancels a timer. An unknown name is not an error. */
    record Cancel(String name) implements Action {}
}
