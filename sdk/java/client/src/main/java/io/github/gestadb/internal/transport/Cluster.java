package io.github.gestadb.internal.transport;

import static java.util.Objects.requireNonNullElse;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaException;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.transport.AttemptException.Fate;
import io.grpc.ChannelCredentials;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.ServiceConfigurationError;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The nodes that a client knows, and its connections to them. Connections are used only on the loop. */
public final class Cluster {
    /** How long a client looks for its own cluster; longer than an election or a restart. */
    private static final long SWITCH_TIMEOUT = SECONDS.toNanos(3);

    final Loop loop;
    final Tokens tokens;
    final EntityQueues queues;
    final AtomicLong pendingBytes = new AtomicLong();

    /** The actions that end the calls in progress when the client is closed. */
    final Set<Runnable> inProgress = new HashSet<>();

    private final List<String> seeds;
    private final @Nullable Callable<ChannelCredentials> tls;
    private final @Nullable String rehearsalAddress;
    private final Discovery discovery;
    private final Map<String, Connection> connections = new ConcurrentHashMap<>();
    private final List<ManagedChannel> channels = new ArrayList<>();
    private final AtomicBoolean closed = new AtomicBoolean();

    /** The seeds, and the discovered addresses that have answered. */
    private final CopyOnWriteArrayList<String> nodes;

    private volatile String current;
    private volatile String id = "";
    private volatile @Nullable Long rejectedSince;

    public Cluster(
            List<String> addresses,
            Tokens tokens,
            @Nullable Callable<ChannelCredentials> tls,
            @Nullable String rehearsalAddress) {
        this.seeds = addresses.stream().map(String::strip).distinct().toList();
        this.tokens = tokens;
        this.tls = tls;
        this.rehearsalAddress = rehearsalAddress;
        for (String seed : seeds) {
            String problem = problemWith(seed);
            if (problem != null) {
                throw Wire.invalid("addresses", problem);
            }
        }
        this.nodes = new CopyOnWriteArrayList<>(seeds);
        this.current = seeds.get(0);
        this.loop = new Loop();
        this.queues = new EntityQueues(loop);
        this.discovery = new Discovery(this);
    }

    /** Reports whether the client may connect to an address that a node has advertised. */
    public boolean mayDial(String address) {
        return problemWith(address) == null
                && !Address.parse(address).orElseThrow().isWildcard();
    }

    private @Nullable String problemWith(String address) {
        Address parsed = Address.parse(address).orElse(null);
        if (parsed == null) {
            return "invalid address \"" + address + "\": expected HOST:PORT";
        }
        if (rehearsalAddress != null && !rehearsalAddress.equals(address)) {
            return "refusing to connect to " + address + " during a rehearsal; use the address in GESTA_ADDR";
        }
        if (tls == null && tokens.isSet() && !parsed.isLoopback()) {
            return "refusing to send a token to " + address + " without TLS; configure TLS or set GESTA_TLS_CA";
        }
        return null;
    }

    /** Returns the node for a caller's next attempt, and keeps discovery running. */
    String choose() {
        if (discovers()) {
            discovery.keepRunning();
        }
        return current;
    }

    /** Reports whether the client uses other nodes than those that it was given. */
    public boolean discovers() {
        return rehearsalAddress == null;
    }

    String current() {
        return current;
    }

    List<String> nodes() {
        return nodes;
    }

    synchronized void prefer(String node) {
        if (nodes.contains(node)) {
            current = node;
        }
    }

    /** Moves new calls from a node to the next one, and looks for the leader. */
    synchronized void failed(String node) {
        if (current.equals(node)) {
            current = nodes.get((nodes.indexOf(node) + 1) % nodes.size());
        }
        discovery.wake();
    }

    synchronized void addMember(String node) {
        nodes.addIfAbsent(node);
    }

    synchronized void retainMembers(Set<String> members) {
        for (String node : nodes) {
            if (!seeds.contains(node) && !members.contains(node)) {
                failed(node);
                nodes.remove(node);
                loop.execute(() -> retire(node));
            }
        }
    }

    void pin(String clusterId) {
        if (id.isEmpty()) {
            id = clusterId;
        }
    }

    void responded() {
        rejectedSince = null;
    }

    /** Records a rejection by another cluster. If they have lasted too long, unpins the ID and returns true. */
    synchronized boolean switchCluster() {
        long since = requireNonNullElse(rejectedSince, System.nanoTime());
        rejectedSince = since;
        if (System.nanoTime() - since < SWITCH_TIMEOUT) {
            return false;
        }
        id = "";
        rejectedSince = null;
        return true;
    }

    Metadata headers(String token, String traceparent) {
        var headers = new Metadata();
        Headers.putIfSet(headers, Headers.CLUSTER, id);
        Headers.putIfSet(headers, Headers.TRACEPARENT, traceparent);
        Headers.putIfSet(headers, Headers.AUTHORIZATION, token.isEmpty() ? "" : "Bearer " + token);
        return headers;
    }

    /** The start of an attempt. */
    interface Starter {
        void start(String token) throws AttemptException;
    }

    /** Runs {@code starter} on the loop once the token is available. It must be called on the loop. */
    void withToken(Starter starter, Consumer<AttemptException> onFailure) {
        CompletableFuture<String> token = tokens.current();
        Runnable start = () -> {
            try {
                starter.start(token.join());
            } catch (AttemptException e) {
                onFailure.accept(e);
            } catch (CompletionException e) {
                var error = new GestaException(ErrorCode.UNAUTHENTICATED, "cannot get a token: " + e.getCause());
                onFailure.accept(new AttemptException(Fate.NOT_SENT, error));
            }
        };
        if (token.isDone()) {
            start.run();
        } else {
            var unused = token.whenComplete((value, error) -> loop.execute(start));
        }
    }

    @Nullable
    Connection existingConnection(String node) {
        return connections.get(node);
    }

    Connection connection(String node) throws AttemptException {
        Connection connection = connections.get(node);
        if (connection == null || connection.channel.isShutdown()) {
            connection = newConnection(node);
            connections.put(node, connection);
        }
        return connection;
    }

    Connection newConnection(String node) throws AttemptException {
        if (isClosed()) {
            throw new AttemptException(Fate.NOT_SENT, closedError());
        }
        try {
            var connection = new Connection(this, node, tls == null ? InsecureChannelCredentials.create() : tls.call());
            channels.removeIf(ManagedChannel::isTerminated);
            channels.add(connection.channel);
            return connection;
        } catch (LinkageError | ServiceConfigurationError e) {
            throw AttemptException.unavailable(Fate.NOT_SENT, "cannot load gRPC; " + Libraries.REMEDY + ": " + e);
        } catch (Exception e) {
            throw AttemptException.unavailable(
                    Fate.NOT_SENT, "cannot connect to " + node + "; check the address and the TLS files: " + e);
        }
    }

    void retire(String node) {
        Connection connection = connections.remove(node);
        if (connection != null) {
            connection.retire();
        }
    }

    public boolean isClosed() {
        return closed.get();
    }

    public static GestaException closedError() {
        return new GestaException(ErrorCode.UNAVAILABLE, "the client is closed");
    }

    public void close() {
        boolean wasClosed = closed.getAndSet(true);
        if (wasClosed) {
            return;
        }
        discovery.wake();
        loop.execute(() -> {
            List.copyOf(inProgress).forEach(Runnable::run);
            channels.forEach(ManagedChannel::shutdownNow);
        });
        loop.stop();
    }
}
