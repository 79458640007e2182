package io.github.gestadb;

import static java.util.Objects.requireNonNullElse;

import java.util.List;
import java.util.Map;
import java.util.OptionalInt;

/** A failed call, or a value that cannot be encoded or decoded. The client has already retried transient errors. */
public sealed class GestaException extends RuntimeException permits RejectedException {
    private static final long serialVersionUID = 1;

    private final ErrorCode code;
    private final Map<String, String> details;
    private final List<String> ids;

    /** Creates an exception without details. */
    public GestaException(ErrorCode code, String message) {
        this(code, message, Map.of());
    }

    /** Creates an exception with details. */
    public GestaException(ErrorCode code, String message, Map<String, String> details) {
        this(code, message, details, List.of());
    }

    GestaException(ErrorCode code, String message, Map<String, String> details, List<String> ids) {
        super(message);
        this.code = code;
        this.details = Map.copyOf(details);
        this.ids = List.copyOf(ids);
    }

    /** Returns an exception of the class that a client throws for this code. */
    public static GestaException of(ErrorCode code, String message, Map<String, String> details, List<String> ids) {
        return code == ErrorCode.REJECTED
                ? new RejectedException(message, details, ids)
                : new GestaException(code, message, details, ids);
    }

    /** Returns the class of the error. */
    public ErrorCode code() {
        return code;
    }

    /** Returns values such as {@code field} or {@code actual_revision}. */
    public Map<String, String> details() {
        return details;
    }

    /** Returns the IDs with which to repeat a write: its own if it had one, and otherwise those of its events. */
    public List<String> ids() {
        return ids;
    }

    /** Returns the index of the command that made a transaction fail, if a single one did. */
    public OptionalInt commandIndex() {
        String index = details.get("command_index");
        return index == null ? OptionalInt.empty() : OptionalInt.of(Integer.parseInt(index));
    }

    @Override
    public String getMessage() {
        return requireNonNullElse(super.getMessage(), "");
    }

    /** Returns the code and the message, which is how a stack trace shows the exception. */
    @Override
    public String getLocalizedMessage() {
        return details.getOrDefault("rejection_code", code.toString()) + ": " + getMessage();
    }
}
