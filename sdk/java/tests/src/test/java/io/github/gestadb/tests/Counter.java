package io.github.gestadb.tests;

import io.github.gestadb.Action;
import io.github.gestadb.ActionFailure;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.EntityCommand;
import java.time.Duration;

/** An entity that the tests share. */
record Counter(long total) {
    sealed interface Command {}

    record Add(long amount) implements Command {}

    record Forward(String to, long amount, Duration delay) implements Command {}

    record Returned(ActionFailure failure) implements Command {}

    record Added(long amount) {}

    static Entity<Counter, Command, Added> kind(String name) {
        return Entity.builder(name, Counter.class, Command.class, Added.class)
                .initial(() -> new Counter(0))
                .sends(name)
                .snapshotEvery(2)
                .decide(Add.class, (counter, add, context) -> {
                    long total = counter.total() + add.amount();
                    return total < 0
                            ? Decision.reject("negative", "too low")
                            : Decision.accept(new Added(add.amount())).withReply(total);
                })
                .decide(Forward.class, (counter, forward, context) -> {
                    var add = EntityCommand.of(name, forward.to(), "Add", new Add(forward.amount()));
                    var timer = Action.timer("forward", context.now().plus(forward.delay()), add);
                    return Decision.accept(new Added(0)).withActions(timer.onFailure(Returned.class));
                })
                .decide(Returned.class, (counter, returned, context) -> Decision.accept(new Added(100)))
                .envelope((event, encoded, context) -> encoded.withTags("key:" + context.key()))
                .fold((counter, added) -> new Counter(counter.total() + added.amount()))
                .build();
    }
}
