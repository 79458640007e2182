"""Edits that were made offline, or in a draft."""

from ..contacts import Revise, contacts, drafts, merge_draft
from .application import ApplicationTest

ANN = {"name": "Ann", "phone": "1", "city": "Oslo"}


class ContactTest(ApplicationTest):
    def setUp(self) -> None:
        super().setUp()
        self.base = self.db.execute(contacts, "ann", Revise({}, ANN)).revision
        self.db.execute(contacts, "ann", Revise(ANN, {"phone": "2"}))

    def fields(self) -> dict[str, str]:
        return self.db.state(contacts, "ann").state.fields

    def test_offline_edits_conflict_only_in_the_same_field(self) -> None:
        for _ in range(2):  # the device did not receive the first answer
            self.db.execute(contacts, "ann", Revise(ANN, {"city": "Rome"}), id="device-1")
        with self.fails("changed"):
            self.db.execute(contacts, "ann", Revise(ANN, {"phone": "3"}), id="device-2")
        self.assertEqual(self.fields(), {"name": "Ann", "phone": "2", "city": "Rome"})

    def test_a_merge_keeps_the_changes_of_the_original(self) -> None:
        for draft, changes in [("moved", {"city": "Rome"}), ("new-phone", {"name": "Anna", "phone": "3"})]:
            self.db.execute(drafts, draft, Revise({}, ANN))
            self.db.execute(drafts, draft, Revise(ANN, changes))
        merge_draft(self.db, "moved", "ann", self.base)
        with self.fails("changed"):
            merge_draft(self.db, "new-phone", "ann", self.base)
        self.assertEqual(self.fields(), {"name": "Ann", "phone": "2", "city": "Rome"})
