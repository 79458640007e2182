package redis

import (
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

func TestStateCopyEqualsNewKey(t *testing.T) {
	s := start(t, nil)
	for _, format := range []string{"hash", "json"} {
		for _, columns := range sqlsinktest.StateColumns {
			s.do("FLUSHALL")
			sink := open(t, s.url, `"prefix": "c:", "delete": "state == null", "format": "`+format+`", "columns": `+columns)
			sqlsinktest.CheckStateCopy(t, sink, format, func(key string) string { return fmt.Sprint(s.dump()["c:"+key]) })
		}
	}
}

func TestStateCopyWithoutPermissionToReadHashes(t *testing.T) {
	s := start(t, nil)
	s.do("ACL SETUSER limited on >secret ~* +@all -hgetall")
	copier := &sqlsinktest.StateCopier{TxSink: open(t, "redis://limited:secret@"+s.Addr, `"prefix": "c:", "columns": "state"`)}
	w := sqlsinktest.NewWorker(t, copier, sqlsinktest.Lane("c"))
	w.Write(event{"", "a", `{"card": 1}`})
	w.Write(event{"", "a", `{"iban": 2}`})
	s.expect(contents{"c:a": {"card": "1", "iban": "2"}})
	copier.ExpectKept(t, "every field")
}
