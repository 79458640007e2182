package io.github.gestadb.tests;

import com.google.protobuf.Message;
import io.github.gestadb.internal.transport.Method;
import io.github.gestadb.v1.ServerFrame;
import io.github.gestadb.v1.StartBuildResponse;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import java.io.IOException;
import java.util.concurrent.CountDownLatch;

/** Forwards a start to a real node, and loses all connections at one step, as if the process were killed there. */
final class Relay implements AutoCloseable {
    enum Step {
        REQUESTED,
        APPLIED,
        ATTACHED,
        READY
    }

    final CountDownLatch reached = new CountDownLatch(1);
    private final FakeNode front = new FakeNode();
    private final ManagedChannel node;
    private final Step last;

    Relay(String address, Step last) throws IOException {
        this.node = Grpc.newChannelBuilder(address, InsecureChannelCredentials.create())
                .build();
        this.last = last;
        forward("Builds/StartBuild", StartBuildResponse.getDefaultInstance());
        forward("Runtime/Attach", ServerFrame.getDefaultInstance());
    }

    String address() {
        return front.address();
    }

    private void forward(String name, Message response) {
        front.handle(name, rpc -> {
            if (reached.getCount() == 0) {
                return;
            }
            var call = node.newCall(Method.bidirectional(name, response).descriptor(), CallOptions.DEFAULT);
            call.start(new Responses(rpc), new Metadata());
            call.request(Integer.MAX_VALUE);
            rpc.onRequest = request -> {
                call.sendMessage(request);
                if (response instanceof StartBuildResponse) {
                    call.halfClose();
                }
            };
        });
    }

    private void pass(Step step) {
        if (step == last) {
            reached.countDown();
            node.shutdownNow();
        }
    }

    @Override
    public void close() {
        node.shutdownNow();
        front.close();
    }

    private final class Responses extends ClientCall.Listener<Message> {
        private final FakeNode.Rpc rpc;

        Responses(FakeNode.Rpc rpc) {
            this.rpc = rpc;
        }

        @Override
        public void onReady() {
            pass(Step.REQUESTED);
        }

        @Override
        public void onMessage(Message message) {
            pass(message instanceof ServerFrame ? Step.ATTACHED : Step.APPLIED);
            if (message instanceof StartBuildResponse response && response.getReady()) {
                pass(Step.READY);
            }
            if (reached.getCount() > 0) {
                rpc.send(message);
            }
        }
    }
}
