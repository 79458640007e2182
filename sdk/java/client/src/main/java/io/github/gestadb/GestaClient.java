package io.github.gestadb;

import static java.util.Objects.requireNonNull;

import com.google.errorprone.annotations.CheckReturnValue;
import com.google.protobuf.Message;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.transport.Call;
import io.github.gestadb.internal.transport.Cluster;
import io.github.gestadb.internal.transport.Frames;
import io.github.gestadb.internal.transport.Invocation;
import io.github.gestadb.internal.transport.Method;
import io.github.gestadb.internal.transport.Tokens;
import io.github.gestadb.v1.BuildDeclaration;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.Executors;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A connection to a Gesta cluster. It is thread-safe and batches concurrent writes, so a process should share one.
 *
 * <p>The client connects on first use, discovers the other nodes and prefers the leader. It retries each call with the
 * same IDs until its timeout, and then throws a {@link GestaException}. Interrupting a thread cancels its call.
 */
public final class GestaClient implements AutoCloseable {
    /** With one or two processors, CompletableFuture replaces the common pool with a new thread for each task. */
    private static final Executor COMPLETIONS =
            Executors.newWorkStealingPool(Math.max(4, Runtime.getRuntime().availableProcessors()));

    final EntityCalls entities;

    private final Cluster cluster;
    private final List<Worker> workers;
    private final List<Supervisor> supervisors;
    private final Supplier<Optional<String>> traceContext;
    private final Executor executor;
    private final Duration timeout;
    private final CountDownLatch closed;
    private final @Nullable StartedBuild build;

    private GestaClient(Builder options, Function<Cluster, @Nullable StartedBuild> newBuild) {
        Tls tls = options.tls;
        String rehearsal = environment("GESTA_REHEARSAL").isPresent()
                ? environment("GESTA_ADDR").orElse("")
                : null;
        this.cluster = new Cluster(
                List.of(options.addresses.split(",", -1)),
                options.tokens.get(),
                tls == null ? null : tls::load,
                rehearsal);
        this.workers = new CopyOnWriteArrayList<>();
        this.supervisors = new CopyOnWriteArrayList<>();
        this.entities = new EntityCalls(workers);
        this.traceContext = options.traceContext;
        this.executor = options.executor;
        this.timeout = options.timeout;
        this.closed = new CountDownLatch(1);
        this.build = newBuild.apply(cluster);
    }

    private GestaClient(GestaClient shared, Duration timeout) {
        this.cluster = shared.cluster;
        this.workers = shared.workers;
        this.supervisors = shared.supervisors;
        this.entities = shared.entities;
        this.traceContext = shared.traceContext;
        this.executor = shared.executor;
        this.timeout = timeout;
        this.closed = shared.closed;
        this.build = shared.build;
    }

    /**
     * Starts an application with the settings of the environment. It checks the entities and resources together, applies
     * them, serves the entities, and returns when the views answer queries and the constraints are enforced. A refusal
     * changes nothing, and its message names the edit to make. In a rehearsal, it never returns.
     *
     * <p>The client queries this build's own definition of each view. Closing it drains the handler.
     */
    public static GestaClient start(Startup startup) {
        return builder().start(startup);
    }

    /** Returns a client with the settings of the environment; see {@link Builder}. */
    public static GestaClient create() {
        return builder().build();
    }

    /** Returns a builder that starts with the settings of the environment. */
    public static Builder builder() {
        return new Builder();
    }

    /** Returns a view of this client with another timeout. Closing either closes both. */
    @CheckReturnValue
    public GestaClient withTimeout(Duration limit) {
        return new GestaClient(this, Wire.timeout(limit));
    }

    /** Returns a view of this client whose calls do not block. */
    public AsyncGestaClient async() {
        return new AsyncGestaClient(this, executor);
    }

    /** Appends events to a stream without a precondition; see {@link Append#to}. */
    public AppendResult append(String topic, String key, Object... events) {
        return append(Append.to(topic, key, events));
    }

    /** Writes events atomically, and returns when they are durable. */
    public AppendResult append(Append append) {
        return await(Calls.append(append, build != null, traceparent()));
    }

    /** Returns the latest revision of a stream. */
    public Head head(String topic, String key) {
        return await(Calls.head(topic, key));
    }

    /** Returns a stored position, or fails with {@link ErrorCode#NOT_FOUND}. */
    public Cursor cursor(String name) {
        return await(Calls.cursor(name));
    }

    /** Stores a position. It is not retried after an unknown outcome. */
    public Cursor setCursor(String name, String position) {
        return await(Calls.setCursor(name, position, Optional.empty()));
    }

    /** Stores a position if the cursor is at {@code expected}, or if that is empty and there is no cursor. */
    public Cursor compareAndSetCursor(String name, String expected, String position) {
        return await(Calls.setCursor(name, position, Optional.of(expected)));
    }

    /** Sends a command to an entity. A refusal is a {@link RejectedException}. */
    public <S, C> Outcome<S> execute(Entity<S, C, ?> entity, String key, C command) {
        return execute(entity.command(key, command));
    }

    /** Sends a command with options, and returns when its outcome is durable. */
    public <S> Outcome<S> execute(EntityCommand<S> command) {
        return await(entities.execute(command, startedBuild(), traceparent()));
    }

    /** Executes up to 32 commands for entities on one shard, and stores all their results or none. */
    public TransactionResult transact(EntityCommand<?>... commands) {
        return transact(Calls.newId(), List.of(commands));
    }

    /** Executes a transaction with an idempotency key. A duplicate returns the first result. */
    public TransactionResult transact(String id, List<? extends EntityCommand<?>> commands) {
        return await(entities.transact(id, List.copyOf(commands), startedBuild(), traceparent()));
    }

    /** Returns an entity's state, or fails with {@link ErrorCode#NOT_FOUND} or {@link ErrorCode#GONE}. */
    public <S> StateResult<S> state(Entity<S, ?, ?> entity, String key) {
        return state(entity.state(key));
    }

    /** Returns an entity's current or past state. It logs a warning about a time that the log does not cover. */
    public <S> StateResult<S> state(StateQuery<S> query) {
        return await(entities.state(query));
    }

    /** Deletes an entity by appending a tombstone. */
    public AppendResult delete(Deletion deletion) {
        return await(EntityCalls.delete(deletion));
    }

    /** Runs a statement, and returns all its rows. */
    public <T> QueryResult<T> query(Query<T> query) {
        return await(Calls.query(forBuild(query)));
    }

    /** Returns the tables that the caller may query. */
    public List<Table> tables() {
        return await(Calls.tables(buildTables()));
    }

    /** Waits until a subscription has delivered a write, and returns the write's position. */
    public String awaitSubscription(String name, WriteResult write) {
        return await(Calls.awaitSubscription(name, write.position(), write.streams()));
    }

    /** Waits until a subscription has delivered all events up to a position, or so far if that is empty. */
    public String awaitSubscription(String name, String position) {
        return await(Calls.awaitSubscription(name, position, List.of()));
    }

    /** Creates or updates the resources in YAML text, atomically. Every replica can call it at startup. */
    public List<AppliedResource> apply(String yaml) {
        return await(Calls.apply(yaml, false));
    }

    /** Reports what {@link #apply} would do. */
    public List<AppliedResource> plan(String yaml) {
        return await(Calls.apply(yaml, true));
    }

    /** Permanently erases the events of a stream or an entity. */
    public Erasure erase(String topic, String key, EraseOptions options) {
        return await(Calls.erase(topic, key, options));
    }

    /** Returns the current receipt of a stream, if it has been erased. */
    public Optional<Erasure> erasure(String topic, String key) {
        return await(Calls.erasure(topic, key));
    }

    /** Permanently erases every stream that an ownership resource assigns to an owner. */
    public OwnerErasure eraseOwner(String ownership, String owner, EraseOptions options) {
        return await(Calls.eraseOwner(ownership, owner, options));
    }

    /** Returns the current receipt of an erased owner, or fails with {@link ErrorCode#NOT_FOUND}. */
    public OwnerErasure ownerErasure(String ownership, String owner) {
        return await(Calls.ownerErasure(ownership, owner));
    }

    /** Returns the status of a unique constraint. */
    public ConstraintStatus constraint(String name) {
        return await(Calls.constraint(name));
    }

    /** Returns the status of the node that the client is using. */
    public NodeStatus status() {
        return await(Calls.status());
    }

    /** Returns an entity's state, unless it has no events. */
    public <S> Optional<StateResult<S>> findState(StateQuery<S> query) {
        try {
            return Optional.of(state(query));
        } catch (GestaException e) {
            if (e.code() != ErrorCode.NOT_FOUND) {
                throw e;
            }
            return Optional.empty();
        }
    }

    /** Waits until an entity exists and its state satisfies a predicate. A state that does not last may be missed. */
    public <S> StateResult<S> awaitState(StateQuery<S> query, Predicate<? super S> predicate) {
        return new Polling(this, timeout).awaitState(query, predicate);
    }

    /**
     * Passes the events that match a query to a function, and appends its result unless more have been written since.
     * After such a conflict, it reads and decides again, until the timeout.
     */
    public Optional<AppendResult> decide(
            String topic, EventQuery query, Function<List<ReadEvent>, Optional<Append>> decision) {
        return new Polling(this, timeout).decide(topic, query, decision);
    }

    /** Returns a reader, which connects when it is first advanced. Close it unless you read it to the end. */
    public EventReader read(Read read) {
        return new EventReader(frames(EventReader.METHOD, read.proto.getFollow()), read.proto);
    }

    /** Returns the rows of a large result, in bounded memory. Close the stream unless you read it to the end. */
    public <T> Stream<T> stream(Query<T> query) {
        var frames = frames(Method.QUERY, false);
        return Streams.of(new QueryReader<>(frames, forBuild(query))::nextRow, frames::close);
    }

    /** Returns a query's result, and a new one after each change or reconnect, until the stream is closed. */
    public <T> Stream<QueryResult<T>> watch(Query<T> query) {
        var frames = frames(Method.QUERY, true);
        return Streams.of(new QueryReader<>(frames, forBuild(query))::nextResult, frames::close);
    }

    /** Serves entities with the defaults of {@link EntityService#of}. */
    public Worker serve(String service, Entity<?, ?, ?>... kinds) {
        return serve(EntityService.of(service, kinds));
    }

    /**
     * Decides commands on a new thread. It returns when a server has accepted the handler, and throws a refusal,
     * so that a faulty build fails its startup. Later failures are logged and retried.
     */
    public Worker serve(EntityService service) {
        var handler = attach(service);
        handler.awaitAccepted();
        supervisors.forEach(supervisor -> supervisor.track(handler));
        return handler;
    }

    /**
     * Joins a subscription's consumer group with {@code concurrency} threads. Events arrive at least once, and in order
     * within each stream. A permanent error is logged, and completes {@link Worker#termination()}.
     */
    public Worker subscribe(String name, int concurrency, Delivery.Handler handler) {
        var consumer = new ConsumerWorker(cluster, name, concurrency, handler, supervisors, false);
        supervisors.forEach(Supervisor::prepare);
        return join(consumer);
    }

    /**
     * Runs {@link #subscribe}, but never gives up. It throws at once unless the subscription is a consumer group.
     * Afterwards, it retries every error with backoff, and logs each once.
     */
    public Worker consume(String name, int concurrency, Delivery.Handler handler) {
        var consumer = new ConsumerWorker(cluster, name, concurrency, handler, supervisors, true);
        supervisors.forEach(Supervisor::prepare);
        // Spring delays the resources if they need a topic that a later bean creates. The subscription is then missing.
        if (supervisors.stream().allMatch(Supervisor::isReleased)) {
            await(Calls.checkConsumerGroup(name));
        }
        return join(consumer);
    }

    private Worker join(ConsumerWorker consumer) {
        launch(consumer);
        supervisors.forEach(supervisor -> supervisor.track(consumer));
        return consumer;
    }

    /** Blocks until the client is closed, and closes it when the JVM shuts down, as after SIGTERM or SIGINT. */
    public void awaitShutdown() {
        Runtime.getRuntime().addShutdownHook(new Thread(this::close, "gesta-shutdown"));
        try {
            closed.await();
        } catch (InterruptedException e) {
            throw Wire.interrupted();
        }
    }

    /** Closes the workers gracefully, and then the connections. Calls and reads that are still in progress fail. */
    @Override
    public void close() {
        // A consumer may still send commands to a handler.
        drain(workers.stream().filter(ConsumerWorker.class::isInstance).toList());
        drain(workers);
        if (build != null) {
            build.stop();
        }
        cluster.close();
        workers.forEach(Worker::close); // any that were started concurrently
        closed.countDown();
    }

    /** Stops all workers first, so that none takes new work while another one finishes. */
    static void drain(List<Worker> group) {
        group.forEach(worker -> worker.reconnector.stop());
        group.forEach(Worker::close);
    }

    private HandlerWorker attach(EntityService service) {
        return launch(new HandlerWorker(cluster, service, build != null && build.startup.includes(service)));
    }

    private <W extends Worker> W launch(W worker) {
        if (cluster.isClosed()) {
            throw Cluster.closedError();
        }
        workers.add(worker);
        var unused = worker.termination().whenComplete((done, error) -> workers.remove(worker));
        worker.start();
        return worker;
    }

    Optional<StartedBuild> startedBuild() {
        return Optional.ofNullable(build);
    }

    <T> Query<T> forBuild(Query<T> query) {
        return build == null ? query : query.forBuild(build.tables());
    }

    String buildTables() {
        return build == null ? "" : build.tables();
    }

    List<Supervisor> supervisors() {
        return supervisors;
    }

    String traceparent() {
        return traceContext.get().orElse("");
    }

    <T> Invocation<T> invocation(Call<T> call) {
        return new Invocation<>(cluster, call, timeout, traceparent());
    }

    private <T> T await(Call<T> call) {
        return invocation(call).await();
    }

    private <R extends Message> Frames<R> frames(Method<R> method, boolean follow) {
        return new Frames<>(cluster, method, follow ? null : timeout, traceparent());
    }

    private static Optional<String> environment(String name) {
        return Optional.ofNullable(System.getenv(name)).filter(value -> !value.isBlank());
    }

    /** The settings of a client. The defaults come from GESTA_ADDR, GESTA_TOKEN, GESTA_TOKEN_FILE and GESTA_TLS_CA. */
    public static final class Builder {
        private String addresses = environment("GESTA_ADDR").orElse("127.0.0.1:7070");
        private Supplier<Tokens> tokens = () -> Tokens.fixed("");
        private @Nullable Tls tls;
        private Duration timeout = Duration.ofSeconds(10);
        private Supplier<Optional<String>> traceContext = Tracing.detect();
        private Executor executor = COMPLETIONS;

        private Builder() {
            environment("GESTA_TOKEN_FILE").map(Path::of).ifPresent(this::tokenFile);
            environment("GESTA_TOKEN").ifPresent(this::token);
            environment("GESTA_TLS_CA").ifPresent(ca -> tls(Tls.trusting(Path.of(ca))));
        }

        /** Sets HOST:PORT of one or more nodes, which may be separated by commas. The default is 127.0.0.1:7070. */
        public Builder addresses(String... nodes) {
            addresses = String.join(",", nodes);
            return this;
        }

        /** Sets the bearer token, or none if it is empty. Without TLS, it is sent only to loopback addresses. */
        public Builder token(String token) {
            tokens = () -> Tokens.fixed(token);
            return this;
        }

        /** Reads the token from a file: every minute, and after a server has rejected it. */
        public Builder tokenFile(Path file) {
            tokens = () -> Tokens.fromFile(file);
            return this;
        }

        /** Gets the token from a function, which may block: every minute, and after a server has rejected it. */
        public Builder tokenSource(Callable<String> source) {
            tokens = () -> Tokens.from(source);
            return this;
        }

        /** Uses TLS. */
        public Builder tls(Tls settings) {
            tls = requireNonNull(settings);
            return this;
        }

        /** Does not use TLS, even if GESTA_TLS_CA is set. */
        public Builder plaintext() {
            tls = null;
            return this;
        }

        /** Limits each call, including its retries. The default is 10 seconds. */
        public Builder timeout(Duration limit) {
            timeout = Wire.timeout(limit);
            return this;
        }

        /** Supplies the calling thread's W3C {@code traceparent}. The default is OpenTelemetry's current span. */
        public Builder traceContext(Supplier<Optional<String>> traceparent) {
            traceContext = requireNonNull(traceparent);
            return this;
        }

        /** Sets the threads that complete futures, instead of a shared pool. It must not be a direct executor. */
        public Builder executor(Executor completions) {
            executor = requireNonNull(completions);
            return this;
        }

        /** Returns a client. It does not need a server yet. */
        public GestaClient build() {
            return new GestaClient(this, cluster -> null);
        }

        /** Starts an application with these settings; see {@link GestaClient#start}. */
        public GestaClient start(Startup startup) {
            BuildDeclaration declaration = startup.declaration();
            var client = new GestaClient(this, cluster -> new StartedBuild(cluster, startup, declaration));
            try {
                requireNonNull(client.build).start(client::attach);
                return client;
            } catch (RuntimeException | Error e) {
                boolean interrupted = Thread.interrupted(); // The handler must still finish its commands.
                client.close();
                if (interrupted) {
                    Thread.currentThread().interrupt();
                }
                throw e;
            }
        }
    }
}
