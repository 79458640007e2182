"""Sends account commands and checks the responses, for use with handler.py. Usage: client.py HOST:PORT"""

import sys

import grpc
from google.protobuf.wrappers_pb2 import StringValue
from google.rpc.error_details_pb2 import BadRequest
from grpc_status import rpc_status

import account
from chief_of_state.v1 import service_pb2 as words
from chief_of_state.v1 import service_pb2_grpc as calls

cos = calls.ChiefOfStateServiceStub(grpc.insecure_channel(sys.argv[1]))


def send(text, **how):
    command = account.packed(StringValue(value=text))
    return cos.ProcessCommand(words.ProcessCommandRequest(entity_id="ann", command=command), timeout=60, **how)


def state():
    return cos.GetState(words.GetStateRequest(entity_id="ann"), timeout=60)


def expect(got, want):
    assert got == want, "%r is not %r" % (got, want)


def fails(call, code, text):
    """Expects an error whose details match the call status; from_call raises an exception otherwise."""
    try:
        call()
    except grpc.RpcError as error:
        status = rpc_status.from_call(error)
        expect((error.code(), error.details(), status.message), (code, text, text))
        return status.details
    raise AssertionError("it does not fail")


fails(state, grpc.StatusCode.NOT_FOUND, "")
expect(send("").meta.revision_number, 0)
fails(state, grpc.StatusCode.NOT_FOUND, "")
opened = send("+5", compression=grpc.Compression.Gzip)
expect((account.balance(opened.state), opened.meta.revision_number, opened.meta.entity_id), (5, 1, "ann"))
expect(send(""), opened)
details = fails(lambda: send("-6"), grpc.StatusCode.INVALID_ARGUMENT, "there is too little: 5 €")
violated = BadRequest()
assert details[0].Unpack(violated), details
expect(violated.field_violations[0].field, "amount")
now = state()
expect((now.state, now.meta), (opened.state, opened.meta))
