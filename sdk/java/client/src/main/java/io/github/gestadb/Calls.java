package io.github.gestadb;

import com.google.protobuf.ByteString;
import com.google.protobuf.Message;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.internal.transport.Call;
import io.github.gestadb.internal.transport.Call.Effect;
import io.github.gestadb.internal.transport.Method;
import io.github.gestadb.v1.AppendResponse;
import io.github.gestadb.v1.ApplyResourcesRequest;
import io.github.gestadb.v1.ApplyResourcesResponse;
import io.github.gestadb.v1.EraseOwnerRequest;
import io.github.gestadb.v1.EraseOwnerResponse;
import io.github.gestadb.v1.EraseRequest;
import io.github.gestadb.v1.EraseResponse;
import io.github.gestadb.v1.GetCursorRequest;
import io.github.gestadb.v1.GetCursorResponse;
import io.github.gestadb.v1.GetOwnerErasureRequest;
import io.github.gestadb.v1.GetOwnerErasureResponse;
import io.github.gestadb.v1.HeadRequest;
import io.github.gestadb.v1.HeadResponse;
import io.github.gestadb.v1.ListConstraintsRequest;
import io.github.gestadb.v1.ListConstraintsResponse;
import io.github.gestadb.v1.ListErasuresRequest;
import io.github.gestadb.v1.ListErasuresResponse;
import io.github.gestadb.v1.ListTablesRequest;
import io.github.gestadb.v1.ListTablesResponse;
import io.github.gestadb.v1.SetCursorRequest;
import io.github.gestadb.v1.SetCursorResponse;
import io.github.gestadb.v1.SettleRequest;
import io.github.gestadb.v1.SettleResponse;
import io.github.gestadb.v1.StatusRequest;
import io.github.gestadb.v1.StreamOutcome;
import io.github.gestadb.v1.WaitForSubscriptionRequest;
import io.github.gestadb.v1.WaitForSubscriptionResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.function.Function;

/** Builds the calls of the blocking and asynchronous clients, apart from those to entities. */
final class Calls {
    static final String TRACEPARENT = "traceparent";

    private Calls() {}

    static String newId() {
        return UUID.randomUUID().toString();
    }

    static Call<AppendResult> append(Append append, boolean started, String traceparent) {
        var request = append.request(started);
        String commandId = request.getCommandId();
        List<String> ids = new ArrayList<>();
        List<StreamId> streams = new ArrayList<>();
        for (var stream : request.getStreamsBuilderList()) {
            streams.add(new StreamId(stream.getTopic(), stream.getKey()));
            for (var event : stream.getEventsBuilderList()) {
                if (event.getId().isEmpty() && commandId.isEmpty()) { // The server derives IDs from a command ID.
                    event.setId(newId());
                }
                if (!traceparent.isEmpty() && !event.containsMetadata(TRACEPARENT)) {
                    event.putMetadata(TRACEPARENT, traceparent);
                }
                ids.add(event.getId());
            }
        }
        Function<AppendResponse, AppendResult> parser = response -> new AppendResult(
                List.copyOf(streams),
                response.getStreamsList().stream()
                        .map(StreamOutcome::getLastRevision)
                        .toList(),
                response.getPosition(),
                response.getRepeated(),
                response.getOvertaken());
        return Call.of(Effect.IDEMPOTENT_WRITE, Method.APPEND, request.build(), parser)
                .withIds(commandId.isEmpty() ? ids : List.of(commandId));
    }

    static Call<Head> head(String topic, String key) {
        var method = Method.of("Log/Head", HeadResponse.getDefaultInstance());
        var request = HeadRequest.newBuilder().setStream(new StreamId(topic, key).toProto());
        return Call.of(Effect.READ, method, request.build(), head -> {
            var recorded = Wire.instantIf(head.getRevision() > 0, head.getRecordedTime());
            return new Head(head.getRevision(), head.getOffset(), head.getPosition(), recorded);
        });
    }

    static Call<Cursor> cursor(String name) {
        var method = Method.of("Cursors/GetCursor", GetCursorResponse.getDefaultInstance());
        var request = GetCursorRequest.newBuilder().setName(name);
        return Call.of(Effect.READ, method, request.build(), response -> toCursor(response.getCursor()));
    }

    static Call<Cursor> setCursor(String name, String position, Optional<String> expected) {
        var method = Method.of("Cursors/SetCursor", SetCursorResponse.getDefaultInstance());
        var request = SetCursorRequest.newBuilder().setName(name).setPosition(position);
        expected.ifPresent(request::setExpectedPosition);
        return Call.of(Effect.WRITE, method, request.build(), response -> toCursor(response.getCursor()));
    }

    private static Cursor toCursor(io.github.gestadb.v1.Cursor cursor) {
        return new Cursor(cursor.getName(), cursor.getPosition(), Wire.instant(cursor.getUpdated()));
    }

    static <T> Call<QueryResult<T>> query(Query<T> query) {
        return Call.of(Effect.READ, Method.QUERY, query.proto, response -> QueryReader.result(query, response));
    }

    static Call<List<Table>> tables(String buildTables) {
        var method = Method.of("Queries/ListTables", ListTablesResponse.getDefaultInstance());
        return Call.of(
                Effect.READ,
                method,
                ListTablesRequest.newBuilder().setTables(buildTables).build(),
                response -> response.getTablesList().stream().map(Table::of).toList());
    }

    static Call<ConstraintStatus> constraint(String name) {
        if (name.isEmpty()) {
            throw Wire.invalid("name", "the name of a constraint must not be empty");
        }
        var method = Method.of("Constraints/ListConstraints", ListConstraintsResponse.getDefaultInstance());
        var request = ListConstraintsRequest.newBuilder().setName(name).build();
        return Call.of(Effect.READ, method, request, response -> ConstraintStatus.of(response.getConstraints(0)));
    }

    static Call<NodeStatus> status() {
        return Call.of(
                Effect.READ,
                Method.NODE_STATUS,
                StatusRequest.getDefaultInstance(),
                node -> new NodeStatus(
                        node.getNodeId(),
                        node.getClusterId(),
                        node.getVersion(),
                        node.getReady(),
                        node.getReasonsList()));
    }

    static Call<List<AppliedResource>> apply(String yaml, boolean dryRun) {
        var method = Method.of("Resources/ApplyResources", ApplyResourcesResponse.getDefaultInstance());
        var request = ApplyResourcesRequest.newBuilder().setDryRun(dryRun);
        request.addFilesBuilder().setText(ByteString.copyFromUtf8(Wire.text("yaml", yaml)));
        Function<ApplyResourcesResponse, List<AppliedResource>> parser = response -> response.getEffectsList().stream()
                .map(effect -> new AppliedResource(
                        effect.getKind(), effect.getName(), effect.getAction(), effect.getNotesList()))
                .toList();
        return Call.of(effect(dryRun), method, request.build(), parser).withFallback((sent, error) -> {
            boolean concurrentChange =
                    error.code() == ErrorCode.CONFLICT && error.details().containsKey("actual");
            return concurrentChange ? sent : null;
        });
    }

    static Call<String> awaitSubscription(String name, String position, List<StreamId> streams) {
        var method = Method.of("Subscriptions/WaitForSubscription", WaitForSubscriptionResponse.getDefaultInstance());
        var request = WaitForSubscriptionRequest.newBuilder().setName(name).setPosition(position);
        Message forAllStreams = request.build();
        streams.forEach(stream -> request.addStreams(stream.toProto()));
        return Call.of(Effect.READ, method, request.build(), response -> position)
                .withFallback((sent, error) -> {
                    boolean refused = error.code() == ErrorCode.UNSUPPORTED || error.code() == ErrorCode.TOO_LARGE;
                    return refused && !sent.equals(forAllStreams) ? forAllStreams : null;
                });
    }

    /** Checks a subscription and the permission to consume it, by settling no events. */
    static Call<String> checkConsumerGroup(String name) {
        var method = Method.of("Subscriptions/Settle", SettleResponse.getDefaultInstance());
        var request = SettleRequest.newBuilder().setName(name);
        return Call.of(Effect.READ, method, request.build(), response -> name);
    }

    static Call<Erasure> erase(String topic, String key, EraseOptions options) {
        var method = Method.of("Erasures/Erase", EraseResponse.getDefaultInstance());
        var request = EraseRequest.newBuilder()
                .setTopic(topic)
                .addKeys(Wire.text("key", key))
                .setNow(options.now())
                .setDryRun(options.dryRun())
                .setId(options.id().map(Wire::id).orElseGet(Calls::newId))
                .build();
        return Call.of(effect(options.dryRun()), method, request, response -> Erasure.of(response.getErasures(0)))
                .withIds(List.of(request.getId()));
    }

    static Call<Optional<Erasure>> erasure(String topic, String key) {
        var method = Method.of("Erasures/ListErasures", ListErasuresResponse.getDefaultInstance());
        // The receipt of a whole stream is listed before those of its single events.
        var request = ListErasuresRequest.newBuilder()
                .setTopic(topic)
                .addKeys(Wire.text("key", key))
                .setLimit(1);
        return Call.of(
                Effect.READ,
                method,
                request.build(),
                response -> response.getErasuresList().stream()
                        .filter(receipt -> receipt.getEventId().isEmpty())
                        .findFirst()
                        .map(Erasure::of));
    }

    static Call<OwnerErasure> eraseOwner(String ownership, String owner, EraseOptions options) {
        var method = Method.of("Owners/EraseOwner", EraseOwnerResponse.getDefaultInstance());
        var request = EraseOwnerRequest.newBuilder()
                .setOwnership(ownership)
                .setOwner(Wire.text("owner", owner))
                .setNow(options.now())
                .setDryRun(options.dryRun())
                .setId(options.id().map(Wire::id).orElseGet(Calls::newId))
                .build();
        return Call.of(effect(options.dryRun()), method, request, response -> OwnerErasure.of(response.getErasure()))
                .withIds(List.of(request.getId()));
    }

    static Call<OwnerErasure> ownerErasure(String ownership, String owner) {
        var method = Method.of("Owners/GetOwnerErasure", GetOwnerErasureResponse.getDefaultInstance());
        var request =
                GetOwnerErasureRequest.newBuilder().setOwnership(ownership).setOwner(Wire.text("owner", owner));
        return Call.of(Effect.READ, method, request.build(), response -> OwnerErasure.of(response.getErasure()));
    }

    private static Effect effect(boolean dryRun) {
        return dryRun ? Effect.READ : Effect.IDEMPOTENT_WRITE;
    }
}
