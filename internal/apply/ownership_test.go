package apply

import (
	"strings"
	"testing"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
)

// ownedStore has one ownership, and no topic resources.
type ownedStore struct{ singleResourceStore }

func (ownedStore) Resource(string, string) (resource.Resource, bool) {
	return resource.Resource{}, false
}

func TestOwnershipIsAReader(t *testing.T) {
	ownership := declaration(t, `{kind: ownership, name: person,
		topics: [{topic: user, owners: [key]}, {topic: post, owners: [data.author]}]}`)
	s := New(Options{
		Store: ownedStore{singleResourceStore{resource: creation(ownership).New}},
		Log:   countedLog{Log: emptyLog{}},
	})
	for topic, want := range map[string]string{"user": "ownership person", "post": "ownership person", "other": ""} {
		if got := strings.Join(s.UsersOf(topic), ", "); got != want {
			t.Errorf("topic %s is used by %q, want %q", topic, got, want)
		}
	}
	const schema = "{kind: schema, name: s, type: A, aliases: [B], versions: {0: {json: {}}}, topic: "
	for deleted, wantWarning := range map[string]bool{
		"{kind: topic, name: user}":  true,
		"{kind: topic, name: other}": false,
		schema + "post}":             true,
		schema + "user}":             false, // the key does not depend on a schema
	} {
		r := creation(declaration(t, deleted)).New
		var result gestav1.PlanResourceDeletionResponse
		s.checkers[r.Kind].planDeletion(t.Context(), &r, &deletionPlan{readers: s.readersAfter(nil), result: &result})
		warns := strings.Contains(strings.Join(result.Notes, "\n"), "ownership person")
		if warns != wantWarning || len(result.Obstacles) > 0 {
			t.Errorf("deleting %s: got %v, want no obstacle, and a warning: %t", deleted, &result, wantWarning)
		}
	}
}

func TestOwnershipReadsFieldsOnlyInTheirTopic(t *testing.T) {
	ownership := declaration(t, `{kind: ownership, name: person,
		topics: [{topic: order, owners: [data.buyer, data.by]}, {topic: post, owners: [data.author, data.by]}]}`)
	s := New(Options{Store: ownedStore{singleResourceStore{resource: creation(ownership).New}}})
	readers := s.readersAfter(nil).resourcesOf("post")
	for field, want := range map[string]string{
		"data.author": "ownership person (topics[1].owners[0])",
		"data.by":     "ownership person (topics[1].owners[1])",
		"data.buyer":  "",
	} {
		if got := strings.Join(fieldUsers(readers, field), ", "); got != want {
			t.Errorf("%s of topic post is read by %q, want %q", field, got, want)
		}
	}
}
