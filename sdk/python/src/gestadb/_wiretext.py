"""Recognizes the errors that nodes of earlier releases identify only by their text."""

_UNKNOWN_FIELDS = {"request has unknown field 6 ": "append conditions", "filter has a field that": "reads with a query"}


def unsupported_feature(message: str) -> str | None:
    """Return the feature that an older node has rejected. Its message names neither the feature nor the node."""
    return next((feature for prefix, feature in _UNKNOWN_FIELDS.items() if message.startswith(prefix)), None)
