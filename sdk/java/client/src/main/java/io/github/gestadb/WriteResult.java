package io.github.gestadb;

import java.util.List;

/** The durable result of a write. */
public sealed interface WriteResult permits AppendResult, Outcome, TransactionResult {
    /** Returns a position that includes the write, for {@link Query#after} and {@link Read#after}. */
    String position();

    /** Reports whether the write was a duplicate, so that this is the first result. */
    boolean repeated();

    /** Returns the streams that the write addressed. */
    List<StreamId> streams();
}
