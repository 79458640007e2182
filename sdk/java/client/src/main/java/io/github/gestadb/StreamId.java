package io.github.gestadb;

import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.StreamRef;

/** Identifies a stream or an entity. An entity's kind is its topic. */
public record StreamId(String topic, String key) {
    StreamRef toProto() {
        return StreamRef.newBuilder()
                .setTopic(Wire.text("topic", topic))
                .setKey(Wire.text("key", key))
                .build();
    }

    @Override
    public String toString() {
        return topic + "/" + key;
    }
}
