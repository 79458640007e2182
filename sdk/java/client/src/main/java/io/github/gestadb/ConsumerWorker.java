package io.github.gestadb;

import static java.util.Objects.requireNonNull;
import static java.util.concurrent.TimeUnit.MILLISECONDS;
import static java.util.concurrent.TimeUnit.NANOSECONDS;
import static java.util.concurrent.TimeUnit.SECONDS;

import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.transport.AttemptException;
import io.github.gestadb.internal.transport.Cluster;
import io.github.gestadb.internal.transport.Exchange;
import io.github.gestadb.internal.transport.Method;
import io.github.gestadb.v1.ConsumeRequest;
import io.github.gestadb.v1.ConsumeResponse;
import java.util.List;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A member of a subscription's consumer group. The server leases it at most one event for each of its threads. */
final class ConsumerWorker extends Worker {
    private static final Logger LOG = LoggerFactory.getLogger(ConsumerWorker.class);
    private static final Method<ConsumeResponse> CONSUME =
            Method.bidirectional("Subscriptions/Consume", ConsumeResponse.getDefaultInstance());
    private static final int MAX_CONCURRENCY = 1000;
    private static final long RELEASE_POLL_INTERVAL = MILLISECONDS.toNanos(20);
    private static final Verdict UNREPORTED_FAILURE = Verdict.failed("the handler failed with an unprintable error");

    private final ConsumeRequest join;
    private final Delivery.Handler handler;
    private final List<Supervisor> supervisors;
    private final boolean retriesEveryError;

    ConsumerWorker(
            Cluster cluster,
            String name,
            int concurrency,
            Delivery.Handler handler,
            List<Supervisor> supervisors,
            boolean retriesEveryError) {
        super(cluster, "consumer " + name);
        if (concurrency < 1 || concurrency > MAX_CONCURRENCY) {
            throw Wire.invalid("concurrency", "concurrency must be 1 to " + MAX_CONCURRENCY + ", got " + concurrency);
        }
        this.join =
                ConsumeRequest.newBuilder().setName(name).setMax(concurrency).build();
        this.handler = requireNonNull(handler);
        this.supervisors = List.copyOf(supervisors);
        this.retriesEveryError = retriesEveryError;
    }

    @Override
    void connect() throws InterruptedException {
        if (!supervisors.stream().allMatch(Supervisor::isReleased)) {
            reconnector.pause(RELEASE_POLL_INTERVAL);
            return;
        }
        try {
            connectOnce();
        } catch (GestaException e) {
            if (!retriesEveryError) {
                throw e;
            }
            reconnector.retryDespite(e);
        }
    }

    private void connectOnce() throws InterruptedException {
        Exchange<ConsumeResponse> exchange = reconnector.open(CONSUME, join, "");
        try (exchange) {
            consume(exchange);
            exchange.finish(GOODBYE_TIMEOUT);
        } catch (AttemptException e) {
            reconnector.failed(exchange, e);
            return;
        }
        reconnector.ended(exchange);
    }

    private void consume(Exchange<ConsumeResponse> exchange) throws AttemptException, InterruptedException {
        BlockingQueue<Runnable> waiting = new LinkedBlockingQueue<>();
        var threads = new ThreadPoolExecutor(join.getMax(), join.getMax(), 0, SECONDS, waiting, OwnThread::new);
        try {
            while (!exchange.hasEnded() && !reconnector.isStopped()) {
                ConsumeResponse frame = exchange.poll();
                if (frame != null && !reconnector.isStopped()) {
                    connected = true;
                    reconnector.responded();
                    waiting.removeIf(task -> frame.getLateList().contains(((Lease) task).delivery.proto.getAttempt()));
                    frame.getDeliveriesList()
                            .forEach(
                                    event -> threads.execute(new Lease(exchange, new Delivery(join.getName(), event))));
                }
            }
        } finally { // The next connection must not deliver an event that is still being processed.
            connected = false;
            waiting.clear();
            threads.shutdown();
            boolean finished = threads.awaitTermination(DRAIN_TIMEOUT, NANOSECONDS);
            if (!finished) {
                threads.shutdownNow();
            }
        }
    }

    private final class Lease implements Runnable {
        private final Exchange<ConsumeResponse> exchange;
        private final Delivery delivery;

        Lease(Exchange<ConsumeResponse> exchange, Delivery delivery) {
            this.exchange = exchange;
            this.delivery = delivery;
        }

        @Override
        public void run() {
            Verdict verdict = UNREPORTED_FAILURE;
            try {
                verdict = handle();
            } finally { // Without a verdict, the server would renew the lease for as long as the connection lasts.
                var result = verdict.proto.toBuilder().setAttempt(delivery.proto.getAttempt());
                exchange.send(ConsumeRequest.newBuilder().addVerdicts(result).build());
            }
        }

        private Verdict handle() {
            try {
                return requireNonNull(handler.handle(delivery), "the handler returned no verdict");
            } catch (Throwable e) {
                LOG.error("{} failed; {} will be redelivered", ConsumerWorker.this, delivery, e);
                return Verdict.failed(e.toString());
            }
        }
    }
}
