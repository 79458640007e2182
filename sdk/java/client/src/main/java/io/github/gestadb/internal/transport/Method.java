package io.github.gestadb.internal.transport;

import com.google.protobuf.Message;
import io.github.gestadb.v1.AppendResponse;
import io.github.gestadb.v1.AppendStreamResponse;
import io.github.gestadb.v1.ClusterStatusResponse;
import io.github.gestadb.v1.ExecuteResponse;
import io.github.gestadb.v1.ExecuteStreamResponse;
import io.github.gestadb.v1.LookupStreamResponse;
import io.github.gestadb.v1.QueryResponse;
import io.github.gestadb.v1.StatusResponse;
import io.github.gestadb.v1.TransactResponse;
import io.grpc.MethodDescriptor;
import io.grpc.MethodDescriptor.MethodType;
import io.grpc.protobuf.ProtoUtils;

/** A method of the server that responds with messages of type R. */
public record Method<R extends Message>(MethodDescriptor<Message, R> descriptor) {
    static final Method<ClusterStatusResponse> CLUSTER_STATUS =
            of("Cluster/Status", ClusterStatusResponse.getDefaultInstance());
    static final Method<AppendStreamResponse> APPEND_STREAM =
            bidirectional("Log/AppendStream", AppendStreamResponse.getDefaultInstance());
    static final Method<ExecuteStreamResponse> EXECUTE_STREAM =
            bidirectional("Entities/ExecuteStream", ExecuteStreamResponse.getDefaultInstance());
    static final Method<LookupStreamResponse> LOOKUP_STREAM =
            bidirectional("Lookups/LookupStream", LookupStreamResponse.getDefaultInstance());

    public static final Method<StatusResponse> NODE_STATUS = of("Node/Status", StatusResponse.getDefaultInstance());
    public static final Method<AppendResponse> APPEND = of("Log/Append", AppendResponse.getDefaultInstance());
    public static final Method<ExecuteResponse> EXECUTE = of("Entities/Execute", ExecuteResponse.getDefaultInstance());
    public static final Method<TransactResponse> TRANSACT =
            of("Entities/Transact", TransactResponse.getDefaultInstance());
    public static final Method<QueryResponse> QUERY = of("Queries/Query", QueryResponse.getDefaultInstance());

    /** Returns a method with one request. */
    public static <R extends Message> Method<R> of(String name, R response) {
        return create(name, response, MethodType.SERVER_STREAMING);
    }

    public static <R extends Message> Method<R> bidirectional(String name, R response) {
        return create(name, response, MethodType.BIDI_STREAMING);
    }

    private static <R extends Message> Method<R> create(String name, R response, MethodType type) {
        var requests = ProtoUtils.<Message>marshaller(response); // A marshaller can write any message.
        return new Method<>(MethodDescriptor.newBuilder(requests, ProtoUtils.marshaller(response))
                .setFullMethodName("gesta.v1." + name)
                .setType(type)
                .build());
    }
}
