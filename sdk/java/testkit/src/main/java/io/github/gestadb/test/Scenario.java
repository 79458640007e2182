package io.github.gestadb.test;

import io.github.gestadb.Action;
import io.github.gestadb.Entity;
import io.github.gestadb.EntityCommand;
import io.github.gestadb.internal.data.Codec;
import io.github.gestadb.internal.data.Json;
import io.github.gestadb.internal.entity.Definition;
import io.github.gestadb.v1.Acceptance;
import io.github.gestadb.v1.Payload;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * Tests one entity without a server. Each command is decided twice, and again from a snapshot, so the test also fails
 * if a function is not pure or a value cannot be stored.
 *
 * <pre>{@code
 * Scenario.given(SHOWS, new Reserved(99)).when(new Reserve(2)).thenRejected("sold_out");
 * }</pre>
 */
public final class Scenario<S, C, E> {
    private final History<S, C, E> history;
    private final Instant now;

    private Scenario(History<S, C, E> history, Instant now) {
        this.history = history;
        this.now = now;
    }

    /** Starts with an entity that has these events, and the key "key". */
    @SafeVarargs
    public static <S, C, E> Scenario<S, C, E> given(Entity<S, C, E> entity, E... events) {
        Definition<S, C, E> kind = Definition.of(entity);
        var stored = Stream.of(events)
                .map(event -> kind.encodeEvent(event, false).encoded())
                .toList();
        return new Scenario<>(new History<>(kind, "key", stored), History.START);
    }

    /** Sets the time of the following commands. The default is 2023-11-14T22:13:20Z. */
    public Scenario<S, C, E> at(Instant time) {
        return new Scenario<>(history, time);
    }

    /** Decides a command. */
    public Then when(C command) {
        return whenReceiving(history.kind().command(history.key(), command));
    }

    /** Decides a command with its own key, ID and metadata. */
    public Then whenReceiving(EntityCommand<?> command) {
        History.require(!history.isGone(), "the entity has been deleted");
        var before = new History<>(history.kind(), command.key(), history.stored());
        var decision = before.decide(History.encode(command, "command", now));
        return new Then(decision, before.after(decision.getAcceptance()));
    }

    /** The assertions on a decision. */
    public final class Then {
        private final io.github.gestadb.v1.Decision decision;
        private final History<S, C, E> after;

        private Then(io.github.gestadb.v1.Decision decision, History<S, C, E> after) {
            this.decision = decision;
            this.after = after;
        }

        /** Asserts that the command was accepted with exactly these events. */
        @SafeVarargs
        public final Then thenEvents(E... events) {
            return check("the events", List.of(events), events());
        }

        /** Returns the events of the accepted command, as a reader receives them. */
        public List<E> events() {
            return after.decode(accepted().getEventsList());
        }

        /** Asserts that the command was accepted with this reply. */
        public Then thenReply(Object reply) {
            return check(
                    "the reply",
                    comparable(Codec.encodeReply(reply, false)),
                    comparable(accepted().getReply()));
        }

        /** Asserts that the command was accepted with exactly these actions. */
        public Then thenActions(Action... actions) {
            var expected = Stream.of(actions).map(action -> after.kind().encodeAction(action, after.key(), false));
            return check("the actions", expected.toList(), accepted().getActionsList());
        }

        /** Asserts that the command deleted the entity. */
        public Then thenDeleted() {
            History.require(accepted().getDelete(), "expected a deletion, but got " + decision);
            return this;
        }

        /** Asserts that the command was rejected with this code. */
        public Then thenRejected(String code) {
            History.require(decision.hasRejection(), "expected a rejection, but got " + decision);
            return check("the rejection", code, decision.getRejection().getCode());
        }

        /** Asserts that the command was rejected with this code and these details. */
        public Then thenRejected(String code, Map<String, String> details) {
            return thenRejected(code)
                    .check("the details", details, decision.getRejection().getDetailsMap());
        }

        /** Asserts that the decider asked for a retry. */
        public Then thenDeferred() {
            History.require(decision.hasRetry(), "expected a retry, but got " + decision);
            return this;
        }

        /** Asserts the state after the command. */
        public Then thenState(S state) {
            return check("the state", state, after.replay().state());
        }

        /** Continues from the state after the command. */
        public Scenario<S, C, E> and() {
            return new Scenario<>(after, now);
        }

        private Acceptance accepted() {
            History.require(decision.hasAcceptance(), "expected an acceptance, but got " + decision);
            return decision.getAcceptance();
        }

        private static Object comparable(Payload data) {
            return data.getContentType().equals(Json.CONTENT_TYPE)
                    ? Json.mapper().readTree(data.getData().toByteArray())
                    : data;
        }

        private Then check(String subject, Object expected, Object actual) {
            History.require(expected.equals(actual), "expected " + subject + " " + expected + ", but got " + actual);
            return this;
        }
    }
}
