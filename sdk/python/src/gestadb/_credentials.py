"""Bearer tokens and TLS."""

import ipaddress
import logging
import os
import threading
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path
from typing import TypeAlias

import grpc
from gestadb._errors import GestaError, describe, invalid

log = logging.getLogger("gestadb")

TOKEN_REFRESH_INTERVAL = 60.0

Token: TypeAlias = str | os.PathLike[str] | Callable[[], str]


@dataclass(frozen=True, kw_only=True, slots=True)
class TLS:
    """Paths of PEM files: the CAs to trust, and a client certificate and its key.

    The default for `ca` is GESTA_TLS_CA, or gRPC's public roots. The files are read again for each new connection.
    """

    ca: str | os.PathLike[str] | None = None
    cert: str | os.PathLike[str] | None = None
    key: str | os.PathLike[str] | None = None

    def __post_init__(self) -> None:
        if (self.cert is None) != (self.key is None):
            raise invalid("tls", "a client certificate needs both cert and key")


def _read_ascii(path: str | os.PathLike[str]) -> bytes:
    """Returns a file's ASCII text, which may be encoded as UTF-16 or UTF-32 and have a byte order mark."""
    return Path(path).read_bytes().replace(b"\0", b"").lstrip(b"\xef\xbb\xbf\xfe\xff")


def load_credentials(tls: TLS) -> grpc.ChannelCredentials:
    try:
        ca, key, cert = (_read_ascii(name) if name else None for name in (tls.ca, tls.key, tls.cert))
    except OSError as e:
        raise GestaError("unavailable", f"cannot read a TLS file: {e}") from e
    return grpc.ssl_channel_credentials(ca, key, cert)


def is_loopback(addr: str) -> bool:
    host = addr.rpartition(":")[0].strip("[]")
    try:
        return ipaddress.ip_address(host).is_loopback
    except ValueError:
        return host.lower() == "localhost"


class TokenCache:
    """Holds the current token. It asks a file or a function again every minute, and when a server rejects it."""

    def __init__(self, source: Token) -> None:
        self._source = source
        self._lock = threading.Lock()
        self._token: str | None = None
        self._expires = 0.0
        self.renewable = not isinstance(source, str)

    def current(self) -> str:
        if self._token is None or time.monotonic() >= self._expires:
            with self._lock:
                if self._token is None or time.monotonic() >= self._expires:
                    self._refresh()
        return self._token or ""

    def expire(self) -> None:
        self._expires = 0.0

    def reset_lock(self) -> None:
        """Replace the lock, which a thread of the parent process may hold, or which may predate gevent's patches."""
        self._lock = threading.Lock()

    def _refresh(self) -> None:
        try:
            self._token = self._fetch()
        except Exception as e:
            if self._token is None:
                raise GestaError("unauthenticated", f"cannot get a token: {describe(e)}") from e
            log.warning("failed to refresh the token; using the previous one: %s", describe(e))
        self._expires = time.monotonic() + TOKEN_REFRESH_INTERVAL

    def _fetch(self) -> str:
        source = self._source
        if isinstance(source, os.PathLike):
            token = _read_ascii(source).decode(errors="replace").strip()
            if not token:
                raise ValueError(f"token file {source} is empty")
        else:
            token = (source if isinstance(source, str) else source()).strip()
        if not all(" " < c <= "~" for c in token):
            raise ValueError("the token contains whitespace or other invalid characters")
        return token
