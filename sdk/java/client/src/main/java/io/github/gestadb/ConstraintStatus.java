package io.github.gestadb;

import java.util.List;

/**
 * The status of a unique constraint. It lists up to 20 keys or groups, if the caller may read the topic.
 *
 * @param state building, valid, violated or unknown
 * @param reason why the constraint cannot become valid now, and the remedy
 * @param duplicates the groups of keys that share a value
 */
public record ConstraintStatus(
        String name,
        String topic,
        String state,
        String reason,
        long checkedEntities,
        long failedEntities,
        List<String> failedKeys,
        List<List<String>> duplicates) {
    /** Returns the conflicts between the constraint and the declared types, such as a field that a build lacks. */
    public List<String> warnings() {
        return duplicates instanceof ListWithWarnings<?> details ? details.warnings : List.of();
    }

    static ConstraintStatus of(io.github.gestadb.v1.ConstraintStatus status) {
        var duplicates = status.getDuplicatesList().stream()
                .map(group -> List.copyOf(group.getKeysList()))
                .toList();
        return new ConstraintStatus(
                status.getName(),
                status.getTopic(),
                status.getState(),
                status.getReason(),
                status.getCheckedEntities(),
                status.getFailedEntities(),
                status.getFailedKeysList(),
                new ListWithWarnings<>(duplicates, status.getWarningsList(), List.of()));
    }
}
