"""An offer that expires after 14 days."""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Literal

from gestadb import Cancel, Context, Decision, Entity, Rejected, Timer


@dataclass(frozen=True)
class Offer:
    status: Literal["new", "open", "accepted", "expired"] = "new"
    expires: datetime | None = None


@dataclass(frozen=True)
class Make:
    pass


@dataclass(frozen=True)
class Accept:
    pass


@dataclass(frozen=True)
class Expire:
    deadline: datetime


@dataclass(frozen=True)
class Made:
    expires: datetime


@dataclass(frozen=True)
class Accepted:
    pass


@dataclass(frozen=True)
class Expired:
    pass


type Event = Made | Accepted | Expired


def decide(offer: Offer, command: Make | Accept | Expire, ctx: Context) -> Decision[Event]:
    in_time = offer.expires is not None and ctx.now < offer.expires
    match command:
        case Make() if offer.status == "new":
            expires = ctx.now + timedelta(days=14)
            return Decision([Made(expires)], actions=[Timer("expiry", expires, "Expire", Expire(expires))])
        case Accept() if offer.status == "open" and in_time:
            return Decision([Accepted()], actions=[Cancel("expiry")])
        case Expire(deadline):
            return Decision([Expired()] if offer.status == "open" and deadline == offer.expires else [])
    raise Rejected("not_possible", "the offer's status or deadline does not allow this command")


def fold(offer: Offer, event: Event) -> Offer:
    match event:
        case Made(expires):
            return Offer("open", expires)
        case Accepted():
            return replace(offer, status="accepted")
        case Expired():
            return replace(offer, status="expired")


offers = Entity(
    "offer",
    state=Offer,
    state_version=1,
    commands={"Make": Make, "Accept": Accept, "Expire": Expire},
    events={"Made": Made, "Accepted": Accepted, "Expired": Expired},
    sends=["offer"],
    decide=decide,
    fold=fold,
)
