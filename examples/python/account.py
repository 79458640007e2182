"""The bank account entity: two pure functions with no dependency on the server."""


class Rejected(Exception):
    """A command rejected by a business rule."""

    def __init__(self, code, message, **details):
        super().__init__(message)
        self.code, self.message, self.details = code, message, details


EMPTY = {"owner": "", "limit": 0, "balance": 0, "holds": {}}

# The commands, and the events with their readable versions. The newest version is emitted.
COMMANDS = ["Open", "Deposit", "Withdraw", "Hold", "Capture", "Release", "Close"]
EVENTS = {
    "Opened": [1, 2], "Deposited": [0], "Withdrawn": [0],
    "Held": [0], "Captured": [0], "Released": [0], "Closed": [0],
}  # fmt: skip
# Event types that the account ignores, for example events that were appended by mistake.
IGNORED = []


def ignores(event, version):
    return event in IGNORED and version not in EVENTS.get(event, [])


def available(state):
    return state["balance"] + state["limit"] - sum(state["holds"].values())


def decide(state, command, data):
    """Return the events as (type, data) pairs and whether to delete the account, or raise Rejected."""
    if command == "Open":
        if state["owner"]:
            raise Rejected("already_open", f"account is already open for {state['owner']}")
        owner, limit = data.get("owner"), data.get("limit", 0)
        if not isinstance(owner, str) or not owner or not is_amount(limit) or limit < 0:
            raise Rejected("invalid_owner", "an owner and a non-negative limit are required")
        return [("Opened", {"owner": owner, "limit": limit})], False
    if not state["owner"]:
        raise Rejected("not_open", "account is not open")
    if command == "Close":
        if state["balance"] or state["holds"]:
            raise Rejected("not_empty", f"account still has a balance of {state['balance']} and {len(state['holds'])} holds")
        return [("Closed", {})], True
    if command in ("Capture", "Release"):
        if data.get("id") not in state["holds"]:
            raise Rejected("unknown_hold", f"hold {data.get('id')!r} not found")
        return [(command + "d", {"id": data["id"]})], False

    amount = data.get("amount")
    if not is_amount(amount) or amount <= 0:
        raise Rejected("invalid_amount", f"amount must be positive, got {amount!r}")
    if command == "Deposit":
        return [("Deposited", {"amount": amount})], False
    if amount > available(state):
        raise Rejected(
            "insufficient_funds",
            f"requested {amount}, but only {available(state)} is available",
            available=str(available(state)),
        )
    if command == "Withdraw":
        return [("Withdrawn", {"amount": amount})], False
    if command == "Hold":
        if not data.get("id") or data["id"] in state["holds"]:
            raise Rejected("hold_exists", f"hold ID {data.get('id')!r} is empty or already in use")
        return [("Held", {"id": data["id"], "amount": amount})], False
    raise Rejected("unknown_command", f"unknown command {command!r}")


def is_amount(n):
    return isinstance(n, int) and not isinstance(n, bool)


def fold(state, event, version, data):
    """Return the state after an event, without modifying the previous state."""
    if version not in EVENTS.get(event, []):
        raise ValueError(f"unknown event {event} version {version}")
    holds = state["holds"]
    match event:
        case "Opened":  # version 1 had no limit
            return state | {"owner": data["owner"], "limit": data.get("limit", 0)}
        case "Deposited":
            return state | {"balance": state["balance"] + data["amount"]}
        case "Withdrawn":
            return state | {"balance": state["balance"] - data["amount"]}
        case "Held":
            return state | {"holds": holds | {data["id"]: data["amount"]}}
        case "Captured":
            state = state | {"balance": state["balance"] - holds[data["id"]]}
            return state | {"holds": {k: v for k, v in holds.items() if k != data["id"]}}
        case "Released":
            return state | {"holds": {k: v for k, v in holds.items() if k != data["id"]}}
    return state


def reply(state):
    return {"balance": state["balance"], "available": available(state)}
