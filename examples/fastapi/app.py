"""A ticket service. One process serves both the HTTP API and the entity's commands."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from typing import Annotated

from fastapi import FastAPI, Header, Request
from fastapi.responses import JSONResponse
from gestadb import AsyncClient, Context, Decision, Entity, GestaError, Rejected
from pydantic import BaseModel, PositiveInt


class Reserve(BaseModel):
    seats: PositiveInt


class Reserved(BaseModel):
    seats: int


class Show(BaseModel):
    free: int = 100


def decide(show: Show, command: Reserve, ctx: Context) -> Decision[Reserved]:
    if command.seats > show.free:
        raise Rejected("sold_out", f"{show.free} seats are left", free=show.free)
    event = Reserved(seats=command.seats)
    return Decision([event], reply=fold(show, event))


def fold(show: Show, event: Reserved) -> Show:
    return Show(free=show.free - event.seats)


shows = Entity(
    "show", state=Show, commands={"Reserve": Reserve}, events={"Reserved": Reserved}, decide=decide, fold=fold
)
db = AsyncClient()  # connects on first use, in the server's event loop


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    stop = asyncio.Event()
    async with db, asyncio.TaskGroup() as tasks:
        tasks.create_task(db.serve(shows, service="tickets", stop=stop))
        yield
        stop.set()


app = FastAPI(lifespan=lifespan)


@app.post("/shows/{key}/reservations")
async def reserve(key: str, command: Reserve, idempotency_key: Annotated[str | None, Header()] = None) -> Show:
    outcome = await db.execute(shows, key, command, id=idempotency_key)
    return outcome.reply_as(Show)


@app.get("/shows/{key}")
async def show(key: str) -> Show:
    return (await db.state(shows, key)).state


@app.exception_handler(GestaError)
async def gesta_error(request: Request, error: GestaError) -> JSONResponse:
    status = {"invalid": 422, "not_found": 404, "rejected": 409, "unknown_outcome": 504}.get(error.code, 503)
    code = error.rejection_code if isinstance(error, Rejected) else error.code
    return JSONResponse({"code": code, "message": error.message}, status)
