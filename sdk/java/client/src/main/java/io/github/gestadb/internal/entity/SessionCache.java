package io.github.gestadb.internal.entity;

import io.github.gestadb.StreamId;
import java.util.LinkedHashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** The sessions of a handler. Its attachments share the limit, but no sessions, because each node numbers its own. */
public final class SessionCache {
    private record Key(Tasks owner, StreamId entity) {}

    private final int limit;
    private final Map<Key, Session<?, ?, ?>> sessions = new LinkedHashMap<>(); // least recently used first

    public SessionCache(int limit) {
        this.limit = limit;
    }

    @Nullable
    Session<?, ?, ?> take(Tasks owner, StreamId entity) {
        return sessions.remove(new Key(owner, entity));
    }

    void put(Tasks owner, StreamId entity, Session<?, ?, ?> session) {
        sessions.put(new Key(owner, entity), session);
        if (sessions.size() > limit) {
            sessions.remove(sessions.keySet().iterator().next());
        }
    }

    void evict(Tasks owner, StreamId entity, long id) {
        sessions.computeIfPresent(new Key(owner, entity), (key, session) -> session.id == id ? null : session);
    }

    void evictAll(Tasks owner) {
        sessions.keySet().removeIf(key -> key.owner().equals(owner));
    }
}
