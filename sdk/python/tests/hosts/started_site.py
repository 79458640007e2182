"""A web application that calls `start` at import time."""

import os
import uuid
from wsgiref.types import StartResponse, WSGIEnvironment

from builds import Build

build = Build(None, os.environ["TOPIC"], 2)
db = build.start()


def wsgi(environ: WSGIEnvironment, start_response: StartResponse) -> list[bytes]:
    key = uuid.uuid4().hex
    for _ in range(3):
        build.deposit(db, key)
    [row] = db.query(f"select balance / 10 as deposits from {build.name} where key = ?", [key])
    start_response("200 OK", [])
    return [b"%d" % row["deposits"]]
