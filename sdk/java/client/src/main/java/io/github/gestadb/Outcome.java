package io.github.gestadb;

import java.util.List;
import java.util.Optional;

/**
 * The result of an accepted command.
 *
 * @param revision the entity's revision after the command
 * @param events the number of events that the command produced
 * @param state the resulting state, with {@link EntityCommand#returningState()}
 * @param overtaken whether another producer of a Kafka-backed topic wrote while the command was decided
 */
public record Outcome<S>(
        StreamId entity,
        long revision,
        int events,
        Optional<Data> reply,
        Optional<S> state,
        String position,
        boolean repeated,
        boolean overtaken)
        implements WriteResult {
    /** Decodes the reply, or fails with {@link ErrorCode#NOT_FOUND} if there is none. */
    public <T> T replyAs(Class<T> type) {
        if (reply.isEmpty()) {
            throw new GestaException(ErrorCode.NOT_FOUND, "the command succeeded, but has no reply");
        }
        return reply.get().as(type);
    }

    @Override
    public List<StreamId> streams() {
        return List.of(entity);
    }
}
