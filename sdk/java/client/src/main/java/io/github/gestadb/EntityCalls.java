package io.github.gestadb;

import static java.util.concurrent.TimeUnit.SECONDS;

import com.google.protobuf.Message;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.transport.Call;
import io.github.gestadb.internal.transport.Call.Effect;
import io.github.gestadb.internal.transport.Method;
import io.github.gestadb.v1.CommandResult;
import io.github.gestadb.v1.DeleteResponse;
import io.github.gestadb.v1.ExecuteRequest;
import io.github.gestadb.v1.ExecuteResponse;
import io.github.gestadb.v1.Payload;
import io.github.gestadb.v1.StateRequest;
import io.github.gestadb.v1.StateResponse;
import io.github.gestadb.v1.TransactRequest;
import io.github.gestadb.v1.TransactResponse;
import io.github.gestadb.v1.TransactionCommand;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * Builds the calls to entities, so that each reaches a build that fits it.
 *
 * <p>A command is strict if this client serves it with all its fields, and a state is requested in the version that
 * will decode it. A started client sends its state version with every command. Older nodes reject both fields, and the
 * call is then repeated without them.
 */
final class EntityCalls {
    private static final long OLDER_NODE_INTERVAL = SECONDS.toNanos(10);
    private static final WarningLog WARNINGS = new WarningLog(LoggerFactory.getLogger(EntityCalls.class));

    private final List<Worker> workers;
    private volatile long omitUntil = System.nanoTime();
    private volatile long omitTransactionVersionsUntil = System.nanoTime();

    EntityCalls(List<Worker> workers) {
        this.workers = workers;
    }

    <S> Call<Outcome<S>> execute(EntityCommand<S> command, Optional<StartedBuild> build, String traceparent) {
        var request = command.proto.toBuilder()
                .setId(command.id().orElseGet(Calls::newId))
                .setPayload(command.payload(build.isPresent()))
                .setStrict(isStrict(command));
        if (!traceparent.isEmpty()) {
            request.putAllMetadata(traced(command.metadata(), traceparent));
        }
        if (isRouting()) {
            preferredVersion(command, build).ifPresent(request::setStateVersion);
        }
        Function<ExecuteResponse, Outcome<S>> parser = response -> new Outcome<>(
                entity(command),
                response.getRevision(),
                response.getEvents(),
                reply(response.getReply()),
                response.hasState()
                        ? Optional.of(command.states.decode().apply(response.getState()))
                        : Optional.empty(),
                response.getPosition(),
                response.getRepeated(),
                response.getOvertaken());
        return Call.of(Effect.IDEMPOTENT_WRITE, Method.EXECUTE, request.build(), parser)
                .withIds(List.of(request.getId()))
                .withFallback(this::forOlderNode);
    }

    Call<TransactionResult> transact(
            String id, List<EntityCommand<?>> commands, Optional<StartedBuild> build, String traceparent) {
        var request = TransactRequest.newBuilder()
                .setId(Wire.id(id))
                .setAsJson(commands.stream().allMatch(command -> command.proto.getAsJson()));
        for (EntityCommand<?> command : commands) {
            if (command.id().isPresent() || command.proto.getReturnState()) {
                throw Wire.invalid("commands", "in a transaction, " + command + " can have no ID and return no state");
            }
            var added = request.addCommandsBuilder()
                    .setKind(command.kind())
                    .setKey(command.key())
                    .setCommand(command.name())
                    .setPayload(command.payload(build.isPresent()))
                    .putAllMetadata(traced(command.metadata(), traceparent))
                    .setStrict(isStrict(command));
            command.expectedRevision().ifPresent(added::setExpectedRevision);
            if (System.nanoTime() - omitTransactionVersionsUntil >= 0) {
                preferredVersion(command, build).ifPresent(added::setStateVersion);
            }
        }
        return Call.of(
                        Effect.IDEMPOTENT_WRITE,
                        Method.TRANSACT,
                        request.build(),
                        response -> result(commands, response))
                .withIds(List.of(id))
                .withFallback(this::forOlderNode);
    }

    private static TransactionResult result(List<EntityCommand<?>> commands, TransactResponse response) {
        List<Outcome<?>> outcomes = new ArrayList<>();
        for (int i = 0; i < response.getResultsCount(); i++) {
            CommandResult result = response.getResults(i);
            outcomes.add(new Outcome<>(
                    entity(commands.get(i)),
                    result.getRevision(),
                    result.getEvents(),
                    reply(result.getReply()),
                    Optional.empty(),
                    response.getPosition(),
                    response.getRepeated(),
                    false));
        }
        return new TransactionResult(List.copyOf(outcomes), response.getPosition(), response.getRepeated());
    }

    <S> Call<StateResult<S>> state(StateQuery<S> query) {
        var method = Method.of("Entities/State", StateResponse.getDefaultInstance());
        var request = query.proto.toBuilder();
        if (isRouting()) {
            query.states.version().ifPresent(request::setStateVersion);
        }
        Function<StateResponse, StateResult<S>> parser = response -> {
            WARNINGS.report("", response.getWarningsList(), response.getWarningCodesList());
            S state = query.states.decode().apply(response.getState());
            return new StateResult<>(state, response.getRevision(), response.getPosition());
        };
        return Call.of(Effect.READ, method, request.build(), parser).withFallback(this::forOlderNode);
    }

    static Call<AppendResult> delete(Deletion deletion) {
        var method = Method.of("Entities/Delete", DeleteResponse.getDefaultInstance());
        var request = deletion.proto.toBuilder();
        if (request.getId().isEmpty()) {
            request.setId(Calls.newId());
        }
        var streams = List.of(new StreamId(request.getKind(), request.getKey()));
        Function<DeleteResponse, AppendResult> parser = response -> new AppendResult(
                streams, List.of(response.getRevision()), response.getPosition(), response.getRepeated(), false);
        return Call.of(Effect.IDEMPOTENT_WRITE, method, request.build(), parser).withIds(List.of(request.getId()));
    }

    private static StreamId entity(EntityCommand<?> command) {
        return new StreamId(command.kind(), command.key());
    }

    private static Optional<Data> reply(Payload reply) {
        return reply.getSerializedSize() == 0 ? Optional.empty() : Optional.of(new Data(reply));
    }

    private static Map<String, String> traced(Map<String, String> metadata, String traceparent) {
        Map<String, String> all = new LinkedHashMap<>(metadata);
        if (!traceparent.isEmpty()) {
            all.putIfAbsent(Calls.TRACEPARENT, traceparent);
        }
        return all;
    }

    private boolean isRouting() {
        return System.nanoTime() - omitUntil >= 0;
    }

    private static OptionalInt preferredVersion(EntityCommand<?> command, Optional<StartedBuild> build) {
        OptionalInt defined = command.states.version();
        if (build.isEmpty()) {
            return command.proto.getReturnState() ? defined : OptionalInt.empty();
        }
        return defined.isPresent() ? defined : build.get().stateVersion(command.kind());
    }

    private boolean isStrict(EntityCommand<?> command) {
        for (Worker worker : workers) {
            if (worker instanceof HandlerWorker handler && handler.declaresAllOf(command.proto)) {
                return isRouting();
            }
        }
        return false;
    }

    private @Nullable Message forOlderNode(Message request, GestaException error) {
        if (error.code() != ErrorCode.UNSUPPORTED || !error.details().containsKey("field")) {
            return null;
        }
        if (request instanceof TransactRequest sent
                && sent.getCommandsList().stream().anyMatch(TransactionCommand::hasStateVersion)) {
            // Release 0.6 rejects only this field. It accepts strict, which must stay, or a build could drop a field.
            var unversioned = sent.toBuilder();
            unversioned.getCommandsBuilderList().forEach(TransactionCommand.Builder::clearStateVersion);
            omitTransactionVersionsUntil = System.nanoTime() + OLDER_NODE_INTERVAL;
            return unversioned.build();
        }
        Message.Builder plain = request.toBuilder();
        if (plain instanceof ExecuteRequest.Builder command) {
            command.clearStrict().clearStateVersion();
        } else if (plain instanceof TransactRequest.Builder transaction) {
            transaction.getCommandsBuilderList().forEach(TransactionCommand.Builder::clearStrict);
        } else if (plain instanceof StateRequest.Builder state) {
            state.clearStateVersion();
        }
        if (plain.build().equals(request)) {
            return null;
        }
        omitUntil = System.nanoTime() + OLDER_NODE_INTERVAL;
        return plain.build();
    }
}
