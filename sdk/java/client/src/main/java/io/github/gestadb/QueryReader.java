package io.github.gestadb;

import static java.util.Objects.requireNonNull;

import com.google.protobuf.Message;
import io.github.gestadb.internal.transport.Frames;
import io.github.gestadb.v1.QueryRequest;
import io.github.gestadb.v1.QueryResponse;
import io.github.gestadb.v1.Row;
import java.util.Collections;
import java.util.Iterator;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** Assembles the responses of a query into rows or results. */
final class QueryReader<T> {
    private static final WarningLog WARNINGS = new WarningLog(LoggerFactory.getLogger(QueryReader.class));

    private final Frames<QueryResponse> frames;
    private final Query<T> query;
    private final QueryRequest.Builder request;
    private Iterator<Row> rows = Collections.emptyIterator();
    private @Nullable Function<Row, T> mapper;
    private boolean complete;

    QueryReader(Frames<QueryResponse> frames, Query<T> query) {
        this.frames = frames;
        this.query = query;
        this.request = query.proto.toBuilder();
    }

    static <T> QueryResult<T> result(Query<T> query, QueryResponse response) {
        WARNINGS.report("", response.getWarningsList(), response.getWarningCodesList());
        return new QueryResult<>(
                response.getRowsList().stream().map(mapper(query, response)).toList(),
                Table.Column.listOf(response.getColumnsList()),
                response.getPosition(),
                Optional.of(response.getAt()).filter(at -> !at.isEmpty()).map(Point::new),
                response.getWarningsList(),
                response.getWarningCodesList());
    }

    private static <T> Function<Row, T> mapper(Query<T> query, QueryResponse first) {
        if (query.proto.getTyped() && !first.getTyped()) {
            throw new GestaException(
                    ErrorCode.UNSUPPORTED, "the node has no typed queries; upgrade it, or use untyped()");
        }
        if (!query.proto.getAt().isEmpty() && first.getAt().isEmpty()) {
            throw new GestaException(ErrorCode.UNSUPPORTED, "the node has no queries of the past; upgrade it");
        }
        return query.mapping.apply(Table.Column.listOf(first.getColumnsList()));
    }

    /** Returns the next result of a live query. */
    Optional<QueryResult<T>> nextResult() {
        var partial = QueryResponse.newBuilder();
        while (!partial.getComplete()) {
            QueryResponse frame = frames.next(() -> {
                partial.clear();
                return request.setFollow(true).build();
            });
            if (frame == null) {
                return Optional.empty();
            }
            partial.mergeFrom(frame);
        }
        if (!request.getAfter().isEmpty() && !partial.getPosition().isEmpty()) {
            request.setAfter(partial.getPosition()); // Another node must not return an older result.
        }
        return Optional.of(result(query, partial.build()));
    }

    Optional<T> nextRow() {
        while (!rows.hasNext()) {
            if (complete) {
                frames.close();
                return Optional.empty();
            }
            QueryResponse frame = frames.next(this::restart);
            if (frame == null) {
                throw incomplete();
            }
            if (mapper == null) {
                mapper = mapper(query, frame);
            }
            rows = frame.getRowsList().iterator();
            complete = frame.getComplete();
            WARNINGS.report("", frame.getWarningsList(), frame.getWarningCodesList());
        }
        return Optional.of(requireNonNull(mapper).apply(rows.next()));
    }

    private Message restart() {
        if (mapper != null) { // Another execution could return other rows.
            throw incomplete();
        }
        return request.build();
    }

    private static GestaException incomplete() {
        return new GestaException(ErrorCode.UNAVAILABLE, "the query was interrupted before its last row; run it again");
    }
}
