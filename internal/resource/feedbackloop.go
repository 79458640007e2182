package resource

import (
	"cmp"
	"net/url"
	"strings"
)

// FeedbackLoop reports whether the subscription feeds itself through a table: it writes the table, and the source
// captures it into a topic that the subscription reads. A subscription with a filter is assumed to exclude those
// events. For a mirror, table is empty, and the result is true if it writes to a database that the source captures.
func (s *Subscription) FeedbackLoop(in *Source) (table string, loops bool) {
	from, to := in.rows(), s.To.TableMapping()
	if from == nil || to == nil || to.Table == "" && !to.Mirror || s.Where != "" || s.To.Kind() != from.system {
		return "", false
	}
	at := s.To.address()
	if !sameServer(at, from.url) || !s.MayRead(in) {
		return "", false
	}
	if from.system == "postgres" && databaseOf(at) != databaseOf(from.url) {
		return "", false
	}
	selector := from.selector(databaseOf(from.url), false)
	if to.Mirror {
		return "", in.CapturesTables() && (from.system == "postgres" || selector.selectsIn(databaseOf(at)))
	}
	filled := from.tableAt(at, to.Table)
	switch {
	case from.outbox != "":
		return to.Table, from.tableAt(from.url, from.outbox) == filled
	case selector.Lists(filled.Schema, filled.Table):
		return to.Table, true
	}
	topic := in.TopicOf(map[string]string{NameSchema: filled.Schema, NameTable: filled.Table})
	return to.Table, selector.Selects(filled.Schema, filled.Table) && s.Reads(topic)
}

// address returns the URL of the sink's database.
func (t *To) address() Text {
	switch {
	case t.Postgres != nil:
		return t.Postgres.URL
	case t.MySQL != nil:
		return t.MySQL.URL
	}
	return Text{}
}

// tableAt parses a table name. In MySQL, the default schema is the database in the URL.
func (r *rowSource) tableAt(at Text, name string) TableName {
	schema, table := r.split(name)
	return TableName{cmp.Or(schema, databaseOf(at)), table}
}

// databaseOf returns the database in a URL, or "" if it has none or is a secret.
func databaseOf(at Text) string {
	u, err := url.Parse(at.Value)
	if err != nil {
		return ""
	}
	return strings.Trim(u.Path, "/")
}

// sameServer reports whether two URLs definitely refer to the same server. Secrets are compared by name.
func sameServer(a, b Text) bool {
	if a.Secret != "" || b.Secret != "" {
		return a == b
	}
	one, err := url.Parse(a.Value)
	if err != nil {
		return false
	}
	other, err := url.Parse(b.Value)
	return err == nil && one.Host != "" && hostOf(one) == hostOf(other)
}

// hostOf returns a database URL's lowercase host and its port, which defaults to that of the scheme.
func hostOf(u *url.URL) string {
	if u.Port() != "" {
		return strings.ToLower(u.Host)
	}
	defaultPort := "5432"
	if u.Scheme == "mysql" || u.Scheme == "mariadb" {
		defaultPort = "3306"
	}
	return strings.ToLower(u.Host) + ":" + defaultPort
}
