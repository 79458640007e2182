package io.github.gestadb.tests;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.Tls;
import io.github.gestadb.test.GestaNode;
import io.github.gestadb.v1.ClusterStatusResponse;
import io.github.gestadb.v1.StatusResponse;
import java.net.InetAddress;
import java.net.NetworkInterface;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Timeout(300)
class HostNamesTest {
    private static final String HOSTS = """
            127.0.0.2 two_addresses
            127.0.0.1 localhost two_addresses event-store. event_store event_store. node.1st bücher
            127.0.0.1 n_1.gesta.test a.n_1.gesta.test other_store EVENT_STORE
            """;
    private static final String CERTIFIED = "DNS:event-store,DNS:event_store,DNS:two_addresses,DNS:node.1st,"
            + "DNS:xn--bcher-kva,DNS:*.gesta.test,IP:127.0.0.1,IP:::1";

    @TempDir
    Path directory;

    /** A JVM reads the location of its hosts file only once, so the checks need one of their own. */
    @Test
    void connectsToEveryNameThatTheJvmResolves() throws Exception {
        Files.writeString(directory.resolve("hosts"), HOSTS);
        for (String name : List.of("node", "unrelated")) {
            String command = "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=" + name
                    + " -keyout %1$s.key -out %1$s.pem -addext subjectAltName=%2$s".formatted(name, CERTIFIED);
            run(command.split(" ", -1));
        }
        run(
                Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                "-XX:TieredStopAtLevel=1",
                "-XX:+UseSerialGC",
                "-Djdk.net.hosts.file=hosts",
                "-Dgesta.binary=" + System.getProperty("gesta.binary", "gesta"),
                "--class-path=" + System.getProperty("java.class.path"),
                Checks.class.getName());
    }

    private void run(String... command) throws Exception {
        Path log = directory.resolve("log");
        Process process = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(log.toFile())
                .start();
        try {
            assertEquals(0, process.waitFor(), new String(Files.readAllBytes(log), UTF_8));
        } finally {
            process.destroy();
        }
    }

    public static final class Checks {
        private static final Tls TRUSTED = Tls.trusting(Path.of("node.pem"));
        private static final Tls MUTUAL = TRUSTED.withIdentity(Path.of("node.pem"), Path.of("node.key"));

        record Placed() {}

        private Checks() {}

        public static void main(String[] arguments) throws Exception {
            try (GestaNode node = start("127.0.0.1")) {
                connect(node, "event_store", "EVENT_STORE", "event-store.", "event_store.", "node.1st", "bücher");
                connect(node, "two_addresses", "n_1.gesta.test", "[::ffff:127.0.0.1]");
                refuse(client(node, "other_store").tls(TRUSTED), "not for other_store");
                refuse(client(node, "a.n_1.gesta.test").tls(TRUSTED), "not for a.n_1.gesta.test");
                refuse(client(node, "event_store").tls(Tls.trusting(Path.of("unrelated.pem"))), "certification path");
                refuse(client(node, "event_store").tls(Tls.systemDefault()), "certification path");
                refuse(client(node, "no_such_host").plaintext(), "cannot resolve");
            }
            NetworkInterface loopback = NetworkInterface.getByInetAddress(InetAddress.getAllByName("::1")[0]);
            if (loopback != null) { // A container may lack IPv6.
                try (GestaNode node = start("[::1]")) {
                    connect(node, "[::1]", "[0:0:0:0:0:0:0:1]", "[::1%" + loopback.getIndex() + "]");
                }
            }
            discover("event_store.");
        }

        private static GestaNode start(String host) {
            return GestaNode.start(
                    "--grpc=" + host + ":0",
                    "--tls-mode=prefer",
                    "--tls-cert=node.pem",
                    "--tls-key=node.key",
                    "--tls-client-ca=node.pem");
        }

        private static GestaClient.Builder client(GestaNode node, String host) {
            String port = node.address().substring(node.address().lastIndexOf(':'));
            return GestaClient.builder().addresses(host + port).token("").timeout(Duration.ofMinutes(1));
        }

        private static void connect(GestaNode node, String... hosts) {
            for (String host : hosts) {
                try (GestaClient plain = client(node, host).plaintext().build();
                        GestaClient secure = client(node, host).tls(MUTUAL).build()) {
                    plain.append("orders", host, new Placed());
                    assertEquals(1, secure.head("orders", host).revision(), host);
                }
            }
        }

        /** A call is retried until its timeout, and reports the cause once an attempt has failed in time. */
        private static void refuse(GestaClient.Builder builder, String cause) {
            try (GestaClient gesta = builder.build()) {
                String message = "";
                for (long millis = 100; millis < 30_000 && !message.contains(cause); millis *= 2) {
                    GestaClient limited = gesta.withTimeout(Duration.ofMillis(millis));
                    message =
                            assertThrows(GestaException.class, limited::status).getMessage();
                }
                assertTrue(message.contains(cause), "expected \"" + cause + "\" in: " + message);
            }
        }

        private static void discover(String host) throws Exception {
            try (var seed = new FakeNode();
                    var leader = new FakeNode();
                    GestaClient gesta = seed.client().build()) {
                var cluster = ClusterStatusResponse.newBuilder().setClusterId("c");
                cluster.addNodesBuilder().setNodeId("n1").setGrpcAddress(seed.address());
                var member = cluster.addNodesBuilder().setNodeId("n2");
                member.setGrpcAddress(leader.address().replace("127.0.0.1", host));
                member.addReplicasBuilder().setShard(1).setLeader("n2");
                var identity = StatusResponse.newBuilder().setClusterId("c");
                seed.answer("Cluster/Status", cluster.build());
                seed.answer("Node/Status", identity.setNodeId("n1").build());
                leader.answer("Node/Status", identity.setNodeId("n2").build());
                while (!gesta.status().nodeId().equals("n2")) {
                    Thread.onSpinWait();
                }
            }
        }
    }
}
