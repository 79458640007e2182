package io.github.gestadb;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.transport.Retries;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.Predicate;

/** The operations that repeat several calls until one deadline. */
final class Polling {
    private final GestaClient client;
    private final Duration timeout;
    private final long began = System.nanoTime();

    Polling(GestaClient client, Duration timeout) {
        this.client = client;
        this.timeout = timeout;
    }

    Optional<AppendResult> decide(
            String topic, EventQuery query, Function<List<ReadEvent>, Optional<Append>> decision) {
        boolean tombstones =
                query.items.stream().anyMatch(item -> item.getTypesList().contains(Wire.TOMBSTONE));
        GestaException last = timedOut("reading and deciding took too long; nothing was written");
        for (int round = 1; ; round++) {
            List<ReadEvent> events = List.of();
            String head = "";
            EventReader reader = inTimeOr(last).read(Read.topic(topic).matching(query));
            try (reader) {
                events = reader.stream()
                        .filter(event -> tombstones || !event.isTombstone())
                        .toList();
                head = reader.head();
            } catch (GestaException e) {
                if (e.code() == ErrorCode.TRIMMED) {
                    last = e;
                    Retries.sleep(round);
                    continue;
                }
                if (!EventReader.isMissingTopic(e)) {
                    throw e;
                }
            }
            Optional<Append> append = decision.apply(events);
            if (append.isEmpty()) {
                return Optional.empty();
            }
            GestaClient writer = inTimeOr(last);
            try {
                return Optional.of(writer.append(append.get().failIfMatch(topic, query, head)));
            } catch (GestaException e) {
                String own = Integer.toString(append.get().proto.getConditionsCount());
                boolean outdated = e.code() == ErrorCode.CONFLICT || e.code() == ErrorCode.TRIMMED;
                if (!outdated || !own.equals(e.details().get("condition"))) {
                    throw e;
                }
                last = e;
                Retries.sleep(round);
            }
        }
    }

    <S> StateResult<S> awaitState(StateQuery<S> query, Predicate<? super S> predicate) {
        var entity = new StreamId(query.proto.getKind(), query.proto.getKey());
        GestaException timedOut = timedOut("the state of " + entity + " did not satisfy the predicate in time");
        long revision = 0;
        while (true) {
            Optional<StateResult<S>> found = inTimeOr(timedOut).findState(query);
            if (found.isPresent() && predicate.test(found.get().state())) {
                return found.get();
            }
            revision = awaitEvent(
                    entity, Math.max(revision, found.map(StateResult::revision).orElse(0L)));
        }
    }

    /** Returns the revision of the next event, or {@code revision} at the deadline. */
    private long awaitEvent(StreamId entity, long revision) {
        var timer = new CompletableFuture<Boolean>().completeOnTimeout(true, remaining(), NANOSECONDS);
        Read next = Read.stream(entity.topic(), entity.key()).from(Point.revision(revision + 1));
        try (EventReader reader = client.read(next.follow())) {
            var unused = timer.thenRun(reader::close);
            return reader.stream().findFirst().map(ReadEvent::revision).orElse(revision);
        } catch (GestaException e) {
            if (e.code() != ErrorCode.TRIMMED) {
                throw e;
            }
            return revision;
        } finally {
            timer.cancel(false);
        }
    }

    private long remaining() {
        return timeout.toNanos() - (System.nanoTime() - began);
    }

    private GestaClient inTimeOr(GestaException error) {
        long remaining = remaining();
        if (remaining <= Retries.margin(timeout)) {
            throw error;
        }
        return client.withTimeout(Duration.ofNanos(remaining));
    }

    private static GestaException timedOut(String message) {
        return new GestaException(ErrorCode.UNAVAILABLE, message, Map.of("reason", "timeout"));
    }
}
