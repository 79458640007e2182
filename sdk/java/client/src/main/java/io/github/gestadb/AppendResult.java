package io.github.gestadb;

import java.util.List;

/**
 * The result of an append or a deletion.
 *
 * @param revisions the new revision of each stream
 * @param overtaken whether another producer of a Kafka-backed topic wrote first, so that no expectation was enforced
 */
public record AppendResult(
        List<StreamId> streams, List<Long> revisions, String position, boolean repeated, boolean overtaken)
        implements WriteResult {
    /** Returns the new revision of the first stream. */
    public long revision() {
        return revisions.get(0);
    }
}
