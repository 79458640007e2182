package io.github.gestadb.internal.transport;

import com.google.protobuf.Message;

/** One transmission of a request. It ends with exactly one of its two callbacks, unless it is withdrawn. */
abstract class Attempt {
    /** The RPC or call stream that has the attempt. */
    interface Carrier {
        /** Ends the attempt after a cancellation or a timeout, and reports whether it may have been sent. */
        boolean withdraw(boolean canceled);
    }

    final Method<?> method;
    final Message request;
    final String token;
    final String traceparent;
    Carrier carrier = canceled -> false;

    private final long deadline;

    Attempt(Method<?> method, Message request, String token, String traceparent, long deadline) {
        this.method = method;
        this.request = request;
        this.token = token;
        this.traceparent = traceparent;
        this.deadline = deadline;
    }

    Attempt(Attempt original) {
        this(original.method, original.request, original.token, original.traceparent, original.deadline);
    }

    final long remaining() {
        return deadline - System.nanoTime();
    }

    /** Reports whether sending it now could only end in a timeout. Its invocation then withdraws it. */
    boolean isTooLate() {
        return false;
    }

    /** Finds another carrier after a call stream has retired without sending the attempt. */
    void resend(Connection connection) {
        connection.send(this);
    }

    abstract void succeeded(Message response);

    abstract void failed(AttemptException failure);
}
