package io.github.gestadb;

import com.google.protobuf.Message;
import io.github.gestadb.internal.transport.Frames;
import io.github.gestadb.internal.transport.Method;
import io.github.gestadb.internal.transport.Retries;
import io.github.gestadb.v1.ReadRequest;
import io.github.gestadb.v1.ReadResponse;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The events of a read. They are fetched on demand, and after a broken connection without gaps or duplicates.
 *
 * <p>All iterators and streams of a reader share its progress. One thread uses them, but any thread can close it.
 */
public final class EventReader implements Iterable<ReadEvent>, AutoCloseable {
    static final Method<ReadResponse> METHOD = Method.of("Log/Read", ReadResponse.getDefaultInstance());

    /**
     * Consecutive events. There are none if the filter excluded them all, but the position still advances.
     *
     * @param live whether a follower has caught up
     */
    public record Batch(List<ReadEvent> events, String position, boolean live) {}

    private final Frames<ReadResponse> frames;
    private final ReadRequest.Builder request;
    private ReadResponse frame = ReadResponse.getDefaultInstance();
    private int consumed;
    private int shard;
    private String position = "";
    private String head = "";
    private boolean live;

    EventReader(Frames<ReadResponse> frames, ReadRequest request) {
        this.frames = frames;
        this.request = request.toBuilder();
    }

    @Override
    public Iterator<ReadEvent> iterator() {
        return new Iterator<>() {
            @Override
            public boolean hasNext() {
                return fill();
            }

            @Override
            public ReadEvent next() {
                return nextEvent().orElseThrow();
            }
        };
    }

    /** Returns the remaining events. Closing the stream closes the reader. */
    public Stream<ReadEvent> stream() {
        return Streams.of(this::nextEvent, this::close);
    }

    /** Returns the remaining events in batches, each with a position to store. Closing it closes the reader. */
    public Stream<Batch> batches() {
        return Streams.of(this::nextBatch, this::close);
    }

    /** Reads the remaining events into memory, and closes the reader. */
    public List<ReadEvent> toList() {
        try (var events = stream()) {
            return events.toList();
        }
    }

    /** Returns the position for {@link Append#failIfMatch} of a decision that is based on the events so far. */
    public String head() {
        if (head.isEmpty()) {
            throw new GestaException(
                    ErrorCode.UNSUPPORTED,
                    "the read has no head; consume it first, and use a topic with one partition on a current server");
        }
        if (!hasPending() || request.getBackwards()) {
            return head;
        }
        return Positions.withOffset(head, shard, frame.getEvents(consumed).getOffset() - 1);
    }

    /** Cancels the read. An iteration in another thread ends after its current batch. */
    @Override
    public void close() {
        frames.close();
    }

    private boolean hasPending() {
        return consumed < frame.getEventsCount();
    }

    private boolean fill() {
        boolean open = true;
        while (open && !hasPending()) {
            open = fetch();
        }
        return open;
    }

    private Optional<ReadEvent> nextEvent() {
        return fill() ? Optional.of(take()) : Optional.empty();
    }

    private Optional<Batch> nextBatch() {
        boolean open = hasPending() || fetch();
        List<ReadEvent> events = new ArrayList<>();
        while (hasPending()) {
            events.add(take());
        }
        return open ? Optional.of(new Batch(List.copyOf(events), position, live)) : Optional.empty();
    }

    private ReadEvent take() {
        var event = new ReadEvent(frame.getEvents(consumed), position, shard, request.getBackwards());
        consumed++;
        return event;
    }

    private boolean fetch() {
        ReadResponse next = nextFrame();
        if (next == null) {
            return false;
        }
        frame = next;
        consumed = 0;
        live |= next.getLive();
        if (next.getShard() != 0) {
            shard = next.getShard();
        }
        if (!next.getPosition().isEmpty()) {
            position = next.getPosition();
            request.setFrom("pos:" + position);
        }
        if (!next.getHead().isEmpty() && (head.isEmpty() || !request.getBackwards())) {
            head = next.getHead();
        }
        if (request.getLimit() > next.getEventsCount()) {
            request.setLimit(request.getLimit() - next.getEventsCount());
        } else if (request.getLimit() > 0) {
            close();
        }
        return true;
    }

    private @Nullable ReadResponse nextFrame() {
        for (int round = 1; ; round++) {
            try {
                return frames.next(this::resume);
            } catch (GestaException e) {
                String from = request.getFrom();
                if (!request.getFollow() || !isMissingTopic(e) || from.startsWith("pos:") || from.startsWith("id:")) {
                    throw e;
                }
                if (from.equals("end")) { // Every event of the new topic is newer than the read.
                    request.setFrom("start");
                }
                Retries.sleep(round);
            }
        }
    }

    private Message resume() {
        live = false;
        return request.build();
    }

    static boolean isMissingTopic(GestaException error) {
        return error.code() == ErrorCode.NOT_FOUND && error.details().containsKey("topic");
    }
}
