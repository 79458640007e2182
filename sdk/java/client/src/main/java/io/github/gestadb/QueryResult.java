package io.github.gestadb;

import java.util.List;
import java.util.Optional;

/**
 * The result of a query.
 *
 * @param position the position that the result reflects
 * @param at the absolute point as of which a query of the past ran
 * @param warnings problems that may make the result incomplete, each with an entry in {@code warningCodes}
 */
public record QueryResult<T>(
        List<T> rows,
        List<Table.Column> columns,
        String position,
        Optional<Point> at,
        List<String> warnings,
        List<String> warningCodes) {}
