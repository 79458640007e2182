package cli

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testcluster"
)

func TestImportRowsParsedDifferently(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		importCSV(t, addr, "id,zip\na,12345\n", "", 0)
		const grown, renamed = "id,zip\na,12345\nb,01234\n", "id,code\na,12345\nb,01234\n"
		importCSV(t, addr, grown, "", 5, "line 2 of", "0 events imported", "--on-duplicate skip", "--on-duplicate import")
		importCSV(t, addr, grown, "--on-duplicate skip", 0, "1 event imported, 1 already present", "skipped 1 row")
		importCSV(t, addr, grown, "--on-duplicate import", 0, "1 event imported, 1 already present")
		importCSV(t, addr, renamed, "", 5)
		importCSV(t, addr, renamed, "--on-duplicate import", 0, "2 events imported")
		for _, action := range []string{"stop", "skip", "import"} {
			importCSV(t, addr, "\n"+renamed, "--on-duplicate "+action, 0, "0 events imported, 2 already present")
		}
		var got []string
		_, events := exportTopic(t, addr, "t")
		for _, e := range events {
			got = append(got, string(e.Data))
		}
		const want = `{"id":"a","zip":12345} {"id":"b","zip":"01234"} {"id":"a","zip":"12345"} {"id":"a","code":"12345"} {"id":"b","code":"01234"}`
		if strings.Join(got, " ") != want {
			t.Errorf("got %s", got)
		}

		const dated = "id,on\nc,01/02/2024\n"
		importCSV(t, addr, dated, "--date-order mdy --id-from data.id", 0)
		importCSV(t, addr, dated, "--date-order dmy --id-from data.id", 2, "--on-error skip")
		importCSV(t, addr, dated, "--date-order dmy --id-from data.id --on-error skip", 0, "1 invalid line skipped")
	})
}

func TestImportComparesRowsAsProtobuf(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		addr := testServer(t)
		mustRun(t, false, strings.NewReader(`{kind: schema, name: s, topic: t, type: T, mode: enforce, versions: {0: {message: M,
  proto: 'syntax = "proto3"; message M { string id = 1; string day = 2; }'}}}`), "apply", "-", "--addr", addr)
		const table = "id,day\na,01/02/2024\n"
		importCSV(t, addr, table, "--date-order mdy", 0)
		importCSV(t, addr, table, "--date-order mdy", 0, "0 events imported, 1 already present")
		importCSV(t, addr, table, "--date-order dmy", 5, "--on-duplicate skip")
		importCSV(t, addr, table, "--date-order dmy --on-duplicate import", 0, "1 event imported")
	})
}
