package io.github.gestadb;

import java.util.List;
import java.util.Map;

/** A command that a business rule or a unique constraint has refused. Nothing was written. */
public final class RejectedException extends GestaException {
    private static final long serialVersionUID = 1;

    /** Creates a rejection. Throwing it in a decider is the same as returning {@link Decision#reject}. */
    public RejectedException(String code, String message) {
        this(message, Map.of("rejection_code", code), List.of());
    }

    RejectedException(String message, Map<String, String> details, List<String> ids) {
        super(ErrorCode.REJECTED, message, details, ids);
    }

    /** Returns the handler's code, such as {@code insufficient_funds}, or {@code not_unique} for a constraint. */
    public String rejectionCode() {
        return details().getOrDefault("rejection_code", "");
    }
}
