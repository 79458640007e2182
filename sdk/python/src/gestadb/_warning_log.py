"""Logs each of the server's warnings once, in bounded memory."""

import itertools
import logging
import re
from collections.abc import Hashable, Iterable

log = logging.getLogger("gestadb")

CAPACITY = 1000  # warnings can quote data, so their number has no other limit

_QUANTITY = re.compile(r"[ (]\d[\w.]*")  # counts and durations change while a warning's cause stays the same


class WarningLog:
    """Remembers the warnings that have been logged. It needs no lock, which a fork could leave locked."""

    def __init__(self) -> None:
        self._logged: dict[int, object] = {}

    def report(self, warnings: Iterable[str], codes: Iterable[str], subject: Hashable = None) -> None:
        """Log the new warnings. `subject` distinguishes equal ones about different things, and is not logged."""
        for warning, code in itertools.zip_longest(warnings, codes, fillvalue=""):  # older servers send no codes
            key = hash((subject, code, _QUANTITY.sub("", warning)))
            if key not in self._logged and len(self._logged) >= CAPACITY:
                self._logged.clear()  # so that no new warning is suppressed
            claim = object()
            first_claim = self._logged.setdefault(key, claim)
            if first_claim is claim:
                log.warning("%s", f"{warning} ({code})" if code else warning)
