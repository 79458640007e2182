"""Account logic of a Chief of State application: deciding commands and folding events."""

from google.protobuf.any_pb2 import Any
from google.protobuf.wrappers_pb2 import Int64Value, StringValue
from google.rpc.error_details_pb2 import BadRequest


def packed(message):
    whole = Any()
    whole.Pack(message)
    return whole


def balance(state):
    value = Int64Value()
    state.Unpack(value)
    return value.value


class Refused(Exception):
    """A command that the account does not allow."""


def decide(command, state):
    """Returns the events for a command: "+5", "-5", or nothing."""
    text = StringValue()
    if not command.Unpack(text):
        raise Refused("the command is unknown")
    amount = int(text.value or 0)
    if balance(state) + amount < 0:
        raise Refused("there is too little: %d €" % balance(state))
    return [packed(Int64Value(value=amount))] if amount else []


def fold(event, state):
    return packed(Int64Value(value=balance(state) + balance(event)))


def refusal():
    field = BadRequest.FieldViolation(field="amount", description="too much")
    return packed(BadRequest(field_violations=[field]))
