package integration

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/client"
)

// tillKeys is small, so that callers of both builds often use one entity at the same time.
const tillKeys = 6

type tillCommand struct {
	name   string
	values amounts
}

// tillAnswer is a state that a caller has received.
type tillAnswer struct {
	source   string
	build    *tillBuild
	fields   []string
	key      string
	revision uint64
	state    amounts
}

// tillModel records the acknowledged commands and all answers. Each command appends one event.
type tillModel struct {
	builds map[string]*tillBuild // by name; read-only

	mu       sync.Mutex
	commands map[string]map[uint64]tillCommand // by key and revision
	heads    map[string]uint64
	answers  []tillAnswer
}

func newTillModel(builds []*tillBuild) *tillModel {
	m := &tillModel{
		builds: map[string]*tillBuild{}, commands: map[string]map[uint64]tillCommand{}, heads: map[string]uint64{},
	}
	for _, b := range builds {
		m.builds[b.name] = b
	}
	for key := range tillKeys {
		m.commands[fmt.Sprint(key)] = map[uint64]tillCommand{}
	}
	return m
}

func (m *tillModel) acknowledged() map[string]uint64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return maps.Clone(m.heads)
}

func (m *tillModel) addAnswer(a tillAnswer) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.answers = append(m.answers, a)
}

func (m *tillModel) addCommand(key string, revision uint64, c tillCommand, payload client.Payload) error {
	var reply tillReply
	if err := payload.Into(&reply); err != nil {
		return err
	}
	decider := m.builds[reply.Build]
	m.addAnswer(tillAnswer{"reply", decider, decider.state, key, revision - 1, reply.State})
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, exists := m.commands[key][revision]; exists {
		return fmt.Errorf("two commands were acknowledged at revision %d of %s", revision, key)
	}
	m.commands[key][revision] = c
	m.heads[key] = max(m.heads[key], revision)
	return nil
}

// check compares each answer with the sums of the commands up to its revision. The callers must have stopped.
func (m *tillModel) check(t *testing.T) {
	for _, a := range m.answers {
		var price, tip int
		for revision := uint64(1); revision <= a.revision; revision++ {
			c, exists := m.commands[a.key][revision]
			switch {
			case !exists:
				t.Fatalf("no command was acknowledged at revision %d of %s", revision, a.key)
			case c.name != "Refund":
				price += c.values["price"] + c.values["fee"]
				tip += c.values["tip"] + c.values["gratuity"]
			case a.build.refundsTips:
				price -= c.values["price"]
				tip -= c.values["tip"]
			case !a.build.ignoresRefunds:
				price -= c.values["price"]
			}
		}
		want := amounts{"price": price, "tip": tip, "gratuity": tip, "entries": int(a.revision)}
		maps.DeleteFunc(want, func(field string, _ int) bool { return !slices.Contains(a.fields, field) })
		if !maps.Equal(a.state, want) {
			t.Fatalf("%s of %s, key %s, revision %d: got %v, want %v", a.source, a.build.name, a.key, a.revision, a.state, want)
		}
	}
	t.Logf("%d answers match the model", len(m.answers))
}

// tillCaller makes the requests of one build.
type tillCaller struct {
	db     *client.Client
	build  *tillBuild
	entity *client.Entity[amounts, any, any]
	model  *tillModel
	random *rand.Rand
}

// round makes one request of each type.
func (c *tillCaller) round(ctx context.Context) error {
	for _, request := range []func(context.Context, string) error{c.execute, c.readState, c.transact} {
		if err := request(ctx, fmt.Sprint(c.random.IntN(tillKeys))); err != nil {
			return err
		}
	}
	return c.query(ctx)
}

// newCommand returns a random command. It omits a third of the fields, so that some commands fit both builds.
func (c *tillCaller) newCommand(key string) (tillCommand, client.Command, error) {
	names := slices.Sorted(maps.Keys(c.build.commands))
	sent := tillCommand{names[c.random.IntN(len(names))], amounts{}}
	fields := c.build.commands[sent.name]
	for _, field := range fields {
		sent.values[field] = max(0, c.random.IntN(150)-50)
	}
	command, err := c.entity.Command(key, structOf(sent.name, fields, sent.values))
	return sent, command, err
}

func (c *tillCaller) execute(ctx context.Context, key string) error {
	sent, command, err := c.newCommand(key)
	if err != nil {
		return err
	}
	command.ReturnState = c.random.IntN(2) == 0
	outcome, err := c.db.Execute(ctx, command)
	if err != nil {
		return fmt.Errorf("command %v: %w", sent, err)
	}
	if command.ReturnState {
		state, err := c.entity.ReadState(*outcome.State)
		if err != nil {
			return fmt.Errorf("returned state (repeated: %v): %w", outcome.Repeated, err)
		}
		c.model.addAnswer(tillAnswer{"returned state", c.build, c.build.state, key, outcome.Revision, state})
	}
	return c.model.addCommand(key, outcome.Revision, sent, outcome.Reply)
}

func (c *tillCaller) transact(ctx context.Context, key string) (err error) {
	sent := make([]tillCommand, 2)
	commands := make([]client.Command, len(sent))
	for i := range sent {
		sent[i], commands[i], err = c.newCommand(key)
		if err != nil {
			return err
		}
	}
	result, err := c.db.Transact(ctx, client.Transaction{Commands: commands})
	if err != nil {
		return fmt.Errorf("transaction %v: %w", sent, err)
	}
	for i, r := range result.Results {
		if err := c.model.addCommand(key, r.Revision, sent[i], r.Reply); err != nil {
			return err
		}
	}
	return nil
}

func (c *tillCaller) readState(ctx context.Context, key string) error {
	head := c.model.acknowledged()[key]
	if head == 0 {
		return nil
	}
	state, revision, err := c.entity.State(ctx, c.db, key)
	if err != nil {
		return fmt.Errorf("state read: %w", err)
	}
	if revision < head {
		return fmt.Errorf("the state of %s has revision %d, but %d was acknowledged", key, revision, head)
	}
	c.model.addAnswer(tillAnswer{"state read", c.build, c.build.state, key, revision, state})
	return nil
}

func (c *tillCaller) query(ctx context.Context) error {
	missing := c.model.acknowledged()
	result, err := c.db.Query(ctx, c.build.query(c.entity.Kind))
	if err != nil {
		return fmt.Errorf("query: %w", err)
	}
	for _, row := range result.Rows {
		a := tillAnswer{"query", c.build, c.build.columns, row[0].(string), uint64(row[1].(int64)), amounts{}}
		for i, column := range a.fields {
			if n, ok := row[2+i].(int64); ok {
				a.state[column] = int(n)
			}
		}
		c.model.addAnswer(a)
		if a.revision >= missing[a.key] {
			delete(missing, a.key)
		}
	}
	if len(missing) > 0 || len(result.Warnings) > 0 {
		return fmt.Errorf("a query lacks the revisions %v, and has the warnings %q", missing, result.Warnings)
	}
	return nil
}
