package entitytest

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
)

type bag struct {
	Items  map[string]int `json:"items"`
	hidden int
}

type put struct {
	Name string `json:"name"`
}

type itemAdded struct {
	Name string `json:"name"`
	note string
}

func entity(decide func(*bag, put, *client.About) (client.Decision[itemAdded], error)) *client.Entity[*bag, put, itemAdded] {
	return &client.Entity[*bag, put, itemAdded]{
		Kind: "bag", Decide: decide,
		NewLife: true,
		New:     func() *bag { return &bag{Items: map[string]int{}} },
		Fold: func(b *bag, e itemAdded) *bag {
			b.Items[e.Name]++
			b.hidden++
			b.Items["noted"] += len(e.note)
			return b
		},
		Commands: client.Commands[put]{"Put": put{}}, Events: client.Events[itemAdded]{"Was": {0: itemAdded{}}},
	}
}

func validDecide(b *bag, c put, _ *client.About) (client.Decision[itemAdded], error) {
	switch {
	case c.Name == "":
		return client.Decision[itemAdded]{}, client.Reject("nameless", "a name is needed")
	case c.Name == "later":
		return client.Decision[itemAdded]{}, client.RetryAfter(1, "not now")
	case c.Name == "end":
		return client.Decision[itemAdded]{Delete: true}, nil
	}
	return client.Decision[itemAdded]{Events: []itemAdded{{Name: c.Name}}, Reply: b.Items[c.Name]}, nil
}

func TestValidEntity(t *testing.T) {
	c := For(t, entity(validDecide)).Given(itemAdded{Name: "a"})
	c.When(put{Name: "a"}).Then(itemAdded{Name: "a"}).Replies(1).State(&bag{Items: map[string]int{"a": 2, "noted": 0}, hidden: 2}).
		And().When(put{Name: "a"}).Replies(2)
	c.When(put{}).Rejects("nameless")
	c.When(put{Name: "later"}).Retries()
	c.When(put{Name: "end"}).Deletes().And().When(put{Name: "a"}).Replies(0)
	c.Asked(client.About{Key: "k"}).When(put{Name: "b"}).Then(itemAdded{Name: "b"})
}

// A deleted entity is rejected or, with NewLife, recreated with an empty state and continuing revisions.
func TestDeletedEntity(t *testing.T) {
	revision := uint64(0)
	e := entity(func(b *bag, c put, about *client.About) (client.Decision[itemAdded], error) {
		revision = about.Revision
		return validDecide(b, c, about)
	})
	over := For(t, e).Given(itemAdded{Name: "a"}, itemAdded{Name: "a"}).When(put{Name: "end"}).Deletes().And()
	if over.When(put{Name: "a"}).Replies(0); revision != 3 {
		t.Errorf("the recreated entity starts at revision %d", revision)
	}
	mortal := entity(validDecide)
	mortal.NewLife = false
	message := captureFailure(func(t testing.TB) { For(t, mortal).When(put{Name: "end"}).And().When(put{Name: "a"}) })
	if !strings.Contains(message, "gone") {
		t.Errorf("got failure %q", message)
	}
}

func TestEnvelope(t *testing.T) {
	e := entity(validDecide)
	e.Envelope = func(w itemAdded, about *client.About, e *client.Event) {
		e.ID, e.Tags = about.ID+"-"+w.Name, []string{about.Command}
	}
	events := For(t, e).When(put{Name: "a"}).Then(itemAdded{Name: "a"}).Written()
	if len(events) != 1 || events[0].ID != "command-a" || !slices.Equal(events[0].Tags, []string{"Put"}) {
		t.Errorf("%+v", events)
	}
	calls := 0
	for want, envelope := range map[string]func(itemAdded, *client.About, *client.Event){
		"Decide is not deterministic": func(_ itemAdded, _ *client.About, e *client.Event) { calls++; e.Tags = []string{fmt.Sprint(calls)} },
		"duplicate event ID":          func(_ itemAdded, _ *client.About, e *client.Event) { e.ID = "same" },
		"Envelope panicked":           func(itemAdded, *client.About, *client.Event) { panic("oh") },
	} {
		e := entity(func(*bag, put, *client.About) (client.Decision[itemAdded], error) {
			return client.Decision[itemAdded]{Events: []itemAdded{{Name: "a"}, {Name: "b"}}}, nil
		})
		e.Envelope = envelope
		if message := captureFailure(func(t testing.TB) { For(t, e).When(put{Name: "a"}) }); !strings.Contains(message, want) {
			t.Errorf("got failure %q, want %q", message, want)
		}
	}
}

// failing is a testing.TB that records a fatal failure.
type failing struct {
	testing.TB
	message string
}

func (f *failing) Helper() {}

func (f *failing) Fatalf(format string, values ...any) {
	f.message = fmt.Sprintf(format, values...)
	panic(f)
}

func (f *failing) Fatal(values ...any) {
	f.message = fmt.Sprint(values...)
	panic(f)
}

func TestInvalidEntity(t *testing.T) {
	calls := 0
	accept := func(events ...itemAdded) (client.Decision[itemAdded], error) {
		return client.Decision[itemAdded]{Events: events}, nil
	}
	for want, decide := range map[string]func(*bag, put, *client.About) (client.Decision[itemAdded], error){
		"Decide modified the state": func(b *bag, _ put, _ *client.About) (client.Decision[itemAdded], error) {
			b.Items["x"]++
			return accept()
		},
		"Decide is not deterministic": func(*bag, put, *client.About) (client.Decision[itemAdded], error) {
			calls++
			return accept(itemAdded{Name: fmt.Sprint(calls)})
		},
		"encoded and decoded events": func(b *bag, _ put, _ *client.About) (client.Decision[itemAdded], error) {
			return accept(itemAdded{Name: fmt.Sprint(b.Items["noted"])})
		},
		"restored from a snapshot": func(b *bag, _ put, _ *client.About) (client.Decision[itemAdded], error) {
			return accept(itemAdded{Name: fmt.Sprint(b.hidden)})
		},
		"Decide panicked: oh": func(*bag, put, *client.About) (client.Decision[itemAdded], error) { panic("oh") },
	} {
		message := captureFailure(func(t testing.TB) { For(t, entity(decide)).Given(itemAdded{"a", "note"}).When(put{Name: "b"}) })
		if !strings.Contains(message, want) {
			t.Errorf("got failure %q, want %q", message, want)
		}
	}
}

func TestExpectations(t *testing.T) {
	for i, wrong := range []func(*Answer[*bag, put, itemAdded]){
		func(a *Answer[*bag, put, itemAdded]) { a.Then() },
		func(a *Answer[*bag, put, itemAdded]) { a.Then(itemAdded{Name: "c"}) },
		func(a *Answer[*bag, put, itemAdded]) { a.Replies(7) },
		func(a *Answer[*bag, put, itemAdded]) { a.Rejects("nameless") },
		func(a *Answer[*bag, put, itemAdded]) { a.Retries() },
		func(a *Answer[*bag, put, itemAdded]) { a.Deletes() },
		func(a *Answer[*bag, put, itemAdded]) { a.State(&bag{}) },
	} {
		if message := captureFailure(func(t testing.TB) { wrong(For(t, entity(validDecide)).When(put{Name: "b"})) }); message == "" {
			t.Errorf("expectation %d holds", i)
		}
	}
}

// captureFailure returns the failure message of test, or "" if it passes.
func captureFailure(test func(testing.TB)) (message string) {
	f := &failing{}
	defer func() {
		if v := recover(); v != nil && v != any(f) {
			panic(v)
		}
		message = f.message
	}()
	test(f)
	return ""
}
