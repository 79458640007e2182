package io.github.gestadb;

import io.github.gestadb.internal.entity.Definition;
import java.util.Optional;

/** An event that a subscription has delivered to this consumer. */
public final class Delivery extends RecordedEvent {
    /** Processes deliveries. */
    @FunctionalInterface
    public interface Handler {
        /** Processes an event. If it throws an exception, the event is delivered again. */
        Verdict handle(Delivery delivery) throws Exception;
    }

    final io.github.gestadb.v1.Delivery proto;

    Delivery(io.github.gestadb.v1.Delivery proto) {
        super(proto.getEvent());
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
