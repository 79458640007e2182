"""The commands and results of transactions."""

from collections.abc import Iterable, Mapping
from dataclasses import KW_ONLY, dataclass
from typing import Any, Generic, Literal, TypeVar

from gestadb import _codec
from gestadb._entity import Entity
from gestadb._errors import GestaError, invalid, unsigned, utf8
from gestadb._findings import DEFAULT, Rules
from gestadb._pb import entities_pb2
from gestadb._results import Written
from gestadb._writes import is_revision, string, string_map

C = TypeVar("C")
T = TypeVar("T")


@dataclass(frozen=True, slots=True)
class Command(Generic[C]):
    """A command in a transaction. The fields are the arguments of `execute`.

    `expect` is compared with the entity's revision after the earlier commands of the transaction.
    """

    entity: Entity[Any, C, Any] | str
    key: str
    command: C | None = None
    _: KW_ONLY
    name: str | None = None
    expect: int | Literal["any", "none"] = "any"
    metadata: Mapping[str, str] | None = None


class CommandResult:
    """The result of a command in a transaction: the entity's revision after it, and the number of its events."""

    __slots__ = ("_reply", "_strict", "events", "revision")

    def __init__(self, result: entities_pb2.CommandResult, strict: bool = False) -> None:
        self._strict = strict
        self._reply = result.reply
        self.revision: int = result.revision
        self.events: int = result.events

    @property
    def reply(self) -> Any:
        """The reply as parsed JSON, as bytes if it has another content type, or None if there is none."""
        return _codec.decode(self._reply.content_type, self._reply.data, None)

    def reply_as(self, cls: type[T]) -> T:
        """Return the reply as a validated dataclass or pydantic model.

        It raises `not_found` if there is no reply, as in a repeated result for a guard or after an erasure.
        """
        if not self._reply.content_type and not self._reply.data:
            raise GestaError(
                "not_found",
                "the transaction succeeded, but this command has no reply; "
                "the handler returned none, or this is a retry and the command is a guard, "
                "or events of the transaction have been deleted since",
            )
        return _codec.decode(self._reply.content_type, self._reply.data, cls, strict=self._strict)

    def __repr__(self) -> str:
        return f"<CommandResult revision={self.revision} events={self.events}>"


@dataclass(frozen=True, slots=True)
class TransactionResult(Written):
    """The durable result of a transaction, with one entry in `results` for each command.

    If `repeated` is true, it was a duplicate, and this is the first result. It then has no replies if events of one of
    the entities have been deleted since.
    """

    results: tuple[CommandResult, ...]
    position: str
    repeated: bool


def expected_revision(expect: int | str) -> int | None:
    if isinstance(expect, int) and is_revision(expect):
        return unsigned("expect", expect, 64)
    if expect not in ("any", "none"):
        raise invalid("expect", f'expect must be a revision, "any" or "none", not {expect!r}')
    return 0 if expect == "none" else None


def rules_for(entity: Entity[Any, Any, Any] | str, client: Rules) -> Rules:
    return client | entity._rules if isinstance(entity, Entity) and entity._rules != client else client


def wants_json(entity: Entity[Any, Any, Any] | str) -> bool:
    """Report whether the server should convert Protobuf results. A caller with the classes needs the binary form."""
    return not (isinstance(entity, Entity) and entity._messages)


def set_command(
    into: entities_pb2.ExecuteRequest | entities_pb2.TransactionCommand,
    entity: Entity[Any, Any, Any] | str,
    key: str,
    command: object,
    name: str | None,
    expect: int | str,
    metadata: Mapping[str, str] | None,
    rules: Rules,
) -> None:
    declared = entity._command_classes.get(name) if name and isinstance(entity, Entity) else None
    _codec.set_payload(into.payload, command, _codec.encode(command, declared, rules, name))
    if name:
        into.command = utf8("name", name)
    elif isinstance(entity, Entity):
        into.command = entity._command_name(command)
    else:
        raise invalid("name", "a command for a kind that is given as a string needs a name")
    into.kind = utf8("entity", entity) if isinstance(entity, str) else entity.kind
    into.key = string("key", key)
    revision = None if expect == "any" else expected_revision(expect)
    if revision is not None:
        into.expected_revision = revision
    if metadata:
        into.metadata.update(string_map("metadata", metadata))


def add_commands(
    request: entities_pb2.TransactRequest, commands: Iterable[Command[Any]], client: Rules = DEFAULT
) -> list[Rules]:
    """Add the commands of a transaction, and return the rules that apply to each."""
    rules = []
    for c in commands:
        if not isinstance(c, Command):
            raise invalid("commands", f"commands must be gestadb.Command(entity, key, command), not {c!r}")
        if not wants_json(c.entity):
            request.as_json = False
        rules.append(rules_for(c.entity, client))
        set_command(request.commands.add(), c.entity, c.key, c.command, c.name, c.expect, c.metadata, rules[-1])
    return rules


def transaction_result(data: bytes, rules: list[Rules]) -> TransactionResult:
    response = entities_pb2.TransactResponse.FromString(data)
    results = map(CommandResult, response.results, (own.strict for own in rules))
    return TransactionResult(tuple(results), response.position, response.repeated)
