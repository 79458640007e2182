package resource

import (
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs/errfield"
	"github.com/gesta-db/gesta/internal/base/lazy"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/event"
)

// reportFunc reports a validation problem. field is the path of the invalid field, and the formatted message completes
// a sentence that starts with that path, such as "is empty".
type reportFunc = func(field, format string, args ...any)

func (t *Topic) check(report reportFunc) {
	given := 0
	for _, is := range []bool{t.Partitions > 0, len(t.Shards) > 0, t.Colocate != ""} {
		if is {
			given++
		}
	}
	if given > 1 {
		report("partitions", "conflicts with another placement field; set only one of partitions, shards and colocate")
	}
	if t.Colocate != "" {
		checkTopic(report, "colocate", t.Colocate)
	}
	if t.Kafka != nil {
		t.Kafka.check(t, report)
	}
	t.Keep.check(report)
	checkTexts(t, report)
}

func (s *Subscription) check(report reportFunc) {
	s.checkScope(report)
	checkStateVersion(report, s.StateVersion, s.WithState)
	if s.IsMirror() {
		s.checkMirror(report)
	} else {
		s.checkOrder(report)
	}
	if s.Concurrency > maxConcurrency && s.To.Consumers == nil {
		report("concurrency", "is %d; the maximum for a sink is %d", s.Concurrency, maxConcurrency)
	}
	if s.To.countSinks() > 1 {
		report("to", "has more than one sink; create a subscription for each")
	}
	for _, one := range []sinkConfig{s.To.Postgres, s.To.MySQL, s.To.SQLite, s.To.Redis, s.To.Kafka, s.To.HTTP, s.To.Entity, s.To.ChiefOfState} {
		one.check(s, report)
	}
	checkTexts(s, report)
}

// checkTexts rejects invalid secret names and templates.
func checkTexts(body any, report reportFunc) {
	walk(body, func(field string, v any) {
		switch v := v.(type) {
		case Text:
			if v.Secret != "" && !secretName().MatchString(v.Secret) {
				report(field, "refers to the secret %.60q; secret names may contain only a-z, 0-9 and dashes", v.Secret)
			}
		case Template:
			if _, err := v.Parts(); err != nil {
				report(field, "%s", err)
			}
		}
	})
}

// sinkConfig is the configuration of one sink type. check must accept a nil receiver.
type sinkConfig interface {
	check(s *Subscription, report reportFunc)
}

var secretName = lazy.Regexp(`^[a-z0-9]([a-z0-9-]{0,62}[a-z0-9])?$`)

// checkTopic rejects an invalid topic name.
func checkTopic(report reportFunc, field, name string) {
	if err := event.CheckTopic(name); err != nil {
		report(field, "%s", errfield.Reason(err))
	}
}

// Patterns returns the topic names and patterns to read. In a pattern, * matches any string.
func (s *Subscription) Patterns() []string {
	if s.Topic != "" {
		return []string{s.Topic}
	}
	return s.Topics
}

// Reads reports whether the subscription reads a topic.
func (s *Subscription) Reads(topic string) bool {
	return matchesAny(s.Patterns(), topic)
}

// checkSubscriptionName also allows capital letters, so that migrated read sides keep their names.
func checkSubscriptionName(name string) error {
	return event.CheckTopic(strings.Map(func(r rune) rune {
		if r >= 'A' && r <= 'Z' {
			return r + 'a' - 'A'
		}
		return r
	}, name))
}

// checkScope validates the topics to read and the starting point.
func (s *Subscription) checkScope(report reportFunc) {
	switch {
	case s.Topic != "" && len(s.Topics) > 0:
		report("topics", "cannot be combined with topic")
	case len(s.Patterns()) == 0:
		report("topic", `is missing; specify the topic to read, or topics: ["*"] for all`)
	}
	for _, pattern := range s.Patterns() {
		name := strings.ReplaceAll(pattern, "*", "")
		if name == "" && pattern != "" || strings.Count(pattern, "*") > 0 && (name == "." || name == "..") {
			continue
		}
		field := "topic"
		if s.Topic == "" {
			field = "topics"
		}
		checkTopic(report, field, name)
	}
	switch point, err := event.ParsePoint(s.From, false); {
	case err != nil:
		report("from", "%s", errfield.Reason(err))
	case point.Kind == event.Number || point.Kind == event.AtID:
		report("from", "cannot be a revision or event ID, because a subscription reads many streams; use start, end, pos:TOKEN, a time or -2h")
	}
}

// checkOrder validates the fields that depend on order: concurrency and on_error.
func (s *Subscription) checkOrder(report reportFunc) {
	strict := s.Order == OrderStrict
	if strict && s.Concurrency > 1 {
		report("concurrency", "is %d, but order: strict delivers one event at a time; remove one of the two", s.Concurrency)
	}
	if strict && s.OnError == OnErrorPark {
		report("on_error", "cannot be park with order: strict; use wait, park_event, skip or stop")
	}
	if !strict && s.OnError == OnErrorWait {
		report("on_error", "can be wait only with order: strict; use park, park_event, skip or stop")
	}
}

// IsExternal reports whether events are delivered to an external system, using the nodes' network and secrets.
func (s *Subscription) IsExternal() bool { return s.To.IsExternal() }

// IsExternal reports whether the destination is an external system.
func (t *To) IsExternal() bool {
	return t.Postgres != nil || t.MySQL != nil || t.Redis != nil || t.Kafka != nil || t.HTTP != nil || t.ChiefOfState != nil
}

// countSinks returns the number of destinations that are set.
func (t *To) countSinks() (n int) {
	for _, is := range []bool{t.Postgres != nil, t.MySQL != nil, t.SQLite != nil, t.Redis != nil, t.Kafka != nil, t.HTTP != nil, t.Entity != nil, t.Consumers != nil, t.ChiefOfState != nil} {
		if is {
			n++
		}
	}
	return n
}

// Kind returns the sink type, or "" for a consumer group.
func (t *To) Kind() string {
	switch {
	case t.Postgres != nil:
		return "postgres"
	case t.MySQL != nil:
		return "mysql"
	case t.SQLite != nil:
		return "sqlite"
	case t.Redis != nil:
		return "redis"
	case t.Kafka != nil:
		return "kafka"
	case t.HTTP != nil:
		return "http"
	case t.Entity != nil:
		return "entity"
	case t.ChiefOfState != nil:
		return "chief_of_state"
	}
	return ""
}

// TableMapping returns the table mapping of a SQL sink or its equivalent for a Redis sink, or nil for other sinks.
func (t *To) TableMapping() *Table {
	switch {
	case t.Postgres != nil:
		return &t.Postgres.Table
	case t.MySQL != nil:
		return &t.MySQL.Table
	case t.SQLite != nil:
		return &t.SQLite.Table
	case t.Redis != nil:
		return t.Redis.mapping()
	}
	return nil
}

func (p *Postgres) check(s *Subscription, report reportFunc) {
	if p == nil {
		return
	}
	checkURL(report, "to.postgres.url", p.URL, "postgres", "postgresql")
	p.Table.check("to.postgres.", report)
}

func (l *SQLite) check(s *Subscription, report reportFunc) {
	if l == nil {
		return
	}
	if l.File != filepath.Base(l.File) || strings.ContainsAny(l.File, `/\:`) || strings.HasPrefix(l.File, ".") {
		report("to.sqlite.file", "is %.80q; it must be a file name without a directory (the sqlite setting specifies the directory)", l.File)
	}
	for _, part := range []string{"-wal", "-shm", "-journal"} {
		if strings.HasSuffix(strings.ToLower(l.File), part) {
			report("to.sqlite.file", "is %.80q; SQLite reserves the suffix %s, so choose another name", l.File, part)
		}
	}
	l.Table.check("to.sqlite.", report)
}

// checkURL rejects an invalid inline URL. The message does not quote it, because it may contain a password.
func checkURL(report reportFunc, field string, t Text, schemes ...string) {
	if t.Secret != "" {
		return
	}
	if strings.HasPrefix(t.Value, "$") || strings.Contains(t.Value, "${") {
		report(field, "contains a variable, but variables are not expanded; specify the URL, or refer to a secret: {secret: NAME}")
		return
	}
	u, err := url.Parse(t.Value)
	if err != nil || u.Host == "" || !slices.Contains(schemes, u.Scheme) {
		report(field, "is not a valid URL; it must start with %s:// and a host, and special characters in a password must be percent-encoded (%%40 for @)", schemes[0])
	}
}

func (t *Table) check(at string, report reportFunc) {
	mapped := t.Upsert != nil || t.Columns.Members != "" || t.Columns.Each != nil || t.Delete != "" || t.Version != "" ||
		t.Split != ""
	switch {
	case t.Mirror && (t.Table != "" || len(t.Statements) > 0 || mapped):
		report(at+"mirror", "cannot be combined with table, split, upsert, columns, delete, version or statements; a mirror takes them from the source")
	case t.Mirror:
		t.checkMirroredTables(at, report)
	case t.Tables != nil:
		report(at+"tables", "requires mirror: true")
	case t.AllowDrop:
		report(at+"allow_drop", "requires mirror: true")
	case len(t.Statements) > 0 && (t.Table != "" || mapped || t.NoCreate):
		report(at+"statements", "cannot be combined with table or its options; custom statements name their own tables")
	case len(t.Statements) == 0 && t.Table == "":
		report(at+"table", "is missing; specify a table or statements, or set mirror: true")
	case mapped && len(t.Upsert) == 0:
		report(at+"upsert", "is missing; specify the key columns, for example {id: key}")
	case t.Split != "" && t.Version != "":
		report(at+"version", "cannot be combined with split; a list replaces its rows regardless of their versions")
	case t.OnLoss == "refill" && len(t.Upsert) == 0:
		report(at+"on_loss", "can be refill only with upsert, because refilling could otherwise write duplicate rows; set upsert, or remove on_loss")
	}
	for name := range t.Columns.Each {
		if _, duplicate := t.Upsert[name]; duplicate {
			report(at+"columns."+name, "is already listed in upsert")
		}
	}
	if _, known := t.Columns.Each[t.Version]; t.Version != "" && t.Columns.Members == "" && !known && !IsMonotonic(t.Version) {
		report(at+"version", "is %.60q, which is not listed in columns%s", t.Version, suggest.DidYouMean(t.Version, keys(t.Columns.Each)))
	}
	t.checkCommitted(at, report)
	for kind, list := range t.Statements {
		if len(list) == 0 {
			report(at+"statements."+kind, "has no statement")
		}
	}
}

// IsMonotonic reports whether name is an event attribute that increases monotonically. Such an attribute can be the
// version column without being listed in columns.
func IsMonotonic(name string) bool {
	return slices.Contains([]string{"revision", "offset", "recorded", "time"}, name)
}

// keys returns the sorted keys of a map.
func keys[T any](m map[string]T) (all []string) {
	for name := range m {
		all = append(all, name)
	}
	slices.Sort(all)
	return all
}

func (h *HTTP) check(s *Subscription, report reportFunc) {
	if h == nil {
		return
	}
	checkURL(report, "to.http.url", h.URL, "http", "https")
	for name := range h.Headers {
		if !headerName.MatchString(name) {
			report("to.http.headers."+name, "is not a valid header name")
		}
	}
	if h.Timeout == 0 {
		report("to.http.timeout", "is 0; it must be a positive duration such as 30s")
	}
	switch {
	case h.Committed != nil && (!h.PerCommit || h.Body != "" || s.WithState):
		report("to.http.committed", "requires per_commit, and cannot be combined with body or with_state")
	case !h.PerCommit:
	case h.Batch > 0:
		report("to.http.batch", "cannot be combined with per_commit, which determines the events of each request; remove one of them")
	case s.Order != OrderStrict:
		report("to.http.per_commit", "requires strict order, because a commit can span several streams; add `order: strict`")
	}
}

var headerName = regexp.MustCompile("^[A-Za-z0-9!#$%&'*+.^_`|~-]+$")

func (e *Entity) check(s *Subscription, report reportFunc) {
	if e == nil {
		return
	}
	if !strings.Contains(e.Kind, "{") {
		checkTopic(report, "to.entity.kind", e.Kind)
	}
	if len(s.Types) == 0 && (s.Reads(e.Kind) || strings.Contains(e.Kind, "{")) {
		report("types", "is missing; the subscription sends commands to an entity kind that it also reads, and would loop on its own events; list the event types that trigger a command")
	}
}

func (c *ChiefOfState) check(s *Subscription, report reportFunc) {
	if c != nil && !s.WithState {
		report("with_state", "must be true for a Chief of State read handler")
	}
	if c != nil && s.StateVersion != nil {
		report("state_version", "does not apply to a Chief of State read handler, which receives states as stored; remove it")
	}
}
