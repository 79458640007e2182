"""The borrow request and the overdue page of examples/library, written for PostgreSQL. The tables are in schema.sql."""

import asyncio
import os
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any
from uuid import UUID

import asyncpg
from fastapi import FastAPI, Request
from fastapi.responses import HTMLResponse, RedirectResponse, Response
from fastapi.sse import EventSourceResponse
from jinja2 import Environment, FileSystemLoader

MAX_LOANS = 5
LOAN_PERIOD = timedelta(days=21)
CONNECTIONS = 16

pool: asyncpg.Pool
overdue_changed = asyncio.Event()  # replaced after each notification


class Rejected(Exception):
    """A request that breaks a rule of the library."""


def notified(*_: object) -> None:
    global overdue_changed
    overdue_changed.set()
    overdue_changed = asyncio.Event()


async def keep_session(_: object) -> None:
    """Skip the statement with which the pool resets a connection, because no request changes its session."""


@asynccontextmanager
async def lifespan(app: FastAPI) -> AsyncIterator[None]:
    global pool
    url = os.environ["LIBRARY_POSTGRES"]
    listener = await asyncpg.connect(url)
    await listener.add_listener("overdue", notified)
    async with asyncpg.create_pool(url, min_size=CONNECTIONS, max_size=CONNECTIONS, reset=keep_session) as pool:
        yield
    await listener.close()


templates = Environment(
    loader=FileSystemLoader(Path(__file__).parents[2] / "examples/library/templates"), autoescape=True
)
app = FastAPI(lifespan=lifespan, openapi_url=None)


def page(name: str, status: int = 200, /, **values: Any) -> Response:
    return HTMLResponse(templates.get_template(name).render(values), status, {"Cache-Control": "no-store"})


async def lend(key: str, book: str, id: UUID) -> None:
    async with pool.acquire() as db, db.transaction():
        sql = "insert into lendings (id, book) values ($1, $2) on conflict do nothing returning true"
        if not await db.fetchval(sql, id, book):
            return
        if not await db.fetchval("select active from members where key = $1 for no key update", key):
            raise Rejected("There is no such member.")
        # A subquery of the previous statement would miss the loans that were committed while it waited for the lock.
        borrowed = [str(loan["book"]) for loan in await db.fetch("select book from loans where member = $1", key)]
        if book in borrowed:
            raise Rejected("This member already has a copy of this book.")
        if len(borrowed) >= MAX_LOANS:
            raise Rejected(f"A member can borrow at most {MAX_LOANS} books.")
        sql = """with lent as (
                   update books set available = available - 1 where key = $2 and available > 0 returning key)
                 insert into loans (member, book, due) select $1, key, $3 from lent returning true"""
        if not await db.fetchval(sql, key, book, datetime.now(UTC) + LOAN_PERIOD):
            raise Rejected("No copy of this book is available.")


@app.post("/members/{key}/borrow/{book}")
async def borrow(key: str, book: str, id: UUID) -> Response:
    await lend(key, book, id)
    return RedirectResponse(f"/members/{key}", 303)


@app.get("/overdue")
async def overdue() -> Response:
    return page("overdue.html")


@app.get("/overdue/live", response_class=EventSourceResponse)
async def overdue_live() -> AsyncIterator[str]:
    sql = """select members.key::text, name, title, due
             from loans join members on members.key = member join books on books.key = book
             where status = 'overdue' order by due limit 1000"""
    while True:
        changed = overdue_changed
        loans = [dict(loan) for loan in await pool.fetch(sql)]
        yield templates.get_template("overdue_list.html").render(loans=loans)
        await changed.wait()


@app.exception_handler(Rejected)
async def rejected(request: Request, error: Rejected) -> Response:
    return page("error.html", 409, code="rejected", message=str(error), key=request.path_params.get("key"))
