package io.github.gestadb.internal.transport;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.protobuf.Message;
import io.github.gestadb.internal.transport.AttemptException.Fate;
import io.github.gestadb.internal.transport.Connection.Dialer;
import io.github.gestadb.v1.ClusterNode;
import io.github.gestadb.v1.ClusterReplica;
import io.github.gestadb.v1.ClusterStatusResponse;
import io.github.gestadb.v1.StatusRequest;
import io.github.gestadb.v1.StatusResponse;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** Finds the members and the leader, and replaces dead connections, for as long as the client is in use. */
final class Discovery {
    private static final long INTERVAL = SECONDS.toNanos(2);
    private static final long MIN_INTERVAL = MILLISECONDS.toNanos(100);
    private static final long PROBE_TIMEOUT = SECONDS.toNanos(2);
    private static final long RECHECK_TIMEOUT = MILLISECONDS.toNanos(500);

    /** Discovery stops this long after the last call. Keepalive pings then detect a dead connection. */
    private static final long LINGER = SECONDS.toNanos(15);

    /** The result of a status call. Even an error shows that the connection is alive. */
    private record Probe(@Nullable Message response, boolean alive) {
        static final Probe SILENT = new Probe(null, false);
    }

    private final Cluster cluster;
    private final AtomicBoolean running = new AtomicBoolean();
    private final Semaphore wakeups = new Semaphore(0);
    private final Set<String> verifying = ConcurrentHashMap.newKeySet();
    private volatile long lastCall;

    Discovery(Cluster cluster) {
        this.cluster = cluster;
    }

    void keepRunning() {
        lastCall = System.nanoTime();
        boolean start = running.compareAndSet(false, true);
        if (start) {
            Loop.startDaemon("gesta-discovery", this::run);
        }
    }

    void wake() {
        wakeups.release();
    }

    private void run() {
        try {
            while (!cluster.isClosed() && (System.nanoTime() - lastCall < LINGER || isConnecting())) {
                wakeups.drainPermits();
                refresh();
                NANOSECONDS.sleep(MIN_INTERVAL);
                var unused = wakeups.tryAcquire(INTERVAL - MIN_INTERVAL, NANOSECONDS);
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } finally {
            running.set(false);
        }
    }

    /** Reports whether a handshake is in progress, which keepalive pings do not cover. */
    private boolean isConnecting() {
        Connection connection = cluster.existingConnection(cluster.current());
        return connection != null && connection.connecting && !connection.isBroken();
    }

    private void refresh() {
        String node = cluster.current();
        long began = System.nanoTime();
        Probe probe = probe(() -> cluster.connection(node), Method.CLUSTER_STATUS, PROBE_TIMEOUT)
                .join();
        if (probe.response() instanceof ClusterStatusResponse status) {
            update(status);
            return;
        }
        Connection connection = cluster.existingConnection(node);
        boolean timedOut = !probe.alive() && System.nanoTime() - began >= PROBE_TIMEOUT;
        if (timedOut && connection != null && !connection.isBroken()) {
            replaceIfDead(connection);
        }
    }

    private void update(ClusterStatusResponse status) {
        cluster.pin(status.getClusterId());
        cluster.retainMembers(
                status.getNodesList().stream().map(ClusterNode::getGrpcAddress).collect(Collectors.toSet()));
        if (status.getNodesCount() < 2) {
            return; // The address of a single node is more reliable as configured than as advertised.
        }
        String leader = mainLeader(status);
        for (ClusterNode member : status.getNodesList()) {
            String address = member.getGrpcAddress();
            boolean leads = member.getNodeId().equals(leader);
            boolean wanted = leads
                    ? !address.equals(cluster.current())
                    : !cluster.nodes().contains(address);
            if (wanted && isReachable(member) && !verifying.contains(address)) {
                verify(member, status.getClusterId(), leads);
            }
        }
    }

    private boolean isReachable(ClusterNode member) {
        return !member.getState().equals("silent") && cluster.mayDial(member.getGrpcAddress());
    }

    /** Uses a member once it has answered. From the client's network, its address may lead to another server. */
    private void verify(ClusterNode member, String clusterId, boolean leads) {
        String address = member.getGrpcAddress();
        verifying.add(address);
        var unused = probeNewConnection(address).thenAccept(probe -> {
            verifying.remove(address);
            if (probe.response() instanceof StatusResponse found
                    && found.getClusterId().equals(clusterId)
                    && found.getNodeId().equals(member.getNodeId())) {
                cluster.addMember(address);
                if (leads) {
                    cluster.prefer(address);
                }
            }
        });
    }

    /** Closes a silent connection if a new one answers. Otherwise its node may only be slow. */
    private void replaceIfDead(Connection silent) {
        List<String> nodes = new ArrayList<>(cluster.nodes());
        Collections.rotate(nodes, -nodes.indexOf(silent.address) - 1); // The silent node is the last resort.
        var probes = nodes.stream().collect(Collectors.toMap(Function.identity(), this::probeNewConnection));
        String node = nodes.stream()
                .filter(candidate ->
                        requireNonNull(probes.get(candidate)).join().alive())
                .findFirst()
                .orElse("");
        if (node.isEmpty()) {
            return;
        }
        Probe recheck = probe(() -> silent, Method.NODE_STATUS, RECHECK_TIMEOUT).join();
        if (recheck.alive() || System.nanoTime() - silent.lastReceived < PROBE_TIMEOUT) {
            return;
        }
        cluster.loop.execute(() -> {
            if (cluster.current().equals(silent.address)) {
                cluster.prefer(node);
                cluster.retire(node); // Its connection may have died too.
            }
            silent.channel.shutdownNow();
        });
    }

    private CompletableFuture<Probe> probeNewConnection(String node) {
        Dialer temporary = () -> {
            Connection connection = cluster.newConnection(node);
            cluster.loop.schedule(PROBE_TIMEOUT, connection.channel::shutdownNow);
            return connection;
        };
        return probe(temporary, Method.NODE_STATUS, PROBE_TIMEOUT);
    }

    private CompletableFuture<Probe> probe(Dialer dialer, Method<?> method, long timeout) {
        var result = new CompletableFuture<Probe>();
        Cluster.Starter starter = token -> dialer.dial().sendUnary(new ProbeAttempt(method, token, timeout, result));
        cluster.loop.execute(() -> cluster.withToken(starter, failure -> result.complete(Probe.SILENT)));
        return result.completeOnTimeout(Probe.SILENT, LINGER, NANOSECONDS); // if the loop has stopped
    }

    /** Returns the ID of the node that leads the most shards. The report with the highest term counts. */
    private static String mainLeader(ClusterStatusResponse status) {
        Map<Integer, String> leaders = new TreeMap<>();
        status.getNodesList().stream()
                .flatMap(node -> node.getReplicasList().stream())
                .filter(replica -> replica.getShard() != 0)
                .sorted(Comparator.comparingLong(ClusterReplica::getTerm).thenComparing(ClusterReplica::getLeader))
                .forEachOrdered(replica -> leaders.put(replica.getShard(), replica.getLeader()));
        return leaders.values().stream()
                .filter(leader -> !leader.isEmpty())
                .max(Comparator.comparingInt(leader -> Collections.frequency(leaders.values(), leader)))
                .orElse("");
    }

    private static final class ProbeAttempt extends Attempt {
        private final CompletableFuture<Probe> result;

        ProbeAttempt(Method<?> method, String token, long timeout, CompletableFuture<Probe> result) {
            super(method, StatusRequest.getDefaultInstance(), token, "", System.nanoTime() + timeout);
            this.result = result;
        }

        @Override
        void succeeded(Message response) {
            result.complete(new Probe(response, true));
        }

        @Override
        void failed(AttemptException failure) {
            result.complete(new Probe(null, failure.fate == Fate.ANSWERED || failure.fate == Fate.REFUSED));
        }
    }
}
