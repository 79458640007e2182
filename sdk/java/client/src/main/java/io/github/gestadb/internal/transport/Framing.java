package io.github.gestadb.internal.transport;

import com.google.protobuf.Message;
import io.github.gestadb.internal.data.Wire;
import io.github.gestadb.v1.AppendCall;
import io.github.gestadb.v1.AppendReply;
import io.github.gestadb.v1.AppendRequest;
import io.github.gestadb.v1.AppendStreamRequest;
import io.github.gestadb.v1.AppendStreamResponse;
import io.github.gestadb.v1.ExecuteCall;
import io.github.gestadb.v1.ExecuteReply;
import io.github.gestadb.v1.ExecuteRequest;
import io.github.gestadb.v1.ExecuteStreamRequest;
import io.github.gestadb.v1.ExecuteStreamResponse;
import io.github.gestadb.v1.LookupCall;
import io.github.gestadb.v1.LookupReply;
import io.github.gestadb.v1.LookupStreamRequest;
import io.github.gestadb.v1.LookupStreamResponse;
import io.github.gestadb.v1.QueryRequest;
import io.github.gestadb.v1.TransactRequest;
import java.time.Duration;
import java.util.Map;
import java.util.function.BiConsumer;
import org.jspecify.annotations.Nullable;

/** The encoding of batched calls and their replies. */
interface Framing<R extends Message> {
    /** Larger requests gain nothing from a batch, and would delay the others. */
    int MAX_REQUEST_BYTES = 32 << 10;

    Method<R> method();

    Message encode(Map<Long, Attempt> calls);

    /** Passes each call's ID and its response or error to {@code replies}. */
    void decode(R frame, BiConsumer<Long, Message> replies);

    /** Returns the framing of a write, or null if it needs its own RPC. */
    static @Nullable Framing<?> of(Message request) {
        if (request.getSerializedSize() > MAX_REQUEST_BYTES) {
            return null;
        }
        if (request instanceof AppendRequest append) { // Only a unary call completes a long search for a condition.
            return append.getConditionsCount() == 0 ? Appends.INSTANCE : null;
        }
        if (request instanceof ExecuteRequest command) { // A stream pauses while the server reserves room for states.
            return command.getReturnState() ? null : Commands.INSTANCE;
        }
        return request instanceof TransactRequest ? Commands.INSTANCE : null;
    }

    private static com.google.protobuf.Duration timeout(Attempt attempt) {
        return Wire.duration(Duration.ofNanos(Math.max(attempt.remaining(), 1)));
    }

    enum Appends implements Framing<AppendStreamResponse> {
        INSTANCE;

        @Override
        public Method<AppendStreamResponse> method() {
            return Method.APPEND_STREAM;
        }

        @Override
        public Message encode(Map<Long, Attempt> calls) {
            var frame = AppendStreamRequest.newBuilder();
            calls.forEach((id, attempt) -> {
                var call = AppendCall.newBuilder().setCallId(id).setTimeout(timeout(attempt));
                frame.addCalls(call.setRequest((AppendRequest) attempt.request));
            });
            return frame.build();
        }

        @Override
        public void decode(AppendStreamResponse frame, BiConsumer<Long, Message> replies) {
            for (AppendReply reply : frame.getRepliesList()) {
                replies.accept(reply.getCallId(), reply.hasResponse() ? reply.getResponse() : reply.getError());
            }
        }
    }

    enum Commands implements Framing<ExecuteStreamResponse> {
        INSTANCE;

        @Override
        public Method<ExecuteStreamResponse> method() {
            return Method.EXECUTE_STREAM;
        }

        @Override
        public Message encode(Map<Long, Attempt> calls) {
            var frame = ExecuteStreamRequest.newBuilder();
            calls.forEach((id, attempt) -> {
                var call = ExecuteCall.newBuilder().setCallId(id).setTimeout(timeout(attempt));
                if (attempt.request instanceof TransactRequest transaction) {
                    call.setTransaction(transaction);
                } else {
                    call.setRequest((ExecuteRequest) attempt.request);
                }
                frame.addCalls(call);
            });
            return frame.build();
        }

        @Override
        public void decode(ExecuteStreamResponse frame, BiConsumer<Long, Message> replies) {
            for (ExecuteReply reply : frame.getRepliesList()) {
                Message outcome = switch (reply.getOutcomeCase()) {
                    case RESPONSE -> reply.getResponse();
                    case TRANSACTION -> reply.getTransaction();
                    default -> reply.getError();
                };
                replies.accept(reply.getCallId(), outcome);
            }
        }
    }

    enum Queries implements Framing<LookupStreamResponse> {
        INSTANCE;

        private static final Message INCOMPLETE = io.github.gestadb.v1.Error.newBuilder()
                .setCode("unavailable")
                .setMessage("the query is too large or too slow for a lookup")
                .build();

        @Override
        public Method<LookupStreamResponse> method() {
            return Method.LOOKUP_STREAM;
        }

        @Override
        public Message encode(Map<Long, Attempt> calls) {
            var frame = LookupStreamRequest.newBuilder();
            calls.forEach((id, attempt) -> {
                var call = LookupCall.newBuilder().setCallId(id).setTimeout(timeout(attempt));
                frame.addCalls(call.setQuery((QueryRequest) attempt.request));
            });
            return frame.build();
        }

        @Override
        public void decode(LookupStreamResponse frame, BiConsumer<Long, Message> replies) {
            for (LookupReply reply : frame.getRepliesList()) {
                boolean complete = !reply.getIncomplete() && reply.getQuery().getComplete();
                Message result = complete ? reply.getQuery() : INCOMPLETE;
                replies.accept(reply.getCallId(), reply.hasError() ? reply.getError() : result);
            }
        }
    }
}
