package compat

import (
	"database/sql"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// startSinks evaluates inputs of the form "TOPIC FIELDS", where the fields are those of a SQLite sink with states. The
// outcome has the column name of an entity whose state has lost all its fields. The topics are as in startExpressions.
func startSinks(t *testing.T, program string) evaluator {
	n := startInstance(t, program)
	must(t, n.apply(tabSchema))
	for topic := range tabStateTypes {
		n.store(topic, "a", "Set", sampleTabs[0])
		n.store(topic, "a", "Set", "{}")
	}
	n.attachTabs()
	return func(text string) outcome {
		const format = "{kind: subscription, name: %s, topic: %s, from: start, with_state: true, " +
			"to: {sqlite: {file: %[1]s.db, table: tabs, upsert: {id: key}, %[3]s}}}"
		topic, fields, _ := strings.Cut(text, " ")
		name := nameFor(text)
		if err := n.apply(fmt.Sprintf(format, name, topic, fields)); err != nil {
			return refused(err)
		}
		must(t, n.WaitForSubscription(t.Context(), name, ""))
		db, err := sql.Open("sqlite", "file:"+filepath.Join(n.dataDir, "sqlite", name+".db")+"?_pragma=busy_timeout(60000)")
		must(t, err)
		defer db.Close()
		var value string
		must(t, db.QueryRow("select quote(name) from tabs").Scan(&value))
		return outcome{Rows: [][]cell{{cellOf(value)}}, answered: true}
	}
}
