package redis

import (
	"context"
	"strings"

	redigo "github.com/gomodule/redigo/redis"
)

// scanCount is the approximate number of keys that one SCAN examines.
const scanCount = 1000

var globEscaper = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`, `]`, `\]`)

// scan calls f with batches of the keys that have a prefix. A batch can be empty, and a key can occur more than once.
func (c *client) scan(ctx context.Context, prefix string, f func(keys []string) error) error {
	for cursor := "0"; ; {
		var keys []string
		reply, err := redigo.Values(c.do(ctx, "SCAN", cursor, "MATCH", globEscaper.Replace(prefix)+"*", "COUNT", scanCount))
		if err == nil {
			_, err = redigo.Scan(reply, &cursor, &keys)
		}
		if err == nil {
			err = f(keys)
		}
		if err != nil || cursor == "0" {
			return err
		}
	}
}

// exist returns 1 for each key that exists with the given prefix prepended, and 0 for the others.
func (c *client) exist(ctx context.Context, prefix string, keys []string) (found []int, err error) {
	if len(keys) == 0 {
		return nil, nil
	}
	err = c.withConn(ctx, func(conn redigo.Conn) (err error) {
		for _, key := range keys {
			if err := conn.Send("EXISTS", prefix+key); err != nil {
				return err
			}
		}
		found, err = redigo.Ints(redigo.DoContext(conn, ctx, "")) // receives all replies
		return err
	})
	return found, err
}
