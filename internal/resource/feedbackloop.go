package resource

import (
	"net/url"
	"slices"
	"strings"
)

// Feeds reports whether the subscription feeds itself through a table: it writes the table, and the source captures it
// into a topic that the subscription reads. A subscription with a filter is assumed to exclude those events.
func (s *Subscription) Feeds(in *Source) (table string, itself bool) {
	from, to := in.rows(), s.To.Rows()
	if from == nil || to == nil || to.Table == "" || s.Where != "" || s.To.Kind() != from.system {
		return "", false
	}
	at := s.To.address()
	if !sameServer(at, from.url) || !slices.ContainsFunc(in.Topics(), s.Reads) {
		return "", false
	}
	filled := from.qualifiedName(at, to.Table)
	captured := func(name string) bool { return name != "" && from.qualifiedName(from.url, name) == filled }
	return to.Table, captured(from.outbox) || slices.ContainsFunc(from.tables, captured)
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

// qualifiedName returns a table's fully qualified name, using the database in the URL.
func (r *rowSource) qualifiedName(at Text, name string) string {
	schema, table := r.split(name)
	database := ""
	if u, err := url.Parse(at.Value); err == nil {
		database = strings.Trim(u.Path, "/")
	}
	if r.system == "mysql" { // in MySQL, a schema is a database
		if schema == "" {
			schema = database
		}
		database = ""
	}
	return database + "." + schema + "." + table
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
	usual := "5432"
	if u.Scheme == "mysql" || u.Scheme == "mariadb" {
		usual = "3306"
	}
	return strings.ToLower(u.Host) + ":" + usual
}
