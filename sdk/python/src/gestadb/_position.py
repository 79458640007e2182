"""Converts between position tokens and offsets. The Go package api/position defines the format."""

import base64

from gestadb._errors import GestaError, invalid

_VERSION = 1


def split(token: str) -> tuple[bytes, int]:
    """Return the prefix of a token from a server, which identifies the shard and its history, and the offset."""
    raw = base64.urlsafe_b64decode(token + "==")[:-4]
    if raw[0] != _VERSION:
        raise GestaError("unsupported", f"the server's positions have version {raw[0]}; upgrade gestadb")
    if raw[1] != 1:
        raise invalid("topic", f"the topic has {raw[1]} partitions; use a topic with one partition")
    end = next(i for i in range(2, len(raw)) if raw[i] < 0x80) + 1 + 8  # the shard as a varint, and the history
    return raw[:end], sum((byte & 0x7F) << 7 * i for i, byte in enumerate(raw[end:]))


def join(prefix: bytes, offset: int) -> str:
    """Return the token of an offset, given the prefix that `split` has returned."""
    raw = bytearray(prefix)
    while offset >= 0x80:
        raw.append(offset & 0x7F | 0x80)
        offset >>= 7
    raw.append(offset)
    return base64.urlsafe_b64encode(raw + _crc32c(raw).to_bytes(4, "little")).rstrip(b"=").decode()


def _crc32c(data: bytearray) -> int:
    crc = 0xFFFFFFFF
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x82F63B78 if crc & 1 else 0)
    return crc ^ 0xFFFFFFFF
