package io.github.gestadb;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;

import io.github.gestadb.internal.entity.Definition;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.Optional;
import java.util.stream.Stream;

/** An event that a subscription has delivered to this consumer. */
public final class Delivery extends RecordedEvent {
    /** Processes deliveries. */
    @FunctionalInterface
    public interface Handler {
        /** Processes an event. If it throws an exception, the event is delivered again. */
        Verdict handle(Delivery delivery) throws Exception;
    }

    final io.github.gestadb.v1.Delivery proto;

    private final String subscription;

    Delivery(String subscription, io.github.gestadb.v1.Delivery proto) {
        super(proto.getEvent());
        this.subscription = subscription;
        this.proto = proto;
    }

    /** Returns the number of earlier failed attempts. */
    public int failures() {
        return proto.getFailures();
    }

    /** Identifies the subscription's last restart. To detect duplicates, compare it and then the revision. */
    public long restart() {
        return proto.getRestart();
    }

    /** Reports whether the event was already delivered before the last restart. */
    public boolean repeated() {
        return proto.getRepeated();
    }

    /** Reports whether the event was parked, so that later ones may have been delivered first. */
    public boolean late() {
        return proto.getLate();
    }

    /**
     * Identifies the event to another system, such as a payment provider. Unlike {@link #id}, it is unique across streams
     * and subscriptions. It is the same on every redelivery, until the subscription is restarted.
     */
    public String idempotencyKey() {
        // docs/reference/subscriptions.md specifies it for all SDKs.
        String source = proto.getEvent().getEvent().getSource();
        String text = Stream.of(subscription, topic(), key(), source, id(), "" + revision(), "" + restart())
                .map(part -> part.getBytes(UTF_8).length + ":" + part)
                .collect(joining());
        try {
            return HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(text.getBytes(UTF_8)));
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError("every JVM has SHA-256", e);
        }
    }

    /** Returns the encoded state after the event, if the subscription sets {@code with_state}. */
    public Optional<Data> state() {
        return decodeState(StateDecoder.UNTYPED);
    }

    /** Decodes the state after the event, if the subscription sets {@code with_state}. */
    public <S> Optional<S> state(Entity<S, ?, ?> entity) {
        return decodeState(StateDecoder.of(Definition.of(entity)));
    }

    private <S> Optional<S> decodeState(StateDecoder<S> states) {
        return proto.hasState() ? Optional.of(states.decode().apply(proto.getState())) : Optional.empty();
    }
}
