"""A contact whose fields several users edit at once, on offline devices or in drafts."""

from dataclasses import dataclass, field

from gestadb import Client, Context, Decision, Entity, Rejected


@dataclass(frozen=True)
class Contact:
    fields: dict[str, str] = field(default_factory=dict)


@dataclass(frozen=True)
class Revise:
    seen: dict[str, str]  # the values from which the user started
    changes: dict[str, str]


@dataclass(frozen=True)
class Revised:
    changes: dict[str, str]


def decide(contact: Contact, command: Revise, ctx: Context) -> Decision[Revised]:
    for name in command.changes:
        current = contact.fields.get(name)
        if current != command.seen.get(name):
            raise Rejected("changed", "someone else has changed the field", field=name, current=current)
    return Decision([Revised(command.changes)])


def fold(contact: Contact, event: Revised) -> Contact:
    return Contact(contact.fields | event.changes)


def kind(name: str) -> Entity[Contact, Revise, Revised]:
    return Entity(
        name,
        state=Contact,
        state_version=1,
        commands={"Revise": Revise},
        events={"Revised": Revised},
        decide=decide,
        fold=fold,
    )


contacts = kind("contact")
drafts = kind("contact-draft")


def merge_draft(db: Client, draft: str, original: str, revision: int) -> None:
    base = db.state(contacts, original, at=revision).state.fields
    edited = db.state(drafts, draft).state.fields
    changes = {name: value for name, value in edited.items() if value != base.get(name)}
    db.execute(contacts, original, Revise(seen=base, changes=changes))
