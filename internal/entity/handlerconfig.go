package entity

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity/fields"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// Protocol is the newest supported version of the handler protocol.
const Protocol = 1

// Limits and defaults for the fields of a Hello.
const (
	maxKinds                = 256
	maxNames                = 1024
	maxDescriptorBytes      = limits.MiB
	maxTextBytes            = 256
	defaultCredit           = 1024
	maxCredit               = 1 << 20
	defaultSnapshotInterval = 100
	defaultIdle             = 2 * time.Minute
	minIdle                 = time.Second
	maxIdle                 = 7 * 24 * time.Hour
	defaultTimeout          = 10 * time.Second
	maxTimeout              = 5 * time.Minute
	defaultConcurrency      = 1024
	defaultQueue            = 65_536
	defaultEntityQueue      = 4096
	maxQueue                = 1 << 20
)

// Hello is the validated form of a handler's first message, with defaults filled in. It identifies the process and
// declares the kinds that it serves.
type Hello struct {
	// Service names the application, Build the version of its code, and Process this instance.
	Service, Build, Process string
	Credit                  int // initial number of commands that may be sent to the handler
	Kinds                   []KindConfig
	// AcceptsInvitations is set if the process can open secondary attachments. Ticket is nil unless this is one.
	AcceptsInvitations bool
	Ticket             []byte
	// Started is set if the process has started its build through the Builds service.
	Started bool
}

// KindConfig is the configuration that a handler declares for one entity kind.
type KindConfig struct {
	Name string
	// Commands lists the supported commands. nil accepts any command.
	Commands map[string]CommandType
	// Events lists the events that the handler reads and may emit. nil accepts any event.
	Events map[string]EventType
	// Ignored lists the events that the handler skips. An empty list of versions covers all versions not in Events.
	Ignored map[string][]uint32
	// Sends lists the kinds that the handler's actions may address.
	Sends []string
	// State and Version identify the states that the handler writes, and States those that it reads.
	State   string
	Version uint32
	States  event.SnapshotSelector
	// IncompleteState is set if the handler may be unable to restore a state from its encoding.
	IncompleteState bool
	// SnapshotInterval is the number of events between snapshots. 0 disables snapshots.
	SnapshotInterval uint64
	Idle             time.Duration // how long an entity without work stays in memory
	Timeout          time.Duration // how long the handler may take for a task
	AllowRecreate    bool          // a command may recreate a deleted entity
	CheckReplay      bool          // verify a snapshot before commands are decided on it
	Strict           bool          // commands fail rather than lose a field
	AllowUnreadable  bool          // the handler may attach although it cannot read some stored events
	Concurrency      int           // maximum tasks and loads in flight
	Queue            int           // maximum unfinished calls for the kind
	EntityQueue      int           // maximum unfinished commands for one entity
	// Schema describes the kind's Protobuf messages. It is nil if the handler sent no descriptors.
	Schema *schema.Set
	// Types has the declared types of the state, commands and events.
	Types   *declared.Kind
	Started bool // as in Hello

	migrations func() Migrations // Config.Migrations
	unreadable string            // the stored events that the handler could not read when it attached
}

// CommandType names the Protobuf messages of a command and its reply. The names are empty for other encodings.
type CommandType struct {
	Type, ReplyType string
	Fields          *fields.Set // the fields that the handler reads; nil if it does not declare them
}

// EventType lists the readable versions of an event and names its Protobuf message.
type EventType struct {
	Versions []uint32 `json:"versions"`
	Type     string   `json:"-"`
	// Fields has the fields of the versions for which the handler declares them.
	Fields map[uint32]*fields.Set `json:"fields,omitempty"`
}

// producesState reports whether s is not nil and has the state type and version that the handler produces.
func (k *KindConfig) producesState(s *event.State) bool {
	return s != nil && s.Type == k.State && s.Version == k.Version
}

// readsEvent reports whether the handler declared an event type and version. Tombstones are always readable.
func (k *KindConfig) readsEvent(typ []byte, version uint32) bool {
	if k.Events == nil || string(typ) == event.Tombstone {
		return true
	}
	t, ok := k.Events[string(typ)]
	return ok && slices.Contains(t.Versions, version)
}

// ignores reports whether the handler skips an event type and version.
func (k *KindConfig) ignores(typ []byte, version uint32) bool {
	versions, ok := k.Ignored[string(typ)]
	return ok && (len(versions) == 0 || slices.Contains(versions, version)) && !slices.Contains(k.Events[string(typ)].Versions, version)
}

// Ignores reports whether the handler skips an encoded gesta.v1.RecordedEvent.
func (k *KindConfig) Ignores(recorded []byte) bool {
	var v eventwire.View
	return len(k.Ignored) > 0 && eventwire.ViewRecorded(recorded, &v) == nil && k.ignores(v.Type, eventwire.ViewVersion(v.Event))
}

// ReadHello validates a handler's Hello message. It returns errs.Invalid or errs.TooLarge with the offending field, or
// errs.Unsupported for an unknown protocol version.
func ReadHello(m *gestav1.Hello, lim *limits.Limits) (*Hello, error) {
	if m == nil {
		return nil, invalidField("hello", "is missing; a handler's first message must be a Hello")
	}
	if m.Protocol == 0 {
		return nil, invalidField("hello.protocol", "is 0; set it to the handler's protocol version, for example 1")
	}
	h := &Hello{
		Service: m.Service, Build: m.Build, Process: m.Process,
		AcceptsInvitations: m.AcceptsInvitations, Started: m.Started,
	}
	if err := event.CheckTopic(m.Service); err != nil {
		return nil, invalidField("hello.service", "%v", err)
	}
	switch {
	case len(m.Build) > maxTextBytes:
		return nil, invalidField("hello.build", "is %d bytes; the maximum is %d", len(m.Build), maxTextBytes)
	case len(m.Process) > maxTextBytes:
		return nil, invalidField("hello.process", "is %d bytes; the maximum is %d", len(m.Process), maxTextBytes)
	case len(m.Kinds) == 0 || len(m.Kinds) > maxKinds:
		return nil, invalidField("hello.kinds", "has %d kinds; it must have 1 to %d", len(m.Kinds), maxKinds)
	}
	types, err := readDescriptors("hello.descriptors", m.Descriptors)
	if err != nil {
		return nil, err
	}
	if h.Credit, err = boundedValue("hello.credit", m.Credit, defaultCredit, maxCredit); err != nil {
		return nil, err
	}
	for i, k := range m.Kinds {
		if m.Started { // in other programs, derived fields could make strict commands fail that succeed without them
			k = declared.WithFields(k)
		}
		c, err := readKind(k, types, "hello.kinds["+strconv.Itoa(i)+"]")
		if err != nil {
			return nil, err
		}
		if slices.ContainsFunc(h.Kinds, func(o KindConfig) bool { return o.Name == c.Name }) {
			return nil, invalidField("hello.kinds", "contains duplicate kind %q", c.Name)
		}
		c.Started = m.Started
		h.Kinds = append(h.Kinds, *c)
	}
	return h, nil
}

// readDescriptors validates the Protobuf descriptors of a handler. field is their path, for errors.
func readDescriptors(field string, descriptors []byte) (*schema.Set, error) {
	if len(descriptors) > maxDescriptorBytes {
		return nil, errs.New(errs.TooLarge, "%s is %d bytes; the maximum is %d, so send only the Protobuf descriptors "+
			"that the handler uses", field, len(descriptors), int(maxDescriptorBytes)).With("field", field)
	}
	types, err := schema.Parse(descriptors)
	if err != nil {
		return nil, invalidField(field, "%v", err)
	}
	return types, nil
}

// readKind validates the declaration of one kind in a Hello message and fills in its defaults. field is its path, for
// errors.
func readKind(m *gestav1.EntityKind, types *schema.Set, field string) (*KindConfig, error) {
	if err := event.CheckTopic(m.GetName()); err != nil {
		return nil, invalidField(field+".name", "%v", err)
	}
	k := &KindConfig{Name: m.Name, State: m.GetState().GetName(), Version: m.GetState().GetVersion(),
		Strict: m.Strict, AllowUnreadable: m.AllowUnreadable, Schema: types,
		AllowRecreate: m.NewLife, CheckReplay: m.CheckReplay, IncompleteState: m.GetState().GetIncomplete(), SnapshotInterval: defaultSnapshotInterval}
	k.States = event.SnapshotSelector{Type: k.State, Versions: append([]uint32{k.Version}, m.GetState().GetReads()...)}
	if len(k.State) > maxTextBytes || len(k.States.Versions) > maxNames+1 || k.State == event.Tombstone {
		return nil, invalidField(field+".state", "is invalid: its name is too long or is the reserved type gesta.deleted, or it lists too many versions in reads")
	}
	switch p := m.GetSnapshots().GetPolicy().(type) {
	case *gestav1.SnapshotPolicy_Every:
		if k.SnapshotInterval = uint64(p.Every); p.Every == 0 {
			return nil, invalidField(field+".snapshots.every", "is 0; use 1 or more, or set snapshots.never to store no snapshots")
		}
	case *gestav1.SnapshotPolicy_Never:
		if p.Never {
			k.SnapshotInterval = 0
		}
	}
	if err := k.readNames(m, field); err != nil {
		return nil, err
	}
	if err := k.readSends(m.Sends, field+".sends"); err != nil {
		return nil, err
	}
	k.Types = declared.FromKind(m, types)
	return k, k.readBounds(m, field)
}

// readNames validates the commands and events that m declares, and copies them into k. field is the path of m, for
// errors.
func (k *KindConfig) readNames(m *gestav1.EntityKind, field string) error {
	if len(m.Commands) > maxNames || len(m.Events) > maxNames {
		return invalidField(field, "has %d commands and %d events; the maximum is %d of each", len(m.Commands), len(m.Events), maxNames)
	}
	for i, c := range m.Commands {
		if k.Commands == nil {
			k.Commands = map[string]CommandType{}
		}
		_, twice := k.Commands[c.GetName()]
		if err := checkDeclaredName(field+".commands", c.GetName(), twice, nil); err != nil {
			return err
		}
		declared, err := k.readFields(c.Fields, c.Type)
		if err != nil {
			return invalidField(field+".commands["+strconv.Itoa(i)+"].fields", "%v", err)
		}
		k.Commands[c.Name] = CommandType{Type: c.Type, ReplyType: c.ReplyType, Fields: declared}
	}
	for i, e := range m.Events {
		if k.Events == nil {
			k.Events = map[string]EventType{}
		}
		_, twice := k.Events[e.GetName()]
		if err := checkDeclaredName(field+".events", e.GetName(), twice, e.GetVersions()); err != nil {
			return err
		}
		t, err := k.readEventType(e, field+".events["+strconv.Itoa(i)+"]")
		if err != nil {
			return err
		}
		k.Events[e.Name] = t
	}
	return k.readIgnored(m.Ignored, field+".ignored")
}

// readEventType validates the fields that an event declares, and fills in its default version. field is its path, for
// errors.
func (k *KindConfig) readEventType(e *gestav1.EventType, field string) (EventType, error) {
	t := EventType{Versions: e.Versions, Type: e.Type, Fields: map[uint32]*fields.Set{}}
	if len(t.Versions) == 0 {
		t.Versions = []uint32{0}
	}
	for _, version := range slices.Sorted(maps.Keys(e.Fields)) {
		if !slices.Contains(t.Versions, version) {
			return t, invalidField(field+".fields", "contains version %d, which is not in versions", version)
		}
		declared, err := k.readFields(e.Fields[version], e.Type)
		if err != nil {
			return t, invalidField(field+".fields["+strconv.Itoa(int(version))+"]", "%v", err)
		}
		if declared != nil {
			t.Fields[version] = declared
		}
	}
	return t, nil
}

// checkDeclaredName validates an entry of a list of commands or events. twice is true if an earlier one has its name.
func checkDeclaredName(field, name string, twice bool, versions []uint32) error {
	switch {
	case name == "":
		return invalidField(field, "contains an entry without a name")
	case len(name) > maxTextBytes:
		return invalidField(field, "contains the name %.80q, which exceeds %d bytes", name, maxTextBytes)
	case twice:
		return invalidField(field, "contains %.80q twice", name)
	case len(versions) > maxNames:
		return invalidField(field, "contains %d versions of %.80q; the maximum is %d", len(versions), name, maxNames)
	}
	return nil
}

// readFields returns the fields that a command or an event of type typ declares, or nil. Those of a described Protobuf
// message come from its descriptor, because a binary payload has no names.
func (k *KindConfig) readFields(declared *gestav1.CommandFields, typ string) (*fields.Set, error) {
	if declared == nil {
		return nil, nil
	}
	if message, described := k.Schema.Message(cmp.Or(declared.Type, typ)); described {
		return fields.FromMessage(message.Descriptor()), nil
	}
	return fields.Parse(declared.Paths, declared.IgnoreCase)
}

// readIgnored validates the event types that the handler skips, and copies them into k. k.Events must already be set.
func (k *KindConfig) readIgnored(ignored []*gestav1.EventType, field string) error {
	if len(ignored) > maxNames {
		return invalidField(field, "has %d events; the maximum is %d", len(ignored), maxNames)
	}
	for _, e := range ignored {
		_, twice := k.Ignored[e.GetName()]
		if err := checkDeclaredName(field, e.GetName(), twice, e.GetVersions()); err != nil {
			return err
		}
		if strings.HasPrefix(e.Name, "gesta.") {
			return invalidField(field, "contains %.80q; event types with the prefix gesta. are reserved and cannot be ignored", e.Name)
		}
		if t, both := k.Events[e.Name]; both && slices.ContainsFunc(e.Versions, func(v uint32) bool { return slices.Contains(t.Versions, v) }) {
			return invalidField(field, "contains %.80q, which is also in events; a version cannot be both read and ignored", e.Name)
		}
		if k.Ignored == nil {
			k.Ignored = map[string][]uint32{}
		}
		k.Ignored[e.Name] = e.Versions
	}
	return nil
}

// readBounds validates the timeouts and queue limits that m declares, and copies them or their defaults into k.
func (k *KindConfig) readBounds(m *gestav1.EntityKind, field string) (err error) {
	k.Idle, k.Timeout = defaultIdle, defaultTimeout
	if m.Idle != nil {
		if k.Idle = m.Idle.AsDuration(); k.Idle < minIdle || k.Idle > maxIdle {
			return invalidField(field+".idle", "is %v; it must be between %v and %v", k.Idle, minIdle, maxIdle)
		}
	}
	if m.Timeout != nil {
		if k.Timeout = m.Timeout.AsDuration(); k.Timeout <= 0 || k.Timeout > maxTimeout {
			return invalidField(field+".timeout", "is %v; it must be greater than 0 and at most %v", k.Timeout, maxTimeout)
		}
	}
	if k.Concurrency, err = boundedValue(field+".concurrency", m.Concurrency, defaultConcurrency, maxQueue); err != nil {
		return err
	}
	if k.Queue, err = boundedValue(field+".queue", m.Queue, defaultQueue, maxQueue); err != nil {
		return err
	}
	k.EntityQueue, err = boundedValue(field+".entity_queue", m.EntityQueue, defaultEntityQueue, maxQueue)
	return err
}

// boundedValue returns v, or fallback if v is 0. It returns an error that names field if v exceeds limit.
func boundedValue(field string, v uint32, fallback, limit int) (int, error) {
	if v == 0 {
		return fallback, nil
	}
	if int64(v) > int64(limit) {
		return 0, invalidField(field, "is %d; the maximum is %d", v, limit)
	}
	return int(v), nil
}

// invalidField returns an errs.Invalid error whose message starts with the name of the offending field.
func invalidField(field, format string, args ...any) error {
	return errs.New(errs.Invalid, field+" "+format, args...).With("field", field)
}
