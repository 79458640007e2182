package io.github.gestadb.internal.transport;

import static java.util.Objects.requireNonNullElse;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.rpc.ErrorInfo;
import io.github.gestadb.ErrorCode;
import io.github.gestadb.GestaException;
import io.grpc.Metadata;
import io.grpc.Status;
import java.util.Map;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The failure of one attempt. A retry policy decides whether the application sees it. */
public final class AttemptException extends Exception {
    private static final long serialVersionUID = 1;

    // gRPC reports these conditions only in the text of a status.
    private static final Pattern HTTP_STATUS = Pattern.compile("HTTP status code (\\d{3})");
    private static final String RESET = "HTTP/2 error code";

    /** What is known about the request. */
    enum Fate {
        /** No server has received it. */
        NOT_SENT,
        /** A proxy or gRPC has rejected it, and would do so again. */
        REFUSED,
        /** A server may have executed it. */
        LOST,
        /** The error is a Gesta server's. */
        ANSWERED
    }

    final Fate fate;
    final GestaException error;

    AttemptException(Fate fate, GestaException error) {
        super(error.getMessage(), null, false, false);
        this.fate = fate;
        this.error = error;
    }

    static AttemptException unavailable(Fate fate, String message) {
        return new AttemptException(fate, new GestaException(ErrorCode.UNAVAILABLE, message));
    }

    static AttemptException answered(String code, String message, Map<String, String> details) {
        return new AttemptException(Fate.ANSWERED, new GestaException(ErrorCode.parse(code), message, details));
    }

    /** Classifies the status of an RPC. Unless it proves otherwise, the request may have been executed. */
    static AttemptException of(String address, Status status, Metadata trailers, boolean started) {
        String text =
                requireNonNullElse(status.getDescription(), status.getCode().name());
        ErrorInfo info = errorInfo(trailers);
        if (info != null) {
            return answered(info.getReason(), text, info.getMetadataMap());
        }
        String timeout = describeTimeout(status, text);
        if (timeout != null) {
            return unavailable(started ? Fate.LOST : Fate.NOT_SENT, address + " " + timeout);
        }
        String reason = text.lines().findFirst().orElse("") + causes(status.getCause());
        if (!started && reason.contains("Connection refused")) {
            String remedy = "check that this is the gRPC port of a running node, or start one with: gesta serve";
            return unavailable(Fate.NOT_SENT, address + " refused the connection; " + remedy);
        }
        if (!started) {
            String remedy = status.getCause() instanceof LinkageError
                    ? Libraries.REMEDY
                    : "check that this is the gRPC port of a running node, and the TLS settings";
            return unavailable(Fate.NOT_SENT, "cannot connect to " + address + "; " + remedy + ": " + reason);
        }
        String message = "call to " + address + " failed: " + reason;
        Matcher http = HTTP_STATUS.matcher(text);
        if (http.lookingAt()) {
            return ofHttp(Integer.parseInt(http.group(1)), message);
        }
        if (text.contains(RESET)) { // gRPC maps some resets to the statuses of refusals.
            boolean unprocessed = text.startsWith("RST_STREAM") && text.contains("REFUSED_STREAM");
            return unavailable(unprocessed ? Fate.NOT_SENT : Fate.LOST, message);
        }
        return switch (status.getCode()) {
            case UNAUTHENTICATED -> refused(ErrorCode.UNAUTHENTICATED, message);
            case PERMISSION_DENIED -> refused(ErrorCode.FORBIDDEN, message);
            case UNIMPLEMENTED -> refused(ErrorCode.UNSUPPORTED, message);
            case RESOURCE_EXHAUSTED ->
                text.contains("larger than max")
                        ? refused(ErrorCode.TOO_LARGE, message)
                        : unavailable(Fate.LOST, message);
            default -> unavailable(Fate.LOST, message);
        };
    }

    /** Describes a timeout without gRPC's diagnostics. Returns null for any other status. */
    private static @Nullable String describeTimeout(Status status, String text) {
        if (text.equals(ResolvingChannel.TIMED_OUT)) {
            return "is unreachable: " + text;
        }
        String remedy = "check that the node is reachable and not overloaded";
        if (status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
            return "did not respond in time; " + remedy + ", or raise the timeout";
        }
        String cause = causes(status.getCause());
        boolean silent = text.startsWith("Keepalive failed") || cause.contains("timed out");
        return silent ? "is not responding; " + remedy : null;
    }

    /** Describes an error and its cause. Netty reports why it rejected a certificate only in the latter. */
    private static String causes(@Nullable Throwable error) {
        if (error == null) {
            return "";
        }
        String text = ": " + error.getMessage();
        String cause = error.getCause() == null ? null : error.getCause().getMessage();
        return cause == null || text.contains(cause) ? text : text + ": " + cause;
    }

    private static AttemptException ofHttp(int status, String message) {
        String refusal = message + "; a proxy has refused the request, so check its configuration";
        return switch (status) {
            case 401 -> refused(ErrorCode.UNAUTHENTICATED, refusal);
            case 403 -> refused(ErrorCode.FORBIDDEN, refusal);
            case 404 -> refused(ErrorCode.UNSUPPORTED, refusal);
            case 413 -> refused(ErrorCode.TOO_LARGE, refusal);
            case 429 -> unavailable(Fate.NOT_SENT, message);
            case 408, 499 -> unavailable(Fate.LOST, message);
            default ->
                status >= 300 && status < 500
                        ? refused(ErrorCode.UNAVAILABLE, refusal)
                        : unavailable(Fate.LOST, message);
        };
    }

    private static AttemptException refused(ErrorCode code, String message) {
        return new AttemptException(Fate.REFUSED, new GestaException(code, message));
    }

    private static @Nullable ErrorInfo errorInfo(Metadata trailers) {
        byte[] details = trailers.get(Headers.STATUS_DETAILS);
        if (details == null) {
            return null;
        }
        try {
            for (var detail : com.google.rpc.Status.parseFrom(details).getDetailsList()) {
                if (detail.is(ErrorInfo.class)
                        && detail.unpack(ErrorInfo.class).getDomain().equals("gesta")) {
                    return detail.unpack(ErrorInfo.class);
                }
            }
            return null;
        } catch (InvalidProtocolBufferException e) {
            return null; // The details are not a Gesta server's.
        }
    }

    /** Returns this failure, with an explanation if the server lacks the method. */
    public AttemptException ifUnimplemented(String explanation) {
        boolean unimplemented = fate == Fate.REFUSED && error.code() == ErrorCode.UNSUPPORTED;
        return unimplemented ? refused(ErrorCode.UNSUPPORTED, explanation + ": " + error.getMessage()) : this;
    }

    boolean isTransient() {
        return switch (error.code()) {
            case BUSY, NO_LEADER, UNAVAILABLE, UNKNOWN_OUTCOME -> true;
            default -> false;
        };
    }
}
