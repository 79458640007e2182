"""The security of a user's login: its failed attempts, and the token that resets its password."""

import hashlib
import secrets
from dataclasses import dataclass, replace
from datetime import datetime, timedelta

from gestadb import Client, Context, Decision, Entity, Rejected


@dataclass(frozen=True)
class Login:
    failures: tuple[datetime, ...] = ()  # the last five
    token_hash: str = ""
    token_expires: datetime | None = None


@dataclass(frozen=True)
class RecordFailure:
    pass


@dataclass(frozen=True)
class RequestReset:
    token_hash: str


@dataclass(frozen=True)
class UseToken:
    token_hash: str


@dataclass(frozen=True)
class LoginFailed:
    at: datetime


@dataclass(frozen=True)
class AttackSuspected:
    pass


@dataclass(frozen=True)
class ResetRequested:
    token_hash: str
    expires: datetime


@dataclass(frozen=True)
class TokenUsed:
    pass


type Event = LoginFailed | AttackSuspected | ResetRequested | TokenUsed


def decide(login: Login, command: RecordFailure | RequestReset | UseToken, ctx: Context) -> Decision[Event]:
    match command:
        case RecordFailure():
            recent = [at for at in login.failures if ctx.now - at < timedelta(hours=1)]
            if len(recent) == 4:  # the fifth failure in an hour, but not the later ones
                return Decision([LoginFailed(ctx.now), AttackSuspected()])
            return Decision([LoginFailed(ctx.now)])
        case RequestReset(token_hash):
            return Decision([ResetRequested(token_hash, expires=ctx.now + timedelta(hours=1))])
        case UseToken(token_hash):
            in_time = login.token_expires is not None and ctx.now < login.token_expires
            if token_hash != login.token_hash or not in_time:
                raise Rejected("bad_token", "the link is wrong, used or expired")
            return Decision([TokenUsed()])


def fold(login: Login, event: Event) -> Login:
    match event:
        case LoginFailed(at):
            return replace(login, failures=(*login.failures, at)[-5:])
        case AttackSuspected():
            return login
        case ResetRequested(token_hash, expires):
            return replace(login, token_hash=token_hash, token_expires=expires)
        case TokenUsed():
            return replace(login, token_hash="", token_expires=None)


logins = Entity(
    "login",
    state=Login,
    state_version=1,
    commands={"RecordFailure": RecordFailure, "RequestReset": RequestReset, "UseToken": UseToken},
    events={
        "LoginFailed": LoginFailed,
        "AttackSuspected": AttackSuspected,
        "ResetRequested": ResetRequested,
        "TokenUsed": TokenUsed,
    },
    decide=decide,
    fold=fold,
)


def hash_of(token: str) -> str:
    return hashlib.sha256(token.encode()).hexdigest()


def request_reset(db: Client, user: str) -> str:
    """Return the token for the link."""
    token = secrets.token_urlsafe()
    db.execute(logins, user, RequestReset(hash_of(token)))
    return token
