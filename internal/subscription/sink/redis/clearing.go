package redis

import (
	"context"
	"maps"
	"slices"
	"strings"

	redigo "github.com/gomodule/redigo/redis"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// readFieldNames returns the names in the hash of each change, if the batch can clear fields that it does not name. It
// uses HGETALL, because the documented permissions do not include HKEYS.
func (s *Sink) readFieldNames(ctx context.Context, b *sqlsink.Batch, changes []*sqlsink.Change) ([][]string, error) {
	names := make([][]string, len(changes))
	if !b.ClearsMembers() || len(changes) == 0 {
		return names, nil
	}
	err := s.withConn(ctx, func(conn redigo.Conn) error {
		for _, c := range changes {
			if err := conn.Send("HGETALL", c.Key[0]); err != nil {
				return err
			}
		}
		replies, err := redigo.Values(redigo.DoContext(conn, ctx, "")) // receives all replies
		for i, reply := range replies {
			fields, err := redigo.StringMap(reply, nil)
			refusal, _ := reply.(redigo.Error)
			switch code, _, _ := strings.Cut(string(refusal), " "); {
			case code == "NOPERM":
				b.Keep("every field", "the Redis user may not run HGETALL")
			case err != nil && code != "WRONGTYPE": // the transaction reports such a key
				return err
			}
			names[i] = slices.Sorted(maps.Keys(fields))
		}
		return err
	})
	return names, err
}

// clearedFields returns the fields of a hash that a change clears. stored is its part of the result of readFieldNames.
func clearedFields(b *sqlsink.Batch, c *sqlsink.Change, stored []string) []string {
	if !b.ClearsMembers() {
		return b.Cleared(c, b.Columns)
	}
	for i, value := range c.Values {
		if value.Kind != filter.None {
			stored = append(stored, b.Columns[i])
		}
	}
	return b.Cleared(c, stored)
}
