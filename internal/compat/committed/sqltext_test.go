package committed

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

// Reconciling a syncable that an older release has stored must not change the values that it writes.
func TestConversionsAreRecordedInTheVersion(t *testing.T) {
	for _, key := range []string{"", "primaryKey = 'raw'\n", "keyColumn = 'raw'\n"} {
		for _, converts := range []bool{false, true} {
			v := &version{Converts: converts, Text: "syncable = {type = 'sql'}\n[sql]\ntopic = 'a'\ndb = 'b'\ntable = 'c'\n" + key +
				"mappings = [{jsonPath = '$.raw', column = 'raw', type = 'BYTEA'}, {jsonPath = '$', column = 'doc', type = 'JSONB'}]"}
			if err := v.parse(document.KindSyncable); err != nil {
				t.Fatal(err)
			}
			mapping := tableMapping(nil, document.Postgres, v)
			text, _ := json.Marshal(mapping)
			if strings.Contains(string(text), `"committed`) != converts || strings.Contains(string(text), "base64Decode") == converts {
				t.Errorf("with %q and Converts = %t, the mapping is %s", key, converts, text)
			}
		}
	}
}

func TestMessagesOmitGeneratedStatements(t *testing.T) {
	if got := withoutStatement("code 22001: to.postgres.statements.upsert: value too long"); got != "code 22001: value too long" {
		t.Error(got)
	}
}
