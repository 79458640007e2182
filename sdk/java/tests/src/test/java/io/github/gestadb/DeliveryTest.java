package io.github.gestadb;

import static org.junit.jupiter.api.Assertions.assertEquals;

import org.junit.jupiter.api.Test;

class DeliveryTest {
    /** The example of docs/reference/subscriptions.md, which the other SDKs also test. */
    @Test
    void computesTheIdempotencyKey() {
        var proto = io.github.gestadb.v1.Delivery.newBuilder().setRestart(1800000000000L);
        var recorded = proto.getEventBuilder().setTopic("orders").setKey("café").setRevision(3);
        recorded.getEventBuilder().setSource("/shop").setId("place/0");
        assertEquals(
                "fb6893874eafb44d4965c4fea89be956013d0f479c84b8dd6ddf6fda4c9daaa8",
                new Delivery("mails", proto.build()).idempotencyKey());
    }
}
