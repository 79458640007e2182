"""HTTP version of client.py, for use with webhandler.py. Usage: webclient.py http://HOST:PORT"""

import json
import sys
from base64 import b64decode, b64encode
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

from google.protobuf.any_pb2 import Any
from google.protobuf.wrappers_pb2 import StringValue

import account

opener = build_opener(ProxyHandler({}))


def ask(path, body=None):
    data = None if body is None else json.dumps(body).encode()
    request = Request(sys.argv[1] + path, data, {"Content-Type": "application/json"})
    try:
        with opener.open(request, timeout=60) as answer:
            return answer.status, json.load(answer)
    except HTTPError as error:
        return error.code, json.load(error)


def send(text):
    command = account.packed(StringValue(value=text)).SerializeToString()
    return ask("/v1/commands/bob/process", {"command": b64encode(command).decode()})


def state():
    return ask("/v1/entities/bob/state")


def expect(got, want):
    assert got == want, "%r is not %r" % (got, want)


expect(state(), (500, {"error": "NOT_FOUND: "}))
code, opened = send("+5")
expect((code, opened["meta"]["revision_number"]), (200, 1))
expect(account.balance(Any.FromString(b64decode(opened["state"]))), 5)
expect(send(""), (200, opened))
expect(state(), (200, opened))
said = "INTERNAL: HTTP command handler request failed with status 422 Unprocessable Content: there is too little: 5 €"
expect(send("-6"), (500, {"error": said}))
