package io.github.gestadb.tests.values;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.protobuf.ByteString;
import io.github.gestadb.Data;
import io.github.gestadb.Decision;
import io.github.gestadb.Entity;
import io.github.gestadb.EntityBuilder;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.internal.entity.SessionCache;
import io.github.gestadb.internal.entity.Tasks;
import io.github.gestadb.v1.Command;
import io.github.gestadb.v1.EntityState;
import io.github.gestadb.v1.Result;
import io.github.gestadb.v1.ServerFrame;
import io.github.gestadb.v1.Task;
import io.github.gestadb.v1.TaskBase;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.Supplier;

/** Runs the handler's code for a state class without a server. */
final class Handler {
    record Change(boolean fail) {}

    record Inspect() {}

    private Handler() {}

    static <S> Definition<S, Object, Object> kind(Supplier<S> initial) {
        return Definition.of(builder(initial).build());
    }

    @SuppressWarnings("unchecked")
    static <S> EntityBuilder<S, Object, Object> builder(Supplier<S> initial) {
        return Entity.builder("kind", (Class<S>) initial.get().getClass(), Object.class, Object.class)
                .initial(initial);
    }

    static <S> S reload(Supplier<S> initial, S state) {
        var kind = kind(initial);
        EntityState snapshot = kind.encodeState(state, 1, false);
        assertTrue(kind.isComplete(snapshot), "the state takes no snapshot");
        return kind.decodeState(snapshot);
    }

    static <S> S load(Supplier<S> initial, String json) {
        return kind(initial)
                .decodeState(EntityState.newBuilder()
                        .setType("kind")
                        .setData(ByteString.copyFromUtf8(json))
                        .build());
    }

    /**
     * Asserts that the next command does not see what a rejected or failed one has changed.
     *
     * @return true if the change was undone, and false if the state was dropped
     */
    static <S> boolean assertNoTrace(Supplier<S> initial, Consumer<S> change, Function<S, String> print, boolean fail) {
        var kind = Definition.of(builder(initial)
                .decide(Change.class, (state, command, context) -> {
                    change.accept(state);
                    return command.fail() ? null : Decision.reject("changed", "");
                })
                .decide(Inspect.class, (state, command, context) -> Decision.reject("state", print.apply(state)))
                .build());
        var tasks = new Tasks(Map.of("kind", kind), new SessionCache(1), false);
        Command inspect = command("Inspect", "{}");
        Result result = run(tasks, TaskBase.TASK_BASE_COLD, command("Change", "{\"fail\":" + fail + "}"), inspect);
        assertEquals("", result.getFailure().getMessage());
        assertEquals(
                fail ? "" : "changed", result.getDecisions(0).getRejection().getCode());
        if (result.getDecisions(1).hasRetry()) {
            assertTrue(run(tasks, TaskBase.TASK_BASE_WARM, inspect).getMissing(), "the changed state was cached");
        } else {
            assertEquals(
                    print.apply(initial.get()),
                    result.getDecisions(1).getRejection().getMessage());
        }
        return !result.getDecisions(1).hasRetry();
    }

    /** Returns the rejection of a command. Its code is "decided" if the command reached the decider. */
    static io.github.gestadb.v1.Rejection send(Class<?> type, String json, boolean direct) {
        var kind = Definition.of(builder(Inspect::new)
                .decide(type, (state, command, context) -> Decision.reject("decided", ""))
                .build());
        Command command = command(type.getSimpleName(), json).toBuilder()
                .setDirect(direct)
                .build();
        return run(new Tasks(Map.of("kind", kind), new SessionCache(1), false), TaskBase.TASK_BASE_COLD, command)
                .getDecisions(0)
                .getRejection();
    }

    private static Command command(String name, String json) {
        return Command.newBuilder()
                .setName(name)
                .setPayload(Wire.payload(Data.json(json)))
                .build();
    }

    private static Result run(Tasks tasks, TaskBase base, Command... commands) {
        var task = Task.newBuilder()
                .setKind("kind")
                .setKey("key")
                .setSession(1)
                .setBase(base)
                .addAllCommands(List.of(commands));
        List<Result> results = new ArrayList<>();
        tasks.process(ServerFrame.newBuilder().addTasks(task).build(), frame -> results.addAll(frame.getResultsList()));
        return results.get(0);
    }
}
