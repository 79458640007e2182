package io.github.gestadb;

import static java.util.stream.Collectors.toSet;

import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArraySet;

/**
 * Tracks an application's workers for the Spring Boot starter, and delays its consumers until they are released. It is
 * not part of the API.
 *
 * @hidden
 */
@SuppressWarnings("InvalidBlockTag") // Error Prone does not know this standard tag.
public final class Supervisor {
    private final Runnable prepare;
    private final Set<GestaClient> clients = new CopyOnWriteArraySet<>();
    private final Set<Worker> workers = new CopyOnWriteArraySet<>();
    private volatile boolean released;

    /** Creates a supervisor that runs {@code prepare} on the subscribing thread before each consumer starts. */
    public Supervisor(Runnable prepare) {
        this.prepare = prepare;
    }

    /** Throws the refusal of a service, if the server can tell that it will refuse it even after these resources. */
    public static void checkAdmission(GestaClient client, EntityService service, String yaml) {
        new AdmissionCheck(client, service).run(yaml);
    }

    /** Reports whether a client comes from {@link GestaClient#start}. */
    public static boolean isStarted(GestaClient client) {
        return client.startedBuild().isPresent();
    }

    /** Returns the handler that the client's start has attached for a service, or else a new one. */
    public static Worker serve(GestaClient client, EntityService service) {
        return client.startedBuild()
                .filter(build -> build.startup.includes(service))
                .flatMap(StartedBuild::handler)
                .filter(handler -> !handler.isClosed())
                .orElseGet(() -> client.serve(service));
    }

    /** Tracks the workers that a client starts from now on. */
    public void attach(GestaClient client) {
        clients.add(client);
        client.supervisors().add(this);
    }

    /** Leaves all clients, which may outlive the application. */
    public void detach() {
        clients.forEach(client -> client.supervisors().remove(this));
    }

    /** Tracks a worker, and forgets the ended ones that it replaces or that have been closed. */
    public void track(Worker worker) {
        workers.removeIf(old -> old.hasEnded() && (old.isClosed() || old.name.equals(worker.name)));
        workers.add(worker);
    }

    /** Lets consumers connect. */
    public void release() {
        released = true;
    }

    /** Reports whether consumers may connect. */
    public boolean isReleased() {
        return released;
    }

    /** Returns what is wrong with each worker, by name. Workers that have been closed or replaced are omitted. */
    public Map<String, String> problems() {
        List<Worker> open =
                workers.stream().filter(worker -> !worker.isClosed()).toList();
        Set<String> running = open.stream()
                .filter(worker -> !worker.hasEnded())
                .map(Worker::toString)
                .collect(toSet());
        Map<String, String> problems = new TreeMap<>();
        for (Worker worker : open) {
            Throwable failure = worker.failure;
            if (failure != null && !running.contains(worker.name)) {
                problems.put(worker.name, "stopped: " + failure);
            } else if (failure == null && worker instanceof HandlerWorker && !worker.isConnected()) {
                problems.put(worker.name, "detached");
            }
        }
        return problems;
    }

    /** Closes all consumers together. */
    public void closeConsumers() {
        GestaClient.drain(
                workers.stream().filter(ConsumerWorker.class::isInstance).toList());
    }

    void prepare() {
        prepare.run();
    }
}
