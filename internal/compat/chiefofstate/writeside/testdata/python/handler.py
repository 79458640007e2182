"""A gRPC write handler that prints the port it listens on."""

from concurrent.futures import ThreadPoolExecutor

import grpc
from google.rpc.status_pb2 import Status
from grpc_status import rpc_status

import account
from chief_of_state.v1 import writeside_pb2 as words
from chief_of_state.v1 import writeside_pb2_grpc as calls


class Handler(calls.WriteSideHandlerServiceServicer):
    def HandleCommand(self, request, context):
        try:
            events = account.decide(request.command, request.prior_state)
        except account.Refused as why:
            status = Status(code=grpc.StatusCode.INVALID_ARGUMENT.value[0], message=str(why), details=[account.refusal()])
            context.abort_with_status(rpc_status.to_status(status))
        return words.HandleCommandResponse(events=events)

    def HandleEvent(self, request, context):
        return words.HandleEventResponse(resulting_state=account.fold(request.event, request.prior_state))


server = grpc.server(ThreadPoolExecutor(8))
calls.add_WriteSideHandlerServiceServicer_to_server(Handler(), server)
port = server.add_insecure_port("127.0.0.1:0")
server.start()
print(port, flush=True)
server.wait_for_termination()
