package io.github.gestadb;

import java.util.List;

/** The result of a transaction, with one outcome for each command. */
public record TransactionResult(List<Outcome<?>> outcomes, String position, boolean repeated) implements WriteResult {
    /** Returns the entities that have new events, or all of them if none has. */
    @Override
    public List<StreamId> streams() {
        boolean wrote = outcomes.stream().anyMatch(outcome -> outcome.events() > 0);
        return outcomes.stream()
                .filter(outcome -> !wrote || outcome.events() > 0)
                .map(Outcome::entity)
                .distinct()
                .toList();
    }
}
