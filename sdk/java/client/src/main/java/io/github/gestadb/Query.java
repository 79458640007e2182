package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.QueryRequest;
import io.github.gestadb.v1.Row;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** A read-only SQL statement whose rows have the type T. By default, it sees every earlier write. */
@CheckReturnValue
public final class Query<T> {
    final QueryRequest proto;
    final Function<List<Table.Column>, Function<Row, T>> mapping;

    private Query(QueryRequest.Builder request, Function<List<Table.Column>, Function<Row, T>> mapping) {
        this.proto = request.build();
        this.mapping = mapping;
    }

    /** Returns a statement with values for its {@code ?} parameters. Its rows are maps, unless {@link #as} is used. */
    public static Query<Map<String, @Nullable Object>> sql(String sql, @Nullable Object... parameters) {
        var request = QueryRequest.newBuilder().setSql(Wire.text("sql", sql)).setTyped(true);
        for (Object parameter : parameters) {
            request.addParamsBuilder().setValue(SqlValues.encode(parameter));
        }
        return new Query<>(request, SqlValues::toMaps);
    }

    /** Sets a parameter of the form {@code :name}. */
    public Query<T> bind(String name, @Nullable Object value) {
        var request = proto.toBuilder();
        request.addParamsBuilder().setName(Wire.text("name", name)).setValue(SqlValues.encode(value));
        return new Query<>(request, mapping);
    }

    /** Maps each row to a record or bean, ignoring case and underscores in names, or its only column to a value. */
    public <R> Query<R> as(Class<R> type) {
        return new Query<>(proto.toBuilder(), columns -> new RowMapper<>(columns, type));
    }

    /** Requires only the writes up to a position, so that the node need not ask the leader. */
    public Query<T> after(String position) {
        return new Query<>(proto.toBuilder().setAfter(position), mapping);
    }

    /** Runs the statement as of a past time or position. Its views need {@code history: true}. */
    public Query<T> at(Point point) {
        return new Query<>(proto.toBuilder().setAt(point.text()), mapping);
    }

    /** Uses whatever the node has, which works without a quorum. */
    public Query<T> stale() {
        return new Query<>(proto.toBuilder().setStale(true), mapping);
    }

    /** Returns expressions as SQLite computes them, so a sum of decimals is rounded. Older servers require this. */
    public Query<T> untyped() {
        return new Query<>(proto.toBuilder().setTyped(false), mapping);
    }

    /** Reads the tables of a started build, and fails for a mistake in the statement. */
    Query<T> forBuild(String tables) {
        return new Query<>(proto.toBuilder().setTables(tables).setStrict(true), mapping);
    }
}
