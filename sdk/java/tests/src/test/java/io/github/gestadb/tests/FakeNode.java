package io.github.gestadb.tests;

import com.google.protobuf.Any;
import com.google.protobuf.Empty;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import com.google.rpc.ErrorInfo;
import io.github.gestadb.GestaClient;
import io.grpc.HandlerRegistry;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerMethodDefinition;
import io.grpc.Status;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.protobuf.ProtoUtils;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;

/** A gRPC server whose calls a test answers step by step. Other methods are unimplemented. */
public final class FakeNode implements AutoCloseable {
    private final Map<String, Consumer<Rpc>> methods = new ConcurrentHashMap<>();
    private final Server server;

    public FakeNode() throws IOException {
        server = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .directExecutor()
                .permitKeepAliveTime(1, TimeUnit.SECONDS)
                .fallbackHandlerRegistry(new Registry())
                .build()
                .start();
    }

    public String address() {
        return "127.0.0.1:" + server.getPort();
    }

    public GestaClient.Builder client() {
        return GestaClient.builder().addresses(address()).token("").plaintext().timeout(Duration.ofMinutes(5));
    }

    public void handle(String method, Consumer<Rpc> handler) {
        methods.put("gesta.v1." + method, handler);
    }

    public void answer(String method, Message response) {
        handle(method, rpc -> rpc.finish(response));
    }

    /** Returns the queue that receives the calls of a method. */
    public BlockingQueue<Rpc> collect(String method) {
        BlockingQueue<Rpc> calls = new LinkedBlockingQueue<>();
        handle(method, calls::add);
        return calls;
    }

    @Override
    public void close() {
        server.shutdownNow();
    }

    public static Metadata.Key<String> header(String name) {
        return Metadata.Key.of(name, Metadata.ASCII_STRING_MARSHALLER);
    }

    /** The server's end of a call. */
    public static final class Rpc extends ServerCall.Listener<Message> {
        public final Metadata headers;
        public final CountDownLatch canceled = new CountDownLatch(1);
        public final BlockingQueue<Message> requests = new LinkedBlockingQueue<>();
        volatile Consumer<Message> onRequest = requests::add;
        private final ServerCall<Message, Message> call;
        private boolean accepted;

        private Rpc(ServerCall<Message, Message> call, Metadata headers) {
            this.call = call;
            this.headers = headers;
        }

        public <M> M next(Parser<M> parser) throws IOException, InterruptedException {
            return parser.parseFrom(requests.take().toByteString());
        }

        public void accept() {
            accept(new Metadata());
        }

        public void accept(Metadata response) {
            if (!accepted) {
                accepted = true;
                response.put(header("gesta-stream"), "accepted");
                call.sendHeaders(response);
            }
        }

        public void send(Message response) {
            accept();
            call.sendMessage(response);
        }

        public void finish(Message response) {
            send(response);
            end(Status.OK);
        }

        public void end(Status status) {
            call.close(status, new Metadata());
        }

        /** Fails as a node does that does not know a field of the request. */
        public void rejectField() {
            var info = ErrorInfo.newBuilder()
                    .setDomain("gesta")
                    .setReason("unsupported")
                    .putMetadata("field", "");
            var status = com.google.rpc.Status.newBuilder().addDetails(Any.pack(info.build()));
            var trailers = new Metadata();
            var key = Metadata.Key.of("grpc-status-details-bin", Metadata.BINARY_BYTE_MARSHALLER);
            trailers.put(key, status.build().toByteArray());
            call.close(Status.UNIMPLEMENTED, trailers);
        }

        @Override
        public void onMessage(Message request) {
            onRequest.accept(request);
        }

        @Override
        public void onCancel() {
            canceled.countDown();
        }
    }

    private final class Registry extends HandlerRegistry {
        @Override
        public ServerMethodDefinition<?, ?> lookupMethod(String name, String authority) {
            Consumer<Rpc> handler = methods.get(name);
            if (handler == null) {
                return null;
            }
            var messages = ProtoUtils.<Message>marshaller(Empty.getDefaultInstance()); // retains unknown fields
            var method = MethodDescriptor.newBuilder(messages, messages)
                    .setFullMethodName(name)
                    .setType(MethodDescriptor.MethodType.BIDI_STREAMING);
            return ServerMethodDefinition.create(method.build(), (call, headers) -> {
                var rpc = new Rpc(call, headers);
                call.request(Integer.MAX_VALUE);
                handler.accept(rpc);
                return rpc;
            });
        }
    }
}
