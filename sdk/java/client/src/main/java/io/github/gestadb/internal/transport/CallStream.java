package io.github.gestadb.internal.transport;

import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.protobuf.Message;
import io.github.gestadb.internal.transport.AttemptException.Fate;
import io.github.gestadb.v1.ExecuteCall;
import io.github.gestadb.v1.ExecuteStreamRequest;
import io.github.gestadb.v1.TransactRequest;
import io.grpc.CallOptions;
import io.grpc.Metadata;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Sends concurrent calls in batches over one RPC.
 *
 * <p>Nothing is written until the server has accepted the stream. If it does not, the calls become unary ones, which
 * each receive their own refusal. After that point, any end of the stream leaves the sent calls' outcomes unknown.
 */
final class CallStream<R extends Message> implements Rpc.Observer<R> {
    private static final long ACCEPT_TIMEOUT = SECONDS.toNanos(1);
    private static final int FRAME_BYTES = 256 << 10;
    private static final int CALL_OVERHEAD_BYTES = 48; // for framing and a cancellation

    // By default, nginx allows 1 MiB for each request, and ends one that is idle for a minute.
    private static final long PROXY_BYTES = 960 << 10;
    private static final long PROXY_IDLE_TIMEOUT = SECONDS.toNanos(10);

    private enum Phase {
        OPENING,
        UNCONFIRMED,
        REFUSED,
        OPEN,
        RETIRED
    }

    private final Connection connection;
    private final Framing<R> framing;
    private final String token;
    private final Rpc<R> rpc;
    private final Map<Long, Attempt> queued = new LinkedHashMap<>();
    private final Map<Long, Attempt> sent = new HashMap<>();
    private Phase phase = Phase.OPENING;
    private boolean proxied;
    private boolean independent;
    private boolean replied;
    private boolean flushScheduled;
    private long lastId;
    private long writtenBytes;
    private long lastUsed = System.nanoTime();

    CallStream(Connection connection, Framing<R> framing, String token) {
        this.connection = connection;
        this.framing = framing;
        this.token = token;
        this.rpc = new Rpc<>(connection, framing.method(), CallOptions.DEFAULT, this);
    }

    void open() {
        Metadata headers = connection.cluster.headers(token, "");
        if (framing instanceof Framing.Commands) {
            headers.put(Headers.STREAM, "drop-on-cancel");
            headers.put(Headers.CALLS, "independent");
        }
        rpc.start(headers, 1);
        connection.cluster.loop.schedule(ACCEPT_TIMEOUT, () -> {
            if (phase == Phase.OPENING) { // An older server sends no headers before its first reply.
                phase = Phase.UNCONFIRMED;
                takeAll(queued).forEach(connection::sendUnary);
            }
        });
    }

    /** Reports whether a call with this token should be added to the stream, instead of to a new one. */
    boolean isCurrent(String callToken) {
        long idle = System.nanoTime() - lastUsed;
        boolean usable = switch (phase) {
            case OPENING, UNCONFIRMED -> true;
            case REFUSED -> idle < ACCEPT_TIMEOUT;
            case OPEN -> !proxied || idle < PROXY_IDLE_TIMEOUT;
            case RETIRED -> false;
        };
        return usable && token.equals(callToken);
    }

    boolean isOpen() {
        return phase == Phase.OPEN;
    }

    boolean isRefused(String callToken) {
        return phase == Phase.REFUSED && token.equals(callToken);
    }

    boolean isIdle() {
        return sent.isEmpty();
    }

    boolean hasReplied() {
        return replied;
    }

    void add(Attempt attempt) {
        if (phase != Phase.OPENING && phase != Phase.OPEN) {
            connection.sendUnary(attempt);
            return;
        }
        lastId++;
        long id = lastId;
        queued.put(id, attempt);
        attempt.carrier = canceled -> withdraw(id, canceled);
        if (!flushScheduled) { // The calls that are already in the loop's queue join this batch.
            flushScheduled = true;
            connection.cluster.loop.execute(this::writable);
        }
    }

    /** Takes no further calls, and ends the stream after its last reply. Unsent calls return to the connection. */
    void retire() {
        phase = Phase.RETIRED;
        takeAll(queued).forEach(attempt -> attempt.resend(connection));
        endIfUnused();
    }

    private boolean withdraw(long id, boolean canceled) {
        queued.remove(id);
        boolean wasSent = sent.remove(id) != null;
        if (wasSent && framing instanceof Framing.Queries) {
            retire(); // A server stops a lookup only together with its stream, or after a second.
        } else if (wasSent && canceled && framing instanceof Framing.Commands) {
            if (independent) {
                var cancel = ExecuteCall.newBuilder().setCallId(id).setCancel(true);
                rpc.send(ExecuteStreamRequest.newBuilder().addCalls(cancel).build());
            } else {
                retire(); // An older server drops commands only together with their stream.
            }
        }
        endIfUnused();
        return wasSent;
    }

    private void endIfUnused() {
        if (phase == Phase.RETIRED && sent.isEmpty()) {
            rpc.cancel();
        }
    }

    @Override
    public void opened(Metadata headers) {
        if (!"accepted".equals(headers.get(Headers.STREAM))) {
            return;
        }
        String server = headers.get(Headers.SERVER);
        proxied = server == null ? headers.containsKey(Headers.DATE) : !server.endsWith("envoy");
        independent = "independent".equals(headers.get(Headers.CALLS));
        phase = Phase.OPEN;
        writable();
    }

    @Override
    public void writable() {
        flushScheduled = false;
        while (phase == Phase.OPEN && !queued.isEmpty() && rpc.isWritable()) {
            writeFrame();
            if (isFull()) {
                retire();
            }
        }
    }

    private boolean isFull() {
        return proxied && writtenBytes + Framing.MAX_REQUEST_BYTES + CALL_OVERHEAD_BYTES > PROXY_BYTES;
    }

    private void writeFrame() {
        Map<Long, Attempt> batch = new LinkedHashMap<>();
        long limit = writtenBytes + FRAME_BYTES;
        var calls = queued.entrySet().iterator();
        while (calls.hasNext() && writtenBytes < limit && !isFull()) {
            var call = calls.next();
            Attempt attempt = call.getValue();
            if (attempt.request instanceof TransactRequest && !independent) {
                connection.sendUnary(attempt); // An older server may not batch transactions.
            } else if (!attempt.isTooLate()) {
                batch.put(call.getKey(), attempt);
                writtenBytes += attempt.request.getSerializedSize() + CALL_OVERHEAD_BYTES;
            }
            calls.remove();
        }
        if (!batch.isEmpty()) {
            sent.putAll(batch);
            lastUsed = System.nanoTime();
            rpc.send(framing.encode(batch));
        }
    }

    @Override
    public void received(R frame) {
        replied = true;
        rpc.requestNext();
        framing.decode(frame, this::settle);
        endIfUnused();
    }

    private void settle(long id, Message reply) {
        Attempt attempt = sent.remove(id);
        if (attempt == null) {
            return;
        }
        if (reply instanceof io.github.gestadb.v1.Error error) {
            attempt.failed(AttemptException.answered(error.getCode(), error.getMessage(), error.getDetailsMap()));
        } else {
            attempt.succeeded(reply);
        }
    }

    @Override
    public void closed(@Nullable AttemptException failure) {
        boolean accepted = phase == Phase.OPEN || phase == Phase.RETIRED;
        phase = accepted ? Phase.RETIRED : Phase.REFUSED;
        String reason = failure == null ? connection.address + " ended the stream" : failure.error.getMessage();
        for (Attempt attempt : takeAll(sent)) {
            attempt.failed(AttemptException.unavailable(Fate.LOST, reason));
        }
        boolean refused = !accepted && (!connection.isBroken() || (failure != null && failure.fate == Fate.REFUSED));
        for (Attempt attempt : takeAll(queued)) {
            if (refused) {
                connection.sendUnary(attempt);
            } else {
                attempt.failed(AttemptException.unavailable(Fate.NOT_SENT, reason));
            }
        }
    }

    private static List<Attempt> takeAll(Map<Long, Attempt> calls) {
        List<Attempt> taken = List.copyOf(calls.values());
        calls.clear();
        return taken;
    }
}
