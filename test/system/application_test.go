package system

import (
	"fmt"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/system/model"
)

const (
	// A note consists of notePrefix and its number, so that it can be found in any file.
	notePrefix = "private"
	noteDigits = 4

	reminderDelay = time.Second
	distantDelay  = 1000 * time.Hour
)

func noteText(note int) string { return fmt.Sprintf("%s%0*d", notePrefix, noteDigits, note) }

// reviewID returns the ID of the review event that has a note.
func reviewID(note int) string { return fmt.Sprint("event-", note) }

// payload is the data of every command and event.
type payload struct {
	By     string `json:"by,omitempty"`
	Author string `json:"author,omitempty"`
	Email  string `json:"email,omitempty"`
	Note   string `json:"note,omitempty"`
	Stars  int    `json:"stars,omitempty"`
}

// Each of these types is a command, and also the event that it produces.
type (
	registered payload
	paid       payload
	closed     payload
	placed     payload
	amended    payload
	expedited  payload
	reminded   payload
)

// customer is a customer's state. Build 1 stores the note in Note, and build 2 in Remark.
type customer struct {
	Email    string `json:"email"`
	Note     string `json:"note,omitempty"`
	Remark   string `json:"remark,omitempty"`
	Payments int    `json:"payments"`
}

// noteFields names the field of a customer's note in each build.
var noteFields = map[int]string{1: "note", 2: "remark"}

func customerKind(build int) *client.Entity[customer, any, any] {
	return &client.Entity[customer, any, any]{
		Kind: model.Customers, StateVersion: uint32(build), SnapshotEvery: 2, NewLife: true, Strict: true,
		Commands: client.Commands[any]{"Register": registered{}, "Pay": paid{}, "Close": closed{}},
		Events:   client.Events[any]{"Registered": {0: registered{}}, "Paid": {0: paid{}}, "Closed": {0: closed{}}},
		Decide: func(c customer, command any, about *client.About) (client.Decision[any], error) {
			if c.Email == "" && about.Command != "Register" {
				return client.Decision[any]{}, client.Reject("unregistered", "the customer is not registered")
			}
			return client.Decision[any]{Events: []any{command}, Reply: command, Delete: about.Command == "Close"}, nil
		},
		Fold: func(c customer, event any) customer {
			switch e := event.(type) {
			case registered:
				c.Email = e.Email
				if build == 1 {
					c.Note = e.Note
				} else {
					c.Remark = e.Note
				}
			case paid:
				c.Payments++
			}
			return c
		},
	}
}

// order is an order's state.
type order struct {
	By       string `json:"by"`
	Notes    string `json:"notes"`
	Reminded bool   `json:"reminded"`
}

func orderKind() *client.Entity[order, any, any] {
	return &client.Entity[order, any, any]{
		Kind: model.Orders, StateVersion: 1, SnapshotEvery: 1, NewLife: true, Strict: true,
		Sends:    []string{model.Orders},
		Commands: client.Commands[any]{"Place": placed{}, "Amend": amended{}, "Expedite": expedited{}, "Remind": reminded{}},
		Events: client.Events[any]{
			"Placed": {0: placed{}}, "Amended": {0: amended{}}, "Expedited": {0: expedited{}}, "Reminded": {0: reminded{}},
		},
		Decide: decideOrder,
		Fold:   foldOrder,
	}
}

func decideOrder(o order, command any, about *client.About) (client.Decision[any], error) {
	reminder := func(delay time.Duration, note string) []client.Action {
		return []client.Action{client.Timer("reminder", about.Received.Add(delay), "Remind", reminded{Note: note})}
	}
	decision := client.Decision[any]{Events: []any{command}}
	switch c := command.(type) {
	case placed:
		if o.By != "" {
			return client.Decision[any]{}, client.Reject("already_placed", "the order exists")
		}
		decision.Actions = reminder(distantDelay, c.Note)
	case expedited:
		decision.Actions = reminder(reminderDelay, c.Note)
	}
	return decision, nil
}

func foldOrder(o order, event any) order {
	switch e := event.(type) {
	case placed:
		o = order{By: e.By, Notes: e.Note}
	case amended:
		o.Notes += " " + e.Note
	case expedited:
		o.Notes += " " + e.Note
	case reminded:
		o.Reminded = true
	}
	return o
}

func shopService(build int) client.Service {
	kinds := []client.Kind{customerKind(build), orderKind()}
	return client.Service{Name: "shop", Build: strconv.Itoa(build), Logger: quiet, Kinds: kinds}
}

// runningBuild is a build whose handlers are attached.
type runningBuild struct {
	stop          func()
	readers       []*client.Client // each queries the build's views on one node
	customersView string
}

// serve starts a build's handlers, unless they are running.
func (s *system) serve(build int) {
	if _, isRunning := s.builds[build]; isRunning {
		return
	}
	if s.model.Config.Started {
		s.builds[build] = s.startBuild(build)
		return
	}
	stop, err := s.connect(s.shopToken, s.cluster.Running()...).StartServing(s.t.Context(), shopService(build))
	s.must(err)
	s.builds[build] = runningBuild{stop: stop, readers: s.readers, customersView: customersViewName(build)}
}

// retire stops a build's handlers.
func (s *system) retire(build int) {
	s.builds[build].stop()
	delete(s.builds, build)
}

// note returns the note of the current step.
func (s *system) note() string { return noteText(s.model.Step) }

func (s *system) command(kind, key, name string, data payload) client.Command {
	encoded, err := client.PayloadOf(data)
	s.must(err)
	return client.Command{Kind: kind, Key: key, Name: name, Payload: encoded}
}

func (s *system) send(kind, key, name string, data payload) {
	_, err := s.shop.Execute(s.t.Context(), s.command(kind, key, name, data))
	s.checkOutcome(err)
}

func (s *system) place(person, key string) {
	_, err := s.shop.Transact(s.t.Context(), client.Transaction{Commands: []client.Command{
		s.command(model.Customers, person, "Pay", payload{}),
		s.command(model.Orders, key, "Place", payload{By: person, Note: s.note()}),
	}})
	s.checkOutcome(err)
}

// checkOutcome compares the result of a command or transaction with the model's.
func (s *system) checkOutcome(err error) {
	code := ""
	if rejection := client.RejectionOf(err); rejection != nil {
		code = rejection.Code
	} else {
		s.must(err)
	}
	if code != s.model.Rejection {
		s.fail("outcome", fmt.Errorf("got the rejection %q, want %q", code, s.model.Rejection))
	}
}

func (s *system) post(person, key string) {
	stars := model.Stars(s.model.Step)
	if s.model.Config.Migrated {
		s.append(model.Reviews, key, "Posted", 1, payload{Author: person, Note: s.note(), Stars: stars})
	} else {
		s.append(model.Reviews, key, "Posted", 0, payload{By: person, Note: s.note(), Stars: stars})
	}
}

func (s *system) edit(key string) { s.append(model.Reviews, key, "Edited", 0, payload{Note: s.note()}) }

func (s *system) append(topic, key, eventType string, version uint32, data payload) {
	encoded, err := client.PayloadOf(data)
	s.must(err)
	e := client.Event{Type: eventType, SchemaVersion: version, Data: encoded.Data}
	if topic == model.Reviews {
		e.ID = reviewID(s.model.Step)
	}
	_, err = s.shop.Append(s.t.Context(), client.Append{Topic: topic, Key: key, Events: []client.Event{e}})
	s.must(err)
}
