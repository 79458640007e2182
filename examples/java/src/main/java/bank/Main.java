package bank;

import io.github.gestadb.v1.Drain;
import io.github.gestadb.v1.Goodbye;
import io.github.gestadb.v1.HandlerFrame;
import io.github.gestadb.v1.Hello;
import io.github.gestadb.v1.RuntimeGrpc;
import io.github.gestadb.v1.ServerFrame;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.stub.StreamObserver;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Attaches to the server at GESTA_ADDR, and attaches again whenever the connection ends. */
public final class Main {
  /** The errors with which the server refuses a handler permanently. */
  private static final Set<Status.Code> REFUSALS = Set.of(
      Status.Code.ALREADY_EXISTS, Status.Code.INVALID_ARGUMENT, Status.Code.UNIMPLEMENTED,
      Status.Code.UNAUTHENTICATED, Status.Code.PERMISSION_DENIED);

  private static volatile Attachment current;
  private static volatile boolean stopping;

  private Main() {}

  public static void main(String[] args) throws InterruptedException {
    String addr = System.getenv().getOrDefault("GESTA_ADDR", "127.0.0.1:7070");
    ManagedChannel channel = Grpc.newChannelBuilder(addr, InsecureChannelCredentials.create())
        .maxInboundMessageSize(64 << 20)
        .keepAliveTime(10, TimeUnit.SECONDS)
        .keepAliveTimeout(5, TimeUnit.SECONDS)
        .build();
    Runtime.getRuntime().addShutdownHook(new Thread(Main::drain));
    while (!stopping) {
      var attachment = new Attachment();
      attachment.open(channel);
      current = attachment;
      Status status = attachment.ended.join();
      if (REFUSALS.contains(status.getCode())) {
        System.err.println("the server refused this handler: " + status.getDescription());
        System.exit(1);
      }
      if (!status.isOk()) {
        System.err.println("not attached: " + status);
        Thread.sleep(500);
        channel.resetConnectBackoff();
      }
    }
  }

  /** Asks the server to move this handler's entities elsewhere, and waits for the tasks in flight. */
  private static void drain() {
    stopping = true;
    Attachment attachment = current;
    if (attachment != null) {
      attachment.send(HandlerFrame.newBuilder().setDrain(Drain.newBuilder().setReason("shutting down")));
      attachment.ended.completeOnTimeout(Status.DEADLINE_EXCEEDED, 10, TimeUnit.SECONDS).join();
    }
  }

  /** One call of Runtime.Attach. */
  private static final class Attachment implements StreamObserver<ServerFrame> {
    final CompletableFuture<Status> ended = new CompletableFuture<>();
    private final Tasks tasks = new Tasks();
    private StreamObserver<HandlerFrame> out; // null after the Goodbye

    synchronized void open(ManagedChannel channel) {
      out = RuntimeGrpc.newStub(channel).attach(this);
      send(HandlerFrame.newBuilder().setHello(Hello.newBuilder().setService("bank").setBuild("java").setProtocol(1).addKinds(Codec.kind())));
    }

    synchronized void send(HandlerFrame.Builder frame) {
      if (out == null || ended.isDone()) {
        return;
      }
      out.onNext(frame.build());
      if (frame.hasGoodbye()) {
        out.onCompleted();
        out = null;
      }
    }

    @Override
    public void onNext(ServerFrame frame) {
      if (frame.hasWelcome()) {
        System.err.println("attached to " + frame.getWelcome().getNodeId() + " as " + frame.getWelcome().getProcess());
      }
      frame.getEvictsList().forEach(tasks::evict);
      var response = HandlerFrame.newBuilder();
      for (var part : frame.getTasksList()) {
        tasks.process(part).ifPresent(result ->
            response.addResults(result).setCredit(response.getCredit() + Math.max(1, part.getCommandsCount())));
      }
      frame.getFaultsList().forEach(fault -> System.err.println("the server rejected a result: " + fault.getMessage()));
      if (frame.hasDrain()) { // all earlier tasks are done, and no more will arrive
        response.setGoodbye(Goodbye.newBuilder().setReason("drained"));
      }
      if (response.getResultsCount() > 0 || response.hasGoodbye()) {
        send(response);
      }
    }

    @Override
    public void onError(Throwable error) {
      ended.complete(Status.fromThrowable(error));
    }

    @Override
    public void onCompleted() {
      ended.complete(Status.OK);
    }
  }
}
