package io.github.gestadb;

import com.google.errorprone.annotations.CheckReturnValue;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.DeleteRequest;

/** The deletion of an entity. Its events remain, and later commands fail with {@link ErrorCode#GONE}. */
@CheckReturnValue
public final class Deletion {
    final DeleteRequest proto;

    private Deletion(DeleteRequest.Builder request) {
        this.proto = request.build();
    }

    /** Deletes the entity with this kind and key. */
    public static Deletion of(String kind, String key) {
        return new Deletion(
                DeleteRequest.newBuilder().setKind(Wire.text("kind", kind)).setKey(Wire.text("key", key)));
    }

    /** Sets the idempotency key. */
    public Deletion withId(String id) {
        return new Deletion(proto.toBuilder().setId(Wire.id(id)));
    }

    /** Requires this revision. */
    public Deletion expectingRevision(long revision) {
        return new Deletion(proto.toBuilder().setExpectedRevision(Wire.unsigned("revision", revision)));
    }

    /** Adds a metadata entry to the tombstone. */
    public Deletion withMetadata(String name, String value) {
        return new Deletion(proto.toBuilder().putMetadata(Wire.text("metadata", name), Wire.text(name, value)));
    }
}
