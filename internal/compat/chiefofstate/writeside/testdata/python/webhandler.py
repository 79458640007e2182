"""HTTP/JSON version of handler.py."""

import json
from base64 import b64decode, b64encode
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from google.protobuf.any_pb2 import Any

import account


def read(text):
    return Any.FromString(b64decode(text)) if text else Any()


def written(message):
    return b64encode(message.SerializeToString()).decode()


def answer(path, request):
    state = read(request.get("prior_state"))
    if path == "/v1/writeside/handleCommand":
        return {"events": [written(e) for e in account.decide(read(request.get("command")), state)]}
    return {"resulting_state": written(account.fold(read(request.get("event")), state))}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        request = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        try:
            code, body = 200, json.dumps(answer(self.path, request)).encode()
        except account.Refused as why:
            code, body = 422, str(why).encode()
        self.send_response(code)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
print(server.server_port, flush=True)
server.serve_forever()
