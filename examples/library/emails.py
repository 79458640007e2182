"""An e-mail address, which one member at a time can claim."""

import hmac
import os
from dataclasses import dataclass

from gestadb import Context, Decision, Entity, Rejected

SECRET = os.environ["LIBRARY_SECRET"].encode()


def email_key(email: str) -> str:
    """Return a keyed hash of the address. Erasure keeps stream keys, so the key must not reveal it."""
    return hmac.digest(SECRET, email.lower().encode(), "sha256").hex()


@dataclass(frozen=True)
class Claim:
    """The state, and also the command and the event that set it."""

    taken: bool = False


def decide(claim: Claim, command: Claim, ctx: Context) -> Decision[Claim]:
    if claim.taken and command.taken:
        raise Rejected("email_taken", "Another member has this e-mail address.")
    return Decision([command])


def fold(claim: Claim, event: Claim) -> Claim:
    return event


emails = Entity(
    "email",
    state=Claim,
    state_version=1,
    commands={"Claim": Claim},
    events={"Claim": Claim},
    decide=decide,
    fold=fold,
    strict=True,
)
