package io.github.gestadb.test;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.concurrent.TimeUnit.MILLISECONDS;

import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaClient;
import io.github.gestadb.GestaException;
import io.github.gestadb.internal.data.Json;
import io.github.gestadb.internal.data.Wire;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.math.BigDecimal;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import tools.jackson.databind.JsonNode;

/** A real node on free ports, with a temporary data directory. {@link GestaExtension} manages one for JUnit. */
public final class GestaNode implements AutoCloseable {
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private final Path directory;
    private final Process process;
    private final Thread exitHook;
    private final JsonNode ready;

    private GestaNode(List<String> arguments) throws IOException, InterruptedException {
        directory = Files.createTempDirectory("gesta-");
        Path log = directory.resolve("log");
        var command = new ProcessBuilder(
                System.getProperty("gesta.binary", "gesta"),
                "serve",
                "--data=" + directory.resolve("data"),
                "--grpc=127.0.0.1:0",
                "--http=127.0.0.1:0",
                "--log-format=json");
        command.command().addAll(arguments);
        command.environment().keySet().removeIf(name -> name.startsWith("GESTA_"));
        command.environment().put("GESTA_TIMERS_TEST_CLOCK", "true");
        try {
            process = command.redirectErrorStream(true)
                    .redirectOutput(log.toFile())
                    .start();
        } catch (IOException e) {
            deleteDirectory();
            throw e;
        }
        exitHook = new Thread(this::destroy);
        Runtime.getRuntime().addShutdownHook(exitHook);
        try {
            ready = awaitReady(log);
        } catch (IOException | InterruptedException | RuntimeException e) {
            close();
            throw e;
        }
    }

    /** Runs {@code gesta serve} with further arguments. The system property {@code gesta.binary} overrides PATH. */
    public static GestaNode start(String... arguments) {
        try {
            return new GestaNode(List.of(arguments));
        } catch (IOException e) {
            throw new UncheckedIOException("cannot start gesta; add it to PATH, or set -Dgesta.binary", e);
        } catch (InterruptedException e) {
            throw Wire.interrupted();
        }
    }

    private JsonNode awaitReady(Path log) throws IOException, InterruptedException {
        long began = System.nanoTime();
        while (true) {
            boolean exited = process.waitFor(20, MILLISECONDS);
            String output = new String(Files.readAllBytes(log), UTF_8);
            var line = output.lines()
                    .filter(text -> text.contains("\"msg\":\"ready\"") && text.endsWith("}"))
                    .findFirst();
            if (line.isPresent()) {
                return Json.mapper().readTree(line.get());
            }
            if (exited || System.nanoTime() - began > TIMEOUT.toNanos()) {
                throw new IllegalStateException("gesta did not become ready; its output:\n" + output);
            }
        }
    }

    /** Returns the gRPC address, as HOST:PORT. */
    public String address() {
        return ready.path("grpc").asString();
    }

    /** Returns the base URL of the HTTP API. */
    public URI url() {
        return URI.create("http://" + ready.path("http").asString());
    }

    /** Returns a new client without the credentials of the environment. */
    public GestaClient newClient() {
        return clientBuilder().build();
    }

    /** Returns the settings of {@link #newClient}, with which a test can {@link GestaClient.Builder#start start} an application. */
    public GestaClient.Builder clientBuilder() {
        return GestaClient.builder().addresses(address()).token("").plaintext().timeout(TIMEOUT);
    }

    /** Moves the clock of timers and commands forward, waits until all due actions are delivered, and returns it. */
    public Instant advance(Duration duration) {
        String body = "{\"duration_seconds\":"
                + BigDecimal.valueOf(duration.toNanos(), 9).toPlainString() + "}";
        var request = HttpRequest.newBuilder(url().resolve("/v1/timers/advance"))
                .version(HttpClient.Version.HTTP_1_1)
                .header("Content-Type", "application/json")
                .POST(HttpRequest.BodyPublishers.ofString(body))
                .build();
        var response = HttpClient.newHttpClient()
                .sendAsync(request, HttpResponse.BodyHandlers.ofString())
                .join();
        JsonNode result = Json.mapper().readTree(response.body());
        if (response.statusCode() != 200) {
            throw new GestaException(
                    ErrorCode.parse(result.path("code").asString()),
                    result.path("detail").asString());
        }
        return Instant.parse(result.path("now").asString());
    }

    /** Kills the node and deletes its data. */
    @Override
    public void close() {
        destroy();
        try {
            Runtime.getRuntime().removeShutdownHook(exitHook);
        } catch (IllegalStateException e) {
            // The JVM is exiting, which is when Spring closes the contexts of tests.
        }
    }

    private synchronized void destroy() {
        process.destroyForcibly().onExit().join();
        deleteDirectory();
    }

    private void deleteDirectory() {
        if (!Files.exists(directory)) {
            return;
        }
        try (Stream<Path> paths = Files.walk(directory)) {
            for (Path path : paths.sorted(Comparator.reverseOrder()).toList()) {
                Files.delete(path);
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
