package io.github.gestadb.internal.transport;

import com.google.protobuf.Message;
import io.github.gestadb.v1.ExecuteRequest;
import io.github.gestadb.v1.TransactRequest;
import io.github.gestadb.v1.TransactionCommand;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.stream.Collectors;

/** Limits the bytes of each kind's commands in flight, so that a stalled kind cannot use up the server's budget. */
final class Windows {
    private static final int WINDOW_BYTES = 4 << 20;
    private static final int CALL_OVERHEAD_BYTES = 512;
    private static final int STATE_BYTES = 64 << 10;

    private static final class Window {
        final Map<Runnable, Integer> waiting = new LinkedHashMap<>();
        long used;
    }

    private final Map<String, Window> windows = new HashMap<>();
    private final Executor loop;

    Windows(Executor loop) {
        this.loop = loop;
    }

    /** Schedules {@code start} when the request fits, first in, first out. Run the result when the call has ended. */
    Runnable enter(Message request, Runnable start) {
        String kinds = kinds(request);
        if (kinds.isEmpty()) {
            loop.execute(start);
            return () -> {};
        }
        boolean withState = request instanceof ExecuteRequest command && command.getReturnState();
        int weight = Math.max(request.getSerializedSize() + CALL_OVERHEAD_BYTES, withState ? STATE_BYTES : 0);
        Window window = windows.computeIfAbsent(kinds, unused -> new Window());
        window.waiting.put(start, weight);
        admit(window);
        return () -> {
            boolean admitted = window.waiting.remove(start) == null;
            if (admitted) {
                window.used -= weight;
            }
            admit(window);
            if (window.used == 0) {
                windows.remove(kinds);
            }
        };
    }

    private void admit(Window window) {
        var calls = window.waiting.entrySet().iterator();
        while (calls.hasNext()) {
            var call = calls.next();
            if (window.used > 0 && window.used + call.getValue() > WINDOW_BYTES) {
                return;
            }
            window.used += call.getValue();
            loop.execute(call.getKey());
            calls.remove();
        }
    }

    private static String kinds(Message request) {
        if (request instanceof TransactRequest transaction) {
            return transaction.getCommandsList().stream()
                    .map(TransactionCommand::getKind)
                    .distinct()
                    .sorted()
                    .collect(Collectors.joining(","));
        }
        return request instanceof ExecuteRequest command ? command.getKind() : "";
    }
}
