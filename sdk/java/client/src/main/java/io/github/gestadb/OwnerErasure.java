package io.github.gestadb;

import io.github.gestadb.internal.data.Wire;
import java.time.Instant;
import java.util.List;
import java.util.Optional;

/**
 * The receipt for all erasures of one owner, or the preview of one.
 *
 * @param state as in {@link Erasure}, or empty in a preview
 * @param mustRepeat whether the state cannot advance without another request
 * @param warnings what the search may have missed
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
    /** The totals in one topic. {@code revealingKeys} counts the keys that contain the owner's ID and more. */
    public record Topic(String name, long streams, long events, long sharedStreams, long revealingKeys) {}

    static OwnerErasure of(io.github.gestadb.v1.OwnerErasure receipt) {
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
                Erasure.Copy.listOf(receipt.getHoldersList()),
                receipt.getWarningsList(),
                Caller.of(receipt.getCaller()));
    }
}
