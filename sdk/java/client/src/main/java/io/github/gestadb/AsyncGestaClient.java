package io.github.gestadb;

import io.github.gestadb.internal.transport.Call;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;

/**
 * The calls of a {@link GestaClient} as futures, which fail with a {@link GestaException}.
 *
 * <p>Concurrent calls are not ordered. Canceling a future withdraws its call, but a write that has been sent may still
 * be stored. An invalid argument is thrown immediately.
 */
public final class AsyncGestaClient {
    private final GestaClient client;
    private final Executor executor;

    AsyncGestaClient(GestaClient client, Executor executor) {
        this.client = client;
        this.executor = executor;
    }

    /** Appends events to a stream without a precondition; see {@link Append#to}. */
    public CompletableFuture<AppendResult> append(String topic, String key, Object... events) {
        return append(Append.to(topic, key, events));
    }

    /** Writes events atomically, and completes when they are durable. */
    public CompletableFuture<AppendResult> append(Append append) {
        return start(Calls.append(append, isStarted(), client.traceparent()));
    }

    /** Returns the latest revision of a stream. */
    public CompletableFuture<Head> head(String topic, String key) {
        return start(Calls.head(topic, key));
    }

    /** Returns a stored position, or fails with {@link ErrorCode#NOT_FOUND}. */
    public CompletableFuture<Cursor> cursor(String name) {
        return start(Calls.cursor(name));
    }

    /** Stores a position. It is not retried after an unknown outcome. */
    public CompletableFuture<Cursor> setCursor(String name, String position) {
        return start(Calls.setCursor(name, position, Optional.empty()));
    }

    /** Stores a position if the cursor is at {@code expected}, or if that is empty and there is no cursor. */
    public CompletableFuture<Cursor> compareAndSetCursor(String name, String expected, String position) {
        return start(Calls.setCursor(name, position, Optional.of(expected)));
    }

    /** Sends a command to an entity. A refusal is a {@link RejectedException}. */
    public <S, C> CompletableFuture<Outcome<S>> execute(Entity<S, C, ?> entity, String key, C command) {
        return execute(entity.command(key, command));
    }

    /** Sends a command with options, and completes when its outcome is durable. */
    public <S> CompletableFuture<Outcome<S>> execute(EntityCommand<S> command) {
        return start(client.entities.execute(command, client.startedBuild(), client.traceparent()));
    }

    /** Executes up to 32 commands for entities on one shard, and stores all their results or none. */
    public CompletableFuture<TransactionResult> transact(EntityCommand<?>... commands) {
        return transact(Calls.newId(), List.of(commands));
    }

    /** Executes a transaction with an idempotency key. A duplicate returns the first result. */
    public CompletableFuture<TransactionResult> transact(String id, List<? extends EntityCommand<?>> commands) {
        return start(client.entities.transact(id, List.copyOf(commands), client.startedBuild(), client.traceparent()));
    }

    /** Returns an entity's state, or fails with {@link ErrorCode#NOT_FOUND} or {@link ErrorCode#GONE}. */
    public <S> CompletableFuture<StateResult<S>> state(Entity<S, ?, ?> entity, String key) {
        return state(entity.state(key));
    }

    /** Returns an entity's current or past state. */
    public <S> CompletableFuture<StateResult<S>> state(StateQuery<S> query) {
        return start(client.entities.state(query));
    }

    /** Deletes an entity by appending a tombstone. */
    public CompletableFuture<AppendResult> delete(Deletion deletion) {
        return start(EntityCalls.delete(deletion));
    }

    /** Runs a statement, and returns all its rows. */
    public <T> CompletableFuture<QueryResult<T>> query(Query<T> query) {
        return start(Calls.query(client.forBuild(query)));
    }

    /** Returns the tables that the caller may query. */
    public CompletableFuture<List<Table>> tables() {
        return start(Calls.tables(client.buildTables()));
    }

    /** Waits until a subscription has delivered a write, and returns the write's position. */
    public CompletableFuture<String> awaitSubscription(String name, WriteResult write) {
        return start(Calls.awaitSubscription(name, write.position(), write.streams()));
    }

    /** Waits until a subscription has delivered all events up to a position, or so far if that is empty. */
    public CompletableFuture<String> awaitSubscription(String name, String position) {
        return start(Calls.awaitSubscription(name, position, List.of()));
    }

    /** Creates or updates the resources in YAML text, atomically. Every replica can call it at startup. */
    public CompletableFuture<List<AppliedResource>> apply(String yaml) {
        return start(Calls.apply(yaml, false));
    }

    /** Reports what {@link #apply} would do. */
    public CompletableFuture<List<AppliedResource>> plan(String yaml) {
        return start(Calls.apply(yaml, true));
    }

    /** Permanently erases the events of a stream or an entity. */
    public CompletableFuture<Erasure> erase(String topic, String key, EraseOptions options) {
        return start(Calls.erase(topic, key, options));
    }

    /** Returns the current receipt of a stream, if it has been erased. */
    public CompletableFuture<Optional<Erasure>> erasure(String topic, String key) {
        return start(Calls.erasure(topic, key));
    }

    /** Permanently erases every stream that an ownership resource assigns to an owner. */
    public CompletableFuture<OwnerErasure> eraseOwner(String ownership, String owner, EraseOptions options) {
        return start(Calls.eraseOwner(ownership, owner, options));
    }

    /** Returns the current receipt of an erased owner, or fails with {@link ErrorCode#NOT_FOUND}. */
    public CompletableFuture<OwnerErasure> ownerErasure(String ownership, String owner) {
        return start(Calls.ownerErasure(ownership, owner));
    }

    /** Returns the status of a unique constraint. */
    public CompletableFuture<ConstraintStatus> constraint(String name) {
        return start(Calls.constraint(name));
    }

    /** Returns the status of the node that the client is using. */
    public CompletableFuture<NodeStatus> status() {
        return start(Calls.status());
    }

    private <T> CompletableFuture<T> start(Call<T> call) {
        return client.invocation(call).start(executor);
    }

    private boolean isStarted() {
        return client.startedBuild().isPresent();
    }
}
