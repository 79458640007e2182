package io.github.gestadb;

import java.util.Arrays;
import java.util.Locale;

/** The class of a {@link GestaException}. */
public enum ErrorCode {
    /** The request is malformed; the detail {@code field} has the path. */
    INVALID,
    /** The credentials are missing or invalid. */
    UNAUTHENTICATED,
    /** The caller lacks a permission. */
    FORBIDDEN,
    /** The topic, entity or resource does not exist. */
    NOT_FOUND,
    /** The stream or entity has been deleted. */
    GONE,
    /** The name is already in use. */
    EXISTS,
    /** An expectation, guard or condition is not met. */
    CONFLICT,
    /** A business rule refused the command; see {@link RejectedException}. */
    REJECTED,
    /** The request exceeds a limit. */
    TOO_LARGE,
    /** A queue is full. */
    BUSY,
    /** A node's disk is full. */
    NO_SPACE,
    /** Events after the position have been deleted. */
    TRIMMED,
    /** The shard has no leader. */
    NO_LEADER,
    /** No server or handler could execute the call, and nothing was written. */
    UNAVAILABLE,
    /** The write may have been stored. Repeat it with the same {@link GestaException#ids() IDs}. */
    UNKNOWN_OUTCOME,
    /** Stored data is corrupt. */
    CORRUPT,
    /** The server lacks the feature. */
    UNSUPPORTED,
    /** The server or the handler failed. */
    INTERNAL;

    /** Returns the constant for a code of the protocol, or {@link #INTERNAL} if there is none. */
    public static ErrorCode parse(String code) {
        return Arrays.stream(values())
                .filter(known -> known.name().equalsIgnoreCase(code))
                .findFirst()
                .orElse(INTERNAL);
    }

    /** Returns the status with which Gesta's HTTP API reports this code. */
    public int httpStatus() {
        return switch (this) {
            case INVALID -> 400;
            case UNAUTHENTICATED -> 401;
            case FORBIDDEN -> 403;
            case NOT_FOUND -> 404;
            case EXISTS, CONFLICT -> 409;
            case GONE, TRIMMED -> 410;
            case TOO_LARGE -> 413;
            case REJECTED -> 422;
            case BUSY -> 429;
            case CORRUPT, INTERNAL -> 500;
            case UNSUPPORTED -> 501;
            case NO_LEADER, UNAVAILABLE -> 503;
            case UNKNOWN_OUTCOME -> 504;
            case NO_SPACE -> 507;
        };
    }

    /** Returns the code as the protocol spells it, such as {@code not_found}. */
    @Override
    public String toString() {
        return name().toLowerCase(Locale.ROOT);
    }
}
