package io.github.gestadb.tests.values;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.internal.entity.SessionCache;
import io.github.gestadb.internal.entity.Tasks;
import io.github.gestadb.v1.Result;
import io.github.gestadb.v1.ServerFrame;
import io.github.gestadb.v1.TaskBase;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class AbandonedReadTest {
    @Test
    void failsOnlyIfItsStateIsWanted() {
        assertEquals(Result.newBuilder().setTaskId(1).build(), endEarly(false));
        assertTrue(endEarly(true).hasFailure(), "a state without its last events must fail");
    }

    private static Result endEarly(boolean wantState) {
        var frame = ServerFrame.newBuilder();
        var first = frame.addTasksBuilder().setId(1).setKind("kind").setKey("key");
        first.setRevision(9).setBase(TaskBase.TASK_BASE_COLD).setMore(true);
        frame.addTasksBuilder().setId(1).setWantState(wantState);
        var tasks = new Tasks(Map.of("kind", Handler.kind(Handler.Inspect::new)), new SessionCache(1), false);
        List<Result> results = new ArrayList<>();
        tasks.process(frame.build(), reply -> results.addAll(reply.getResultsList()));
        return results.get(0);
    }
}
