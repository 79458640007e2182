package io.github.gestadb;

import io.github.gestadb.internal.data.Wire;
import java.time.Instant;

/** A point in history, in the server's syntax, such as {@code -2h} or {@code id:EVENT}. */
public record Point(String text) {
    /** The oldest retained event. */
    public static final Point START = new Point("start");

    /** The end of the log. */
    public static final Point END = new Point("end");

    /** Creates a point, which must not be empty. */
    public Point {
        if (Wire.text("point", text).isEmpty()) {
            throw Wire.invalid("point", "a point must not be empty");
        }
    }

    /** Returns a revision of a stream, or an offset of a shard. */
    public static Point revision(long revision) {
        return new Point(Long.toString(Wire.unsigned("revision", revision)));
    }

    /** Returns a recorded time. */
    public static Point time(Instant time) {
        return new Point("time:" + time);
    }

    /** Returns a position from a write, a read or a query. */
    public static Point position(String position) {
        return new Point("pos:" + position);
    }
}
