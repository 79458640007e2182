package io.github.gestadb;

import io.github.gestadb.internal.data.Wire;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import org.slf4j.LoggerFactory;

/**
 * The receipt for all erasures of one owner, or the preview of one.
 *
 * @param state as in {@link Erasure}, or empty in a preview
 * @param mustRepeat whether the state cannot advance without another request
 * @param warnings what was not searched or could not be attributed; an erased receipt can have warnings
 */
public record OwnerErasure(
        String ownership,
        String owner,
        String state,
        boolean mustRepeat,
        Optional<Instant> requested,
        List<Topic> topics,
        List<Erasure.Copy> copies,
        List<String> warnings,
        Optional<Caller> caller) {
    private static final WarningLog WARNINGS = new WarningLog(LoggerFactory.getLogger(OwnerErasure.class));

    /** The totals in one topic. {@code revealingKeys} counts the keys that contain the owner's ID and more. */
    public record Topic(String name, long streams, long events, long sharedStreams, long revealingKeys) {}

    /** Returns a stable code for each warning. Older nodes send none. */
    public List<String> warningCodes() {
        return copies instanceof ListWithWarnings<?> details ? details.warningCodes : List.of();
    }

    static OwnerErasure of(io.github.gestadb.v1.OwnerErasure receipt) {
        WARNINGS.report(
                receipt.getOwnership() + "/" + receipt.getOwner(),
                receipt.getWarningsList(),
                receipt.getWarningCodesList());
        var topics = receipt.getTopicsList().stream()
                .map(topic -> new Topic(
                        topic.getTopic(),
                        topic.getStreams(),
                        topic.getEvents(),
                        topic.getSharedStreams(),
                        topic.getRevealingKeys()))
                .toList();
        return new OwnerErasure(
                receipt.getOwnership(),
                receipt.getOwner(),
                receipt.getState(),
                receipt.getMustRepeat(),
                Wire.instantIf(receipt.hasRequested(), receipt.getRequested()),
                topics,
                new ListWithWarnings<>(
                        Erasure.Copy.listOf(receipt.getHoldersList()),
                        receipt.getWarningsList(),
                        receipt.getWarningCodesList()),
                receipt.getWarningsList(),
                Caller.of(receipt.getCaller()));
    }
}
