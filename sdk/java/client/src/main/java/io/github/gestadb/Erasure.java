package io.github.gestadb;

import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.ErasureHolder;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.slf4j.LoggerFactory;

/**
 * The receipt for an erased stream.
 *
 * @param state requested, removed (unreadable) or erased (in no node's files)
 * @param revision the revision of the tombstone
 * @param due the time at which files are rewritten
 */
public record Erasure(
        StreamId stream,
        String state,
        long events,
        long revision,
        long undeliveredActions,
        boolean repeated,
        Optional<Instant> requested,
        Optional<Instant> due,
        List<Copy> copies,
        Optional<Caller> caller) {
    private static final WarningLog WARNINGS = new WarningLog(LoggerFactory.getLogger(Erasure.class));

    /** A location, such as a backup or a sink, that may still have the events. */
    public record Copy(String kind, String name, String reason) {
        static List<Copy> listOf(List<ErasureHolder> copies) {
            return copies.stream()
                    .map(copy -> new Copy(copy.getKind(), copy.getName(), copy.getReason()))
                    .toList();
        }
    }

    /** Returns the problems that the state does not show, such as a stalled backup that lacks the request. */
    public List<String> warnings() {
        return copies instanceof ListWithWarnings<?> details ? details.warnings : List.of();
    }

    /** Returns a stable code for each warning. Older nodes send none. */
    public List<String> warningCodes() {
        return copies instanceof ListWithWarnings<?> details ? details.warningCodes : List.of();
    }

    static Erasure of(io.github.gestadb.v1.Erasure receipt) {
        WARNINGS.report(receipt.getTopic(), receipt.getWarningsList(), receipt.getWarningCodesList());
        return new Erasure(
                new StreamId(receipt.getTopic(), receipt.getKey()),
                receipt.getState(),
                receipt.getEvents(),
                receipt.getRevision(),
                receipt.getUndeliveredActions(),
                receipt.getBefore(),
                Wire.instantIf(receipt.hasRequested(), receipt.getRequested()),
                Wire.instantIf(receipt.hasDue(), receipt.getDue()),
                new ListWithWarnings<>(
                        Copy.listOf(receipt.getHoldersList()),
                        receipt.getWarningsList(),
                        receipt.getWarningCodesList()),
                Caller.of(receipt.getCaller()));
    }
}
