package io.github.gestadb.internal.transport;

import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.Executor;

/** Limits the bytes of each kind's commands in flight, so that a stalled kind cannot use up the server's budget. */
final class Windows {
    static final int WINDOW_BYTES = 4 << 20;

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
    Runnable enter(String kinds, int weight, Runnable start) {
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
}
