"""The authenticated caller of events and erasures."""

from gestadb import Event


def test_callers(node, name):
    with node.client() as db:
        db.append(name, "ann", Event("Joined"))
        db.apply(f"{{kind: audit, name: main, callers: [{name}]}}")
        db.append(name, "ann", Event("Moved"))
        assert [(e.caller.subject, e.caller.via) for e in db.read(name, "ann")] == [("", ""), ("anonymous", "")]
        assert db.erase(name, "ann").caller.subject == "anonymous"
