package main

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/client"
)

// call is one line of input. It has the members of all operations.
type call struct {
	stream
	ID         uint64
	Client, Op string

	Addrs     []string
	TimeoutMS int64 `json:"timeout_ms"`
	Token     string
	TokenFile string `json:"token_file"`
	CA        string `json:"tls_ca"`
	Cert      string `json:"tls_cert"`
	CertKey   string `json:"tls_key"`

	Streams     []stream
	CommandID   string `json:"command_id"`
	Kind        string
	Call        uint64 // the ID of the call to cancel
	Command     string
	Commands    []call
	ReturnState bool `json:"return_state"`
	Data        json.RawMessage

	From                       string
	Limit                      uint64
	Follow, Backwards, Batches bool
	Types                      []string
	Take, Stall                int

	Name, Position, Service string
	Concurrency             int

	item func(object) // prints an item
}

// stream names a stream and the events to append to it.
type stream struct {
	Topic  string
	Key    *string
	Expect json.RawMessage
	Events []struct {
		ID, Type string
		Data     json.RawMessage
	}
}

func (s stream) key() string {
	if s.Key == nil {
		return ""
	}
	return *s.Key
}

func (s stream) expect() (client.Expect, error) {
	return client.ParseExpect(strings.Trim(string(s.Expect), `"`))
}

// session is a client and the gate that release opens.
type session struct {
	db       *client.Client
	ctx      context.Context
	cancel   func()
	released context.Context
	release  func()
	commands sync.Map // the cancel function of each execute in progress, by ID
}

func connect(c *call, dial dialer) (*session, error) {
	o := client.Options{Addrs: c.Addrs, Timeout: time.Duration(c.TimeoutMS) * time.Millisecond, Token: c.Token, Dial: dial}
	if c.TokenFile != "" {
		o.TokenSource = client.TokenFile(c.TokenFile)
	}
	if c.CA != "" {
		ca, err := os.ReadFile(c.CA)
		if err != nil {
			return nil, err
		}
		o.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
		o.TLS.RootCAs.AppendCertsFromPEM(ca)
		if c.Cert != "" {
			o.TLS.GetClientCertificate = client.CertificateFiles(c.Cert, c.CertKey)
		}
	}
	db, err := client.New(o)
	if err != nil {
		return nil, err
	}
	s := &session{db: db}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	s.released, s.release = context.WithCancel(s.ctx)
	return s, nil
}

func (s *session) close() {
	s.cancel()
	s.db.Close()
}

var operations = map[string]func(*session, *call) (object, error){
	"close":         func(s *session, _ *call) (object, error) { s.close(); return object{}, nil },
	"release":       func(s *session, _ *call) (object, error) { s.release(); return object{}, nil },
	"append":        func(s *session, c *call) (object, error) { return s.commit(c, c.stream) },
	"commit":        func(s *session, c *call) (object, error) { return s.commit(c, c.Streams...) },
	"head":          (*session).head,
	"read":          (*session).read,
	"cursor":        (*session).cursor,
	"set_cursor":    (*session).setCursor,
	"subscribe":     (*session).subscribe,
	"execute":       (*session).execute,
	"cancel":        (*session).cancelCommand,
	"transact":      (*session).transact,
	"state":         (*session).state,
	"delete_entity": (*session).deleteEntity,
	"serve":         (*session).serve,
}

func (s *session) commit(c *call, streams ...stream) (object, error) {
	var appends []client.Append
	for _, one := range streams {
		expect, err := one.expect()
		if err != nil {
			return nil, err
		}
		a := client.Append{Topic: one.Topic, Key: one.key(), Expect: expect}
		for _, e := range one.Events {
			a.Events = append(a.Events, client.Event{ID: e.ID, Type: e.Type, Data: e.Data})
		}
		appends = append(appends, a)
	}
	r, err := s.db.Commit(s.ctx, appends, client.CommandID(c.CommandID))
	if err != nil {
		return nil, err
	}
	var revisions []uint64
	for _, written := range r.Streams {
		revisions = append(revisions, written.LastRevision)
	}
	return object{"revision": revisions[0], "revisions": revisions, "position": r.Position, "repeated": r.Repeated}, nil
}

func (s *session) head(c *call) (object, error) {
	h, err := s.db.Head(s.ctx, c.Topic, c.key())
	return object{"revision": h.Revision}, err
}

func eventObject(e *client.Recorded) object {
	return object{"topic": e.Topic, "key": e.Key, "revision": e.Revision, "id": e.ID, "type": e.Type, "data": json.RawMessage(e.Data)}
}

func (s *session) read(c *call) (object, error) {
	scope := client.TopicScope(c.Topic)
	if c.Key != nil {
		scope = client.StreamScope(c.Topic, *c.Key)
	}
	r := s.db.Read(s.ctx, scope, client.ReadOptions{From: c.From, Limit: c.Limit, Follow: c.Follow, Backwards: c.Backwards, Types: c.Types})
	printed := 0
	emit := func(item object) (more bool) {
		c.item(item)
		if printed++; printed == c.Stall {
			<-s.released.Done()
		}
		return printed != c.Take
	}
	if !c.Batches {
		for e, err := range r.All() {
			if err != nil || !emit(eventObject(e)) {
				return object{}, err
			}
		}
		return object{}, nil
	}
	for b, err := range r.Batches() {
		events := []object{}
		for _, e := range b.Events {
			events = append(events, eventObject(e))
		}
		if err != nil || !emit(object{"events": events, "position": b.Position}) {
			return object{}, err
		}
	}
	return object{}, nil
}

func (s *session) cursor(c *call) (object, error) {
	cursor, err := s.db.Cursor(s.ctx, c.Name)
	return object{"position": cursor.Position}, err
}

func (s *session) setCursor(c *call) (object, error) {
	var options []client.CursorOption
	if c.Expect != nil {
		var from string
		if err := json.Unmarshal(c.Expect, &from); err != nil {
			return nil, err
		}
		options = append(options, client.From(from))
	}
	_, err := s.db.SetCursor(s.ctx, c.Name, c.Position, options...)
	return object{}, err
}

func (s *session) subscribe(c *call) (object, error) {
	return object{}, s.db.Subscribe(s.ctx, c.Name, func(_ context.Context, d *client.Delivery) error {
		c.item(eventObject(d.Recorded))
		switch d.Type {
		case "Fail":
			return errors.New("failed in the driver")
		case "Park":
			return client.Park("parked by driver")
		case "Later":
			return client.RetryAfter(1500*time.Millisecond, "delayed by driver")
		case "Block":
			<-s.released.Done()
		}
		return nil
	}, client.SubscribeOptions{Concurrency: c.Concurrency})
}

func (c *call) rawCommand() client.Command {
	return client.Command{Kind: cmp.Or(c.Kind, accounts.Kind), Key: c.key(), Name: c.Command, Payload: client.Payload{Data: c.Data}}
}

func (c *call) typedCommand() (client.Command, error) {
	value, err := accounts.ReadCommand(c.Command, client.Payload{Data: c.Data})
	if err != nil {
		return client.Command{}, err
	}
	return accounts.Command(c.key(), value)
}

func (s *session) transact(c *call) (object, error) {
	var t client.Transaction
	for _, one := range c.Commands {
		t.Commands = append(t.Commands, one.rawCommand())
	}
	_, err := s.db.Transact(s.ctx, t)
	return object{}, err
}

func (s *session) execute(c *call) (object, error) {
	expect, err := c.expect()
	if err != nil {
		return nil, err
	}
	command := c.rawCommand()
	if c.ReturnState {
		command, err = c.typedCommand()
		if err != nil {
			return nil, err
		}
	}
	command.ID = c.CommandID
	command.Expect = expect
	command.ReturnState = c.ReturnState
	ctx, cancel := context.WithCancel(s.ctx)
	defer cancel()
	s.commands.Store(c.ID, cancel)
	defer s.commands.Delete(c.ID)
	o, err := s.db.Execute(ctx, command)
	result := object{"revision": o.Revision, "repeated": o.Repeated}
	if len(o.Reply.Data) > 0 {
		result["reply"] = json.RawMessage(o.Reply.Data)
	}
	return result, err
}

func (s *session) cancelCommand(c *call) (object, error) {
	if cancel, ok := s.commands.Load(c.Call); ok {
		cancel.(context.CancelFunc)()
	}
	return object{}, nil
}

func (s *session) state(c *call) (object, error) {
	state, revision, err := accounts.State(s.ctx, s.db, c.key())
	return object{"revision": revision, "state": state}, err
}

func (s *session) deleteEntity(c *call) (object, error) {
	o, err := s.db.DeleteEntity(s.ctx, client.Deletion{Kind: accounts.Kind, Key: c.key(), ID: c.CommandID})
	return object{"revision": o.Revision}, err
}

func (s *session) serve(c *call) (object, error) {
	return object{}, s.db.Serve(s.ctx, client.Service{Name: c.Service, Kinds: []client.Kind{accounts}})
}
