"""A document of a tenant. Its owner edits a draft, and another user approves it."""

from dataclasses import asdict, dataclass, replace
from typing import Any, Literal

from gestadb import Client, Command, Context, Decision, Entity, Outcome, Rejected


@dataclass(frozen=True)
class User:
    """The user of a request, as the application has authenticated them. A tenant's ID contains no colon."""

    id: str
    tenant: str


@dataclass(frozen=True)
class Document:
    tenant: str = ""
    owner: str = ""
    title: str = ""
    draft: str = ""
    published: str = ""


@dataclass(frozen=True)
class Create:
    title: str


@dataclass(frozen=True)
class Edit:
    text: str


@dataclass(frozen=True)
class Approve:
    pass


@dataclass(frozen=True)
class Created:
    tenant: str
    owner: str
    title: str


@dataclass(frozen=True)
class Edited:
    text: str


@dataclass(frozen=True)
class Approved:
    text: str


type DocumentCommand = Create | Edit | Approve
type Event = Created | Edited | Approved


def decide(document: Document, command: DocumentCommand, ctx: Context) -> Decision[Event]:
    actor = ctx.metadata.get("actor")
    if not actor:
        raise Rejected("not_allowed", "the command names no user")
    match command:
        case Create() if document.owner:
            raise Rejected("exists", "the document already exists")
        case Create(title):
            tenant, _, _ = ctx.key.partition(":")
            return Decision([Created(tenant, owner=actor, title=title)])
        case _ if not document.owner:
            raise Rejected("unknown_document", "there is no such document")
        case Edit() if actor != document.owner:
            raise Rejected("not_allowed", "only the owner can edit a document")
        case Edit(text):
            return Decision([Edited(text)])
        case Approve() if actor == document.owner:
            raise Rejected("not_allowed", "the owner cannot approve their own draft")
        case Approve():
            return Decision([Approved(document.draft)])


def fold(document: Document, event: Event) -> Document:
    match event:
        case Created(tenant, owner, title):
            return Document(tenant, owner, title)
        case Edited(text):
            return replace(document, draft=text)
        case Approved(text):
            return replace(document, published=text)


documents = Entity(
    "document",
    state=Document,
    state_version=1,
    commands={"Create": Create, "Edit": Edit, "Approve": Approve},
    events={"Created": Created, "Edited": Edited, "Approved": Approved},
    decide=decide,
    fold=fold,
)


def key_of(user: User, document: str) -> str:
    return f"{user.tenant}:{document}"


def list_documents(db: Client, user: User) -> list[dict[str, Any]]:
    return db.query("select title, owner from documents where tenant = ? order by title", [user.tenant])


def send(
    db: Client, user: User, document: str, command: DocumentCommand, expect: int | Literal["any"] = "any"
) -> Outcome[Document]:
    return db.execute(documents, key_of(user, document), command, metadata={"actor": user.id}, expect=expect)


def changes(db: Client, user: User, document: str) -> list[tuple[int, str, str | None]]:
    events = db.read("document", key_of(user, document))
    return [(event.revision, event.type, event.metadata.get("actor")) for event in events]


def recently_edited(db: Client, user: User) -> list[dict[str, Any]]:
    sql = "select key from edits where actor = ? group by key order by max(recorded) desc limit 10"
    return db.query(sql, [user.id])


def restore(db: Client, user: User, document: str, revision: int) -> None:
    earlier = db.state(documents, key_of(user, document), at=revision).state
    send(db, user, document, Edit(earlier.draft))


def copy(db: Client, user: User, original: str, new: str) -> None:
    document = db.state(documents, key_of(user, original)).state
    steps: list[DocumentCommand] = [Create(f"Copy of {document.title}"), Edit(document.draft)]
    db.transact(Command(documents, key_of(user, new), step, metadata={"actor": user.id}) for step in steps)


def differences(db: Client, key: str, revision: int) -> dict[str, tuple[object, object]]:
    old = asdict(db.state(documents, key, at=revision - 1).state if revision > 1 else Document())
    new = asdict(db.state(documents, key, at=revision).state)
    return {field: (old[field], new[field]) for field in new if old[field] != new[field]}
