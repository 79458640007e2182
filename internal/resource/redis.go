package resource

import (
	"cmp"
	"strings"
)

// Redis configures a Redis or Valkey sink.
type Redis struct {
	// URL is the primary's URL: redis://user:password@host:6379/0, or rediss:// for TLS. The user and the database
	// number are optional. Use a secret if it contains a password.
	URL Text `json:"url"`
	// TLS sets the certificates for a rediss:// URL. Default: the server is verified against the system roots.
	TLS *KafkaTLS `json:"tls,omitempty"`
	// Prefix is prepended to every key, as in `order:`. The subscription owns all keys with this prefix: a rebuild
	// deletes those that no event produces.
	Prefix string `json:"prefix"`
	// Key is an expression that computes the rest of the key. Default: the stream's key.
	Key Expression `json:"key,omitempty"`
	// Format is the type of each key. `hash` stores one field per column. `json` stores a string that holds a JSON
	// object.
	Format string `json:"format,omitempty" enum:"hash,json" default:"hash"`
	// Columns defines the fields of each key. It is a map from field names to expressions, a list as in a view, or a
	// single expression that returns an object.
	Columns Columns `json:"columns"`
	// Delete is a condition. If it is true for an event, the key is deleted.
	Delete Expression `json:"delete,omitempty"`
}

// RedisNamespace is the prefix of the keys that hold checkpoints and unfinished rebuilds.
const RedisNamespace = "gesta:"

// mapping returns the equivalent table mapping: one row per key, refilled if it is lost. The key column has no name, so
// that it cannot collide with a field.
func (r *Redis) mapping() *Table {
	return &Table{
		Table: r.Prefix + "*", Upsert: map[string]Column{"": {Value: cmp.Or(r.Key, "key")}}, Columns: r.Columns,
		Delete: r.Delete, OnLoss: "refill",
	}
}

// Overlaps reports whether a key can start with both the sink's prefix and another one.
func (r *Redis) Overlaps(prefix string) bool {
	return strings.HasPrefix(r.Prefix, prefix) || strings.HasPrefix(prefix, r.Prefix)
}

func (r *Redis) check(s *Subscription, report reportFunc) {
	if r == nil {
		return
	}
	const at = "to.redis."
	checkURL(report, at+"url", r.URL, "redis", "rediss")
	if strings.Contains(r.URL.Value, "@") && !passwordIn.MatchString(r.URL.Value) {
		report(at+"url", "has incomplete credentials; write user:password@, or :password@ for the default user")
	}
	if t := r.TLS; t != nil && (t.Cert == "") != (t.Key == "") {
		report(at+"tls", "must have both cert and key, or neither")
	}
	if r.Overlaps(RedisNamespace) {
		report(at+"prefix", "is %.60q, which overlaps the keys that Gesta reserves (%s*); use a prefix such as \"order:\"", r.Prefix, RedisNamespace)
	}
	if r.Columns.Members == "" && len(r.Columns.Each) == 0 {
		report(at+"columns", "is empty; specify the fields, for example {total: data.total}, or data for all fields of the payload")
	}
	for _, name := range keys(r.Columns.Each) {
		if r.Columns.Each[name].Type != "" {
			report(at+"columns."+name+".type", "applies only to SQL sinks; remove it")
		}
	}
}
