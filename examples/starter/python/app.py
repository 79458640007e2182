"""The HTTP API. Its process also runs the entity and the consumer."""

import logging
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Annotated, Any

from fastapi import Depends, FastAPI, Header, Request
from fastapi.responses import JSONResponse
from gestadb import AsyncClient, GestaError, Rejected, start_async

from receipts import send_receipt
from tickets import Sell, tickets

RESOURCES = Path(__file__).with_name("resources.yaml")


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[dict[str, AsyncClient]]:
    async with start_async("box-office", [tickets], RESOURCES) as db:
        await db.consume("receipts", send_receipt)
        yield {"db": db}


async def database(request: Request) -> AsyncClient:
    db: AsyncClient = request.state.db
    return db


Database = Annotated[AsyncClient, Depends(database)]
IdempotencyKey = Annotated[str | None, Header()]

logging.basicConfig(level=logging.INFO)
app = FastAPI(title="Box office", lifespan=lifespan)


@app.post("/tickets/{key}", status_code=201)
async def sell(key: str, command: Sell, db: Database, idempotency_key: IdempotencyKey = None) -> dict[str, int]:
    outcome = await db.execute(tickets, key, command, id=idempotency_key)
    return {"revision": outcome.revision}


@app.get("/tickets")
async def list_tickets(db: Database) -> list[dict[str, Any]]:
    return await db.query("select key, seat, cents, status from sales order by key limit 100")


@app.exception_handler(GestaError)
async def gesta_error(request: Request, error: GestaError) -> JSONResponse:
    if isinstance(error, Rejected):
        return JSONResponse({"code": error.rejection_code, "message": error.message}, 409)
    if error.code == "invalid":
        return JSONResponse({"code": error.code, "message": error.message}, 400)
    raise error
