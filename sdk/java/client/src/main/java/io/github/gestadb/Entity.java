package io.github.gestadb;

import io.github.gestadb.internal.entity.Definition;
import java.util.Optional;

/**
 * An entity kind with the state S, the commands C and the events E. Only {@link #builder} can implement it.
 *
 * <pre>{@code
 * Entity.builder("show", Show.class, Command.class, Event.class)
 *         .initial(() -> new Show(100))
 *         .decide(Reserve.class, (show, reserve, context) -> Decision.accept(new Reserved(reserve.seats())))
 *         .fold(Reserved.class, (show, reserved) -> new Show(show.free() - reserved.seats()))
 *         .build();
 * }</pre>
 */
public interface Entity<S, C, E> {
    /** A pure function that decides a command. It may be called again with the same arguments, in any process. */
    @FunctionalInterface
    interface Decider<S, C, E> {
        /** Returns the decision, without modifying the state. An exception fails only this command. */
        Decision<? extends E> decide(S state, C command, CommandContext context);
    }

    /** Starts a definition. The commands and events are usually sealed interfaces, or {@code Message} for Protobuf. */
    static <S, C, E> EntityBuilder<S, C, E> builder(String kind, Class<S> state, Class<C> commands, Class<E> events) {
        return new EntityBuilder<>(kind, state, commands, events);
    }

    /** Returns the kind's name, which is also its topic's. */
    String kind();

    /** Decodes a stored event. The result is empty for a tombstone or an ignored event. */
    Optional<E> decode(RecordedEvent event);

    /** Addresses a command to an entity, for a call, a transaction or an action. */
    default EntityCommand<S> command(String key, C command) {
        return EntityCommand.typed(Definition.of(this), key, command);
    }

    /** Selects an entity's state. */
    default StateQuery<S> state(String key) {
        return StateQuery.typed(Definition.of(this), key);
    }
}
