package cli

import (
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
)

func datedLine(id string, year int) string {
	const format = `{"specversion":"1.0","source":"s","type":"T","subject":"k","id":%q,"time":"%d-01-01T00:00:00Z"}`
	return fmt.Sprintf(format, id, year) + "\n"
}

func TestImportRecordsItsSpan(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		n := newTestNode(t)
		n.Start()
		args := []string{"import", "-", "--topic", "t", "--addr", n.Addr()}
		in, out := io.Pipe()
		go func() {
			defer out.Close()
			for _, year := range []int{1995, 1990, 1998} {
				for i := range 100 {
					_, _ = io.WriteString(out, datedLine(fmt.Sprint(year, i), year))
				}
				_ = retry.Sleep(t.Context(), 20*time.Second)
				for _, span := range n.ImportSpans("t") {
					if span.IsOpen() || span.Until > time.Now().UnixNano() {
						t.Errorf("the span %+v of a stalled import has not ended", span)
					}
				}
			}
		}()
		mustRun(t, false, in, args...)
		n.ExpectImportRecorded("t")
		mustRun(t, false, strings.NewReader(datedLine("1990 0", 1990)), args...)
		spans := n.ImportSpans("t")
		if len(spans) != 1 || time.Unix(0, spans[0].From).UTC().Format(time.DateOnly) != "1990-01-01" {
			t.Fatalf("got %+v, want one span from 1990, and none for the repeated import", spans)
		}

		runCommand(t, false, strings.NewReader(datedLine(strings.Repeat("x", 5000), 1980)), args...)
		for _, span := range n.ImportSpans("t")[1:] {
			if span.From != span.Until {
				t.Errorf("an import that wrote nothing left the span %+v", span)
			}
		}
	})
}

// A node can lead a shard before it has registered the peer method that records a span.
func TestRecordImportWaitsForStartingLeader(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		var requests atomic.Int32
		failFirst := node.WithPeerFault(func(method string) error {
			if method == "topics/record-import" && requests.Add(1) == 1 {
				return errs.New(errs.Unsupported, "unknown method")
			}
			return nil
		})
		c := testcluster.New(t, "n1", "n2", "n3")
		for _, n := range c.Nodes() {
			n.Options = append(n.Options, failFirst)
		}
		c.Start()
		for i, n := range c.Running() {
			q := &gestav1.RecordImportRequest{Topics: []string{"t"}, Id: fmt.Sprint(i)}
			if _, err := n.PinnedClient().RecordImport(t.Context(), q); err != nil {
				t.Fatal(err)
			}
		}
		if spans := c.Node(c.Leader(1)).ImportSpans("t"); len(spans) != 3 || requests.Load() < 2 {
			t.Errorf("got %+v after %d peer requests, want a span for each import and a retry", spans, requests.Load())
		}
	})
}

func TestRecordImportOnEveryNode(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		c.Start()
		for i, n := range c.Running() {
			q := &gestav1.RecordImportRequest{Topics: []string{"t"}, Id: fmt.Sprint(i)}
			if _, err := n.PinnedClient().RecordImport(t.Context(), q); err != nil {
				t.Fatal(err)
			}
		}
		if spans := c.Node(c.Leader(1)).ImportSpans("t"); len(spans) != 3 {
			t.Errorf("got %+v, want a span for each import", spans)
		}
		for q, want := range map[*gestav1.RecordImportRequest]client.Code{
			{Id: "a"}:                                        client.CodeInvalid,
			{Topics: []string{"t"}}:                          client.CodeInvalid,
			{Id: "a", Topics: []string{"@tables"}}:           client.CodeInvalid,
			{Id: "a", Topics: []string{"u"}, NoCreate: true}: client.CodeNotFound,
		} {
			if _, err := c.Client().RecordImport(t.Context(), q); client.CodeOf(err) != want {
				t.Errorf("%v: got %v, want %s", q, err, want)
			}
		}
	})
}
