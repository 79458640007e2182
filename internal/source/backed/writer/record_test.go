package writer

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// TestRecordMustReadBack checks that an append is rejected if it would not be recognized when it is read back.
func TestRecordMustReadBack(t *testing.T) {
	w := &writer{backend: &Backend{spec: &resource.KafkaTopic{Topic: "t"}}, partitions: 2, partitioner: kafka.Partitioner("java").ForTopic("t")}
	for _, c := range []struct{ key, source, problem string }{
		{"ann", "/shop", ""}, {"", "", ""}, {`CORP\\ann`, "", ""}, {`\xff`, "", ""}, {`\N1`, "", ""},
		{`CORP\ann`, "", `use the key CORP\\ann`},
		{`\x41`, "", "unescaped backslash"},
		{`\N01`, "", "unescaped backslash"},
		{`\N2`, "", "no such partition"},
		{"ann", "urn:gesta:unstated:t/ann", "is reserved"},
	} {
		encoded := eventwire.AppendEvent(nil, &eventwire.Event{ID: "1", Type: "Joined", Source: c.source})
		err := w.record(&kgo.Record{}, &event.Append{Key: []byte(c.key), Events: []event.Prepared{{Bytes: encoded}}})
		if (err == nil) != (c.problem == "") || err != nil && !strings.Contains(err.Error(), c.problem) {
			t.Errorf("key %s, source %s: got %v, want %q", c.key, c.source, err, c.problem)
		}
	}
}

func TestUnknownRetentionIsRejected(t *testing.T) {
	err := CheckRetention("t", &kafka.Topic{SettingsErr: kafka.ErrSettingsUnsupported})
	if err == nil || !strings.Contains(err.Error(), "do not support DescribeConfigs") {
		t.Error(err)
	}
}
