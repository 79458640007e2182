package io.github.gestadb.internal.entity;

import io.github.gestadb.StreamId;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.Command;
import io.github.gestadb.v1.Evict;
import io.github.gestadb.v1.Failure;
import io.github.gestadb.v1.Fault;
import io.github.gestadb.v1.HandlerFrame;
import io.github.gestadb.v1.Result;
import io.github.gestadb.v1.ServerFrame;
import io.github.gestadb.v1.Task;
import io.github.gestadb.v1.TaskBase;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Executes the tasks of one attachment, and caches its sessions. */
public final class Tasks {
    private static final Logger LOG = LoggerFactory.getLogger(Tasks.class);

    /** Results are sent at this size, even if their frame has more tasks. */
    private static final int FRAME_BYTES = 256 << 10;

    /** A task whose parts are arriving. Without a session or a failure, the handler lacks the state that it needs. */
    private static final class Load {
        final Task first;

        @Nullable
        Session<?, ?, ?> session;

        @Nullable
        Failure failure;

        Load(Task first) {
            this.first = first;
        }

        /** Reports whether a part ends the task early and requests nothing, as after the timeout of a read. */
        boolean isAbandonedBy(Task part) {
            boolean wantsState = first.getWantState() || part.getWantState();
            return !part.getMore() && first.getSession() == 0 && !wantsState && part.getCommandsCount() == 0;
        }

        StreamId entity() {
            return new StreamId(first.getKind(), first.getKey());
        }
    }

    private final Map<String, Definition<?, ?, ?>> kinds;
    private final SessionCache sessions;
    private final boolean started;
    private final Map<Long, Load> loads = new HashMap<>();

    public Tasks(Map<String, Definition<?, ?, ?>> kinds, SessionCache sessions, boolean started) {
        this.kinds = kinds;
        this.sessions = sessions;
        this.started = started;
    }

    public boolean isIdle() {
        return loads.isEmpty();
    }

    public void dropSessions() {
        sessions.evictAll(this);
    }

    public void process(ServerFrame frame, Consumer<HandlerFrame> output) {
        frame.getEvictsList().forEach(this::evict);
        var reply = HandlerFrame.newBuilder();
        int size = 0;
        for (Task part : frame.getTasksList()) {
            Result result = processPart(part);
            if (result != null) {
                reply.addResults(result).setCredit(reply.getCredit() + Math.max(1, part.getCommandsCount()));
                size += result.getSerializedSize();
            }
            if (size >= FRAME_BYTES) {
                output.accept(reply.build());
                reply.clear();
                size = 0;
            }
        }
        if (reply.getResultsCount() > 0) {
            output.accept(reply.build());
        }
        for (Fault fault : frame.getFaultsList()) {
            LOG.error(
                    "the server rejected a result for {}/{}: {}", fault.getKind(), fault.getKey(), fault.getMessage());
        }
        frame.getWarningsList().forEach(warning -> LOG.warn("{}", warning.getMessage()));
    }

    private void evict(Evict evict) {
        var entity = new StreamId(evict.getKind(), evict.getKey());
        long id = evict.getSession();
        sessions.evict(this, entity, id);
        loads.values().removeIf(load -> load.first.getSession() == id && entity.equals(load.entity()));
    }

    /** Processes a task or one of its parts, and returns the result after the last part. */
    private @Nullable Result processPart(Task part) {
        Load begun = loads.remove(part.getId());
        if (begun != null && begun.isAbandonedBy(part)) {
            return Result.newBuilder().setTaskId(part.getId()).build();
        }
        Load load = begun == null ? new Load(part) : begun;
        try {
            if (begun == null) {
                load.session = takeSession(load);
            }
            Session<?, ?, ?> session = load.session;
            if (session != null) {
                part.getEventsList().forEach(event -> session.replay(event.getEvent(), event.getRevision()));
                if (!part.getMore()) {
                    return finish(load, part, session);
                }
            }
        } catch (Throwable e) { // A failure of the application's code must not affect other entities.
            LOG.error("a task for {} failed", load.entity(), e);
            load.session = null;
            load.failure = Session.failure(e);
        }
        if (part.getMore()) {
            loads.put(part.getId(), load);
            return null;
        }
        var result = Result.newBuilder().setTaskId(part.getId());
        return (load.failure == null ? result.setMissing(true) : result.setFailure(load.failure)).build();
    }

    /** Returns the state that a task starts from. It stays out of the cache until the task has succeeded. */
    private @Nullable Session<?, ?, ?> takeSession(Load load) {
        Task task = load.first;
        Definition<?, ?, ?> kind = kinds.get(task.getKind());
        if (kind == null) {
            throw Wire.invalid("kind", "this process does not serve the kind " + task.getKind());
        }
        Session<?, ?, ?> cached = task.getSession() == 0 ? null : sessions.take(this, load.entity());
        if (task.getBase() == TaskBase.TASK_BASE_COLD) {
            return new Session<>(
                    kind, task.getKey(), task.getSession(), task.hasCarried() ? task.getCarried() : null, started);
        }
        return cached != null && cached.id == task.getSession() && cached.revision() <= task.getRevision()
                ? cached
                : null;
    }

    private Result finish(Load load, Task last, Session<?, ?, ?> session) {
        Task task = load.first;
        if (session.revision() != task.getRevision()) {
            throw new IllegalStateException(
                    "the task is for revision " + task.getRevision() + ", but its events end at " + session.revision());
        }
        var result = Result.newBuilder().setTaskId(task.getId());
        if (task.getWantState() || last.getWantState()) {
            result.setState(session.encode(task.getSession() == 0));
        }
        var snapshots = new Session.Snapshots(
                Math.max(task.getStateAt(), last.getStateAt()), task.getEveryState() || last.getEveryState());
        boolean deleted = false;
        session.beginTask();
        for (Command command : last.getCommandsList()) {
            if (deleted) { // Only the server knows whether the entity can be recreated.
                result.addDecisionsBuilder().setRetry(Session.retry(Duration.ZERO, "the entity has been deleted"));
                continue;
            }
            if (session.isStale()) {
                result.addDecisionsBuilder().setRetry(Session.retry(Duration.ZERO, "the entity is being reloaded"));
                continue;
            }
            var decision = session.execute(
                    command,
                    snapshots,
                    e -> LOG.error("command {} for {} failed", command.getName(), load.entity(), e));
            if (session.mustRepeatTask()) {
                return result.clear().setTaskId(task.getId()).setMissing(true).build();
            }
            result.addDecisions(decision);
            deleted = decision.getAcceptance().getDelete();
        }
        if (task.getSession() != 0 && !deleted) {
            result.setKept(true).setRevision(session.revision());
            if (!session.isStale()) { // Otherwise the next task finds it missing, as after an eviction.
                sessions.put(this, load.entity(), session);
            }
        }
        return result.build();
    }
}
