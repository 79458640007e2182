package io.github.gestadb.internal.transport;

import com.google.protobuf.Message;
import io.github.gestadb.v1.ExecuteRequest;
import io.github.gestadb.v1.TransactRequest;
import io.github.gestadb.v1.TransactionCommand;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.stream.Collectors;

/**
 * Keeps the backlog of a slow entity out of the windows that it shares with the other entities of its kind.
 *
 * <p>A command leads if its entity is idle or stays within its allowance, and then needs room in a window. Any other
 * command is backlog. It needs no window, but waits in its entity's queue while the active commands of the kind would
 * exceed the size of one. So it cannot overtake a command that waits for a window. A transaction counts for all of its
 * entities, and queues at the busiest.
 */
final class EntityQueues {
    private static final int ALLOWANCE_BYTES = 16 << 10; // lets about 25 small commands share a round trip
    private static final int CALL_OVERHEAD_BYTES = 512;
    private static final int STATE_BYTES = 64 << 10;

    /** Names a queue. Transactions are not ordered with single commands, so they have their own. */
    private record EntityId(String transactionKinds, String kind, String key) {}

    private static final class Ticket {
        final String kinds;
        final List<EntityId> entities;
        final int weight;
        final Runnable start;
        boolean active; // It has passed its queue.
        Runnable leaveWindow = () -> {};

        Ticket(String kinds, List<EntityId> entities, int weight, Runnable start) {
            this.kinds = kinds;
            this.entities = entities;
            this.weight = weight;
            this.start = start;
        }
    }

    private final Map<String, Long> kindBytes = new HashMap<>(); // of the active tickets
    private final Map<EntityId, Long> entityBytes = new HashMap<>();
    private final Map<EntityId, Set<Ticket>> waiting = new HashMap<>();
    private final Executor loop;
    private final Windows small;
    private final Windows large; // apart, because a few large commands can fill a window

    EntityQueues(Executor loop) {
        this.loop = loop;
        this.small = new Windows(loop);
        this.large = new Windows(loop);
    }

    /** Schedules {@code start} when the request may be sent. Run the result when the call has ended. */
    Runnable enter(Message request, Runnable start) {
        int size = request.getSerializedSize() + CALL_OVERHEAD_BYTES;
        if (request instanceof ExecuteRequest command) {
            var entity = new EntityId("", command.getKind(), command.getKey());
            int weight = Math.max(size, command.getReturnState() ? STATE_BYTES : 0);
            return enter(new Ticket(command.getKind(), List.of(entity), weight, start));
        }
        if (request instanceof TransactRequest transaction && transaction.getCommandsCount() > 0) {
            String kinds = transaction.getCommandsList().stream()
                    .map(TransactionCommand::getKind)
                    .distinct()
                    .sorted()
                    .collect(Collectors.joining(","));
            List<EntityId> entities = transaction.getCommandsList().stream()
                    .map(command -> new EntityId(kinds, command.getKind(), command.getKey()))
                    .toList();
            return enter(new Ticket(kinds, entities, size, start));
        }
        loop.execute(start);
        return () -> {};
    }

    private Runnable enter(Ticket ticket) {
        EntityId entity = Collections.max(ticket.entities, Comparator.comparingLong(this::usedBy));
        if (!waiting.containsKey(entity) && hasRoom(ticket, entity)) {
            activate(ticket, entity);
        } else {
            waiting.computeIfAbsent(entity, unused -> new LinkedHashSet<>()).add(ticket);
        }
        return () -> leave(ticket);
    }

    private void leave(Ticket ticket) {
        if (ticket.active) {
            ticket.leaveWindow.run();
            count(ticket, -ticket.weight);
        }
        for (EntityId entity : ticket.entities) {
            Set<Ticket> queue = waiting.get(entity);
            if (queue != null) {
                queue.remove(ticket);
                advance(entity, queue);
            }
        }
    }

    /** Activates an entity's queued tickets for as long as there is room. */
    private void advance(EntityId entity, Set<Ticket> queue) {
        var tickets = queue.iterator();
        while (tickets.hasNext()) {
            Ticket ticket = tickets.next();
            if (!hasRoom(ticket, entity)) {
                return;
            }
            tickets.remove();
            activate(ticket, entity);
        }
        waiting.remove(entity);
    }

    private long usedBy(EntityId entity) {
        return entityBytes.getOrDefault(entity, 0L);
    }

    private boolean leads(Ticket ticket, EntityId entity) {
        long used = usedBy(entity);
        return used == 0 || used + ticket.weight <= ALLOWANCE_BYTES;
    }

    private boolean hasRoom(Ticket ticket, EntityId entity) {
        boolean fitsBacklog = kindBytes.getOrDefault(ticket.kinds, 0L) + ticket.weight <= Windows.WINDOW_BYTES;
        return fitsBacklog || leads(ticket, entity);
    }

    private void activate(Ticket ticket, EntityId entity) {
        if (leads(ticket, entity)) {
            Windows windows = ticket.weight <= ALLOWANCE_BYTES ? small : large;
            ticket.leaveWindow = windows.enter(ticket.kinds, ticket.weight, ticket.start);
        } else {
            loop.execute(ticket.start);
        }
        ticket.active = true;
        count(ticket, ticket.weight);
    }

    private void count(Ticket ticket, long bytes) {
        addOrRemove(kindBytes, ticket.kinds, bytes);
        for (EntityId entity : ticket.entities) {
            addOrRemove(entityBytes, entity, bytes);
        }
    }

    private static <K> void addOrRemove(Map<K, Long> sums, K key, long n) {
        long sum = sums.merge(key, n, Long::sum);
        if (sum == 0) {
            sums.remove(key);
        }
    }
}
