package bank;

import com.google.protobuf.Duration;
import io.github.gestadb.v1.Acceptance;
import io.github.gestadb.v1.Command;
import io.github.gestadb.v1.Decision;
import io.github.gestadb.v1.Evict;
import io.github.gestadb.v1.Failure;
import io.github.gestadb.v1.Rejection;
import io.github.gestadb.v1.Result;
import io.github.gestadb.v1.Retry;
import io.github.gestadb.v1.Task;
import io.github.gestadb.v1.TaskBase;
import java.io.IOException;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;

/** Executes the tasks of one attachment, and caches the entities' states until it ends. It is not thread-safe. */
final class Tasks {
  private record Session(long id, long revision, Account state) {}

  private final Map<String, Session> sessions = new HashMap<>(); // by key
  private final Map<Long, Run> unfinished = new HashMap<>(); // by ID: the tasks whose last part has not arrived

  void evict(Evict evict) {
    sessions.computeIfPresent(evict.getKey(), (key, s) -> s.id == evict.getSession() ? null : s);
    unfinished.values().removeIf(run -> run.task.getSession() == evict.getSession());
  }

  /** Processes a task or one part of it. Returns the result after the last part. */
  Optional<Result> process(Task part) {
    Run run = unfinished.computeIfAbsent(part.getId(), id -> new Run(part));
    run.process(part);
    if (part.getMore()) {
      return Optional.empty();
    }
    unfinished.remove(part.getId());
    return Optional.of(run.result.setTaskId(part.getId()).build());
  }

  /** A task in progress. It takes its session out of the cache, and puts it back only if it succeeds. */
  private final class Run {
    final Task task; // the first part
    final Result.Builder result = Result.newBuilder();
    Account state;
    long revision;
    long snapshotAt;
    boolean deleted;

    Run(Task task) {
      this.task = task;
      this.snapshotAt = task.getStateAt();
    }

    void process(Task part) {
      if (result.hasFailure() || result.getMissing()) {
        return;
      }
      try {
        if (state == null && !begin()) {
          result.setMissing(true);
          return;
        }
        fold(part);
        if (!part.getMore()) {
          finish(part);
        }
      } catch (IOException | RuntimeException e) {
        result.clear().setFailure(Failure.newBuilder().setMessage(e.toString()));
      }
    }

    /** Sets the starting state. Returns false if the task needs a session that is not cached. */
    private boolean begin() throws IOException {
      if (!task.getKind().equals(Codec.KIND)) {
        throw new IOException("unknown entity kind " + task.getKind());
      }
      if (task.getBase() == TaskBase.TASK_BASE_COLD) {
        if (task.getSession() != 0) {
          sessions.remove(task.getKey());
        }
        state = task.hasCarried() ? Codec.readState(task.getCarried()) : Account.EMPTY;
        revision = task.getCarried().getRevision();
        return true;
      }
      Session cached = sessions.get(task.getKey());
      if (cached == null || cached.id != task.getSession() || cached.revision > task.getRevision()) {
        return false;
      }
      sessions.remove(task.getKey());
      state = cached.state;
      revision = cached.revision;
      return true;
    }

    private void fold(Task part) throws IOException {
      for (var recorded : part.getEventsList()) {
        if (recorded.getRevision() > revision) {
          var event = recorded.getEvent();
          state = event.getType().equals("gesta.deleted") ? Account.EMPTY : Codec.readEvent(event).fold(state);
          revision = recorded.getRevision();
        }
      }
    }

    private void finish(Task last) throws IOException {
      if (revision != task.getRevision()) {
        throw new IOException("the task is for revision " + task.getRevision() + ", but its events end at " + revision);
      }
      if (task.getWantState()) {
        result.setState(Codec.writeState(state, revision));
      }
      for (var command : last.getCommandsList()) {
        result.addDecisions(decide(command));
      }
      if (task.getSession() != 0 && !deleted) {
        sessions.put(task.getKey(), new Session(task.getSession(), revision, state));
        result.setKept(true).setRevision(revision);
      }
    }

    /** An exception in decide fails only the command. One in fold propagates, and fails the whole task. */
    private Decision.Builder decide(Command command) throws IOException {
      var outcome = Decision.newBuilder();
      if (deleted) { // only the server knows whether the entity may be recreated
        return outcome.setRetry(Retry.newBuilder().setAfter(Duration.newBuilder().setNanos(1_000_000)));
      }
      Account.Decision decision;
      try {
        decision = Codec.readCommand(command).decide(state);
      } catch (Account.Rejected e) {
        return outcome.setRejection(Rejection.newBuilder().setCode(e.code).setMessage(e.getMessage()).putAllDetails(e.details));
      } catch (RuntimeException e) {
        return outcome.setFailure(Failure.newBuilder().setMessage(e.toString()));
      }
      return outcome.setAcceptance(apply(decision, command.getReturnState()));
    }

    private Acceptance.Builder apply(Account.Decision decision, boolean returnState) throws IOException {
      var accepted = Acceptance.newBuilder().setDelete(decision.delete());
      for (var event : decision.events()) {
        if (task.getEveryState() && accepted.getEventsCount() > 0) {
          accepted.addEarlierStates(Codec.writeState(state, revision));
        }
        var stored = Codec.writeEvent(event);
        state = Codec.readEvent(stored).fold(state); // fold the event as it will be read back
        revision++;
        accepted.addEvents(stored);
      }
      boolean changed = accepted.getEventsCount() > 0;
      boolean snapshotDue = changed && snapshotAt > 0 && revision >= snapshotAt;
      if (returnState || snapshotDue || changed && task.getEveryState()) {
        accepted.setState(Codec.writeState(state, revision));
      }
      if (snapshotDue) {
        snapshotAt = 0;
      }
      if (decision.reply() != null) {
        accepted.setReply(Codec.writeReply(decision.reply()));
      }
      deleted = decision.delete();
      return accepted;
    }
  }
}
