package importer

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/compat/committed"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

const feesIngestable = `ingestable = {type = "sql"}
[sql]
dialect = %q
connectionString = "${SHOP}"
topic = "fee"
tables = "fees"
primaryKey = "id"
mappings = [{jsonName = "id", column = "id"}]`

// withBacklog returns options with which an ingestable lags for a duration, and captures a change every five seconds.
func (f *fixture) withBacklog(dialect string, duration time.Duration) Options {
	f.fake.add(document.KindIngestable, "fees", fmt.Sprintf(feesIngestable, dialect))
	next, end := time.Now(), time.Now().Add(duration)
	o := f.Options
	o.From.Client = &http.Client{Transport: roundTripper(func(q *http.Request) (*http.Response, error) {
		if q.URL.Path != handoverPath("fees") && q.URL.Path != "/v1/ingestable/fees/status" {
			return f.From.Client.Transport.RoundTrip(q)
		}
		for ; next.Before(time.Now()) && next.Before(end); next = next.Add(5 * time.Second) {
			f.fake.commit(change{"upsert", "fee", "row", "1", 1, 1})
		}
		done, w := !next.Before(end), httptest.NewRecorder()
		status := map[string]any{"phase": "streaming", "caughtUp": done, "passed": done && dialect == "postgres"}
		err := json.NewEncoder(w).Encode(status)
		return w.Result(), err
	})}
	o.To.Client = o.From.Client
	return o
}

func TestBacklogDoesNotFailVerification(t *testing.T) {
	for _, c := range []struct {
		dialect string
		backlog time.Duration
		drains  bool
	}{{"postgres", 30 * time.Second, true}, {"mysql", 30 * time.Second, true}, {"postgres", time.Hour, false}} {
		withFixture(t, func(t *testing.T, f *fixture) {
			f.fake.add(document.KindSyncable, "fees", hook)
			report, err := f.run(t.Context(), f.withBacklog(c.dialect, c.backlog))
			warns := strings.Contains(fmt.Sprint(report.Notes), "twice")
			if report.Stage != StageDetached || warns == c.drains || c.drains && report.Commits != 6 {
				t.Fatalf("%+v: got %v and the report %+v", c, err, report)
			}
			if named := strings.Contains(fmt.Sprint(report.Notes), "ingestable/fees will be compared"); named == c.drains {
				t.Errorf("%+v: a comparison is announced: %v, want %v", c, named, !c.drains)
			}
			m := migration{Options: f.Options}
			must(t, m.loadState())
			if got := m.state.Captures["fees"].CaptureProgress; got.CaughtUp != c.drains {
				t.Errorf("%+v: the recorded progress is %+v", c, got)
			}
		})
	}
}

func TestComparisonsAreAnnounced(t *testing.T) {
	type progress = committed.CaptureProgress
	fees := config{Kind: document.KindIngestable, ID: "fees"}
	for name, c := range map[string]struct {
		capture
		excluded []string
		want     string
	}{
		"caught up":     {capture: capture{Fixed: true, CaptureProgress: progress{Streaming: true, CaughtUp: true}}},
		"excluded":      {excluded: []string{"ingestable/fees"}},
		"no position":   {want: "will be compared"},
		"in a snapshot": {capture: capture{Fixed: true, CaptureProgress: progress{CaughtUp: true}}, want: "will be compared"},
		"lagging":       {capture: capture{Fixed: true, CaptureProgress: progress{Streaming: true}}, want: "will be compared"},
		"busy":          {capture: capture{Fixed: true, CaptureProgress: progress{Streaming: true, KeptUp: true}}, want: "may be compared"},
	} {
		m := migration{Options: Options{ExcludedDocuments: c.excluded}}
		m.state = state{Catalog: catalog{fees}, Captures: map[string]*capture{"fees": &c.capture}}
		got := strings.Join(m.comparisonWarnings(), "\n")
		if !strings.Contains(got, c.want) || strings.Contains(got, "writers") != (c.want != "") {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
