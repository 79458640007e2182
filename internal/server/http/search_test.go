package http

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"
)

// TestBoundedSearch follows the pages of searches with many combinations of bounds, and compares them with a model. In
// the fixture, the event at offset N is recorded at N nanoseconds.
func TestBoundedSearch(t *testing.T) {
	const events = 12
	f := open(t)
	for n := 1; n <= events; n++ {
		f.must(t, "/v1/streams/a/k/events", fmt.Sprintf(`{"events":[{"type":"T","data":{"n":%d}}]}`, n))
	}
	for _, direction := range []string{"forwards", "backwards"} {
		for _, until := range []int64{0, 1, 5, events, events + 1} {
			for _, bounds := range []string{"", "&max_scan=1", "&max_scan=5", "&max_scan=5&limit=1", "&limit=2", "&max_scan_ms=1"} {
				for _, step := range []int64{1, 4, 100} {
					query := "direction=" + direction + "&until=time:" + time.Unix(0, until).UTC().Format(time.RFC3339Nano) + bounds
					if step > 1 {
						query += "&where=" + url.QueryEscape(fmt.Sprintf("int(data.n) %% %d == 0", step))
					}
					var want []uint64
					var inRange uint64
					for n := int64(1); n <= events; n++ {
						if direction == "forwards" && n > until || direction == "backwards" && n < until {
							continue
						}
						if inRange++; n%step == 0 {
							want = append(want, uint64(n))
						}
					}
					if direction == "backwards" {
						slices.Reverse(want)
					}
					if got, examined := searchAll(t, f, "/v1/topics/a/events?"+query); !slices.Equal(got, want) || examined != inRange {
						t.Errorf("%s: found %v among %d events, want %v among %d", query, got, examined, want, inRange)
					}
				}
			}
		}
	}
}

// searchAll reads all pages of a search, and returns the offsets found and the number of events examined.
func searchAll(t *testing.T, f *fixture, next string) (offsets []uint64, examined uint64) {
	t.Helper()
	for next != "" {
		page, _ := f.page(t, next)
		if strings.Contains(next, "max_scan=5") && page.Scan.Examined > 5 || page.Next != "" && page.Empty != "" {
			t.Fatalf("%s: %+v", next, page)
		}
		for _, e := range page.Events {
			offsets = append(offsets, e.Offset)
		}
		examined, next = examined+page.Scan.Examined, page.Next
	}
	return offsets, examined
}

func TestSearchReportsProgress(t *testing.T) {
	f := open(t)
	f.must(t, "/v1/streams/a/k/events", `{"events":[{"type":"A"},{"type":"B"},{"type":"C"}]}`)
	const path, second = "/v1/streams/a/k/events?", "time:1970-01-01T00:00:00.000000002Z"
	if page, _ := f.page(t, path+"direction=backwards&max_scan=2&where=false"); page.Scan.Time.UnixNano() != 2 || page.Next == "" {
		t.Errorf("partial page: %+v", page)
	}
	for query, want := range map[string]string{"until=" + second + "&where=false": noMatch, "until=" + second + "&type=C": noMatch,
		"until=time:1970-01-01&where=false": noEvents, "until=time:1970-01-01": noEvents} {
		if page, _ := f.page(t, path+query); page.Empty != want {
			t.Errorf("%s: empty is %q, want %q", query, page.Empty, want)
		}
	}
	if _, a := f.page(t, path+"until="+second); a.Header.Get("ETag") != "" {
		t.Error("a page that ends before the stream's newest event has an ETag")
	}
	for query, field := range map[string]string{"until=start": "until", "until=": "until", "max_scan=0": "max_scan", "max_scan=-1": "max_scan",
		"max_scan_ms=5001": "max_scan_ms", "max_scan=1&order=shard": "order", "max_scan=1&where=true&commit_ends=true": "commit_ends",
		"data=hex": "data", "max_data_bytes=1&envelope=cloudevents": "max_data_bytes"} {
		wantProblem(t, f.do("GET", "/v1/topics/a/events?"+query, ""), 400, "invalid", field)
	}
	wantProblem(t, f.do("GET", path+"until=-1h", "", "Accept", typeNDJSON), 400, "invalid", "until")
}

func TestDataPreviews(t *testing.T) {
	f := open(t)
	payloads := [][]byte{[]byte(` {"a":"xé"} `), {0xff, 0, 1, 2, 3, 4, 5, 6, 7, 8}, []byte("12345678")}
	for _, data := range payloads {
		f.must(t, "/v1/streams/a/k/events", `{"events":[{"type":"T","data_base64":"`+base64.StdEncoding.EncodeToString(data)+`"}]}`)
	}
	page, _ := f.page(t, "/v1/streams/a/k/events?max_data_bytes=9")
	if e := page.Events[0]; e.Preview == nil || *e.Preview != ` {"a":"x` || e.DataSize != len(payloads[0]) || e.Data != nil {
		t.Errorf("text is not cut before the incomplete character: %+v", e)
	}
	if e := page.Events[1]; !bytes.Equal(e.PreviewBase64, payloads[1][:9]) || e.DataSize != 10 || e.DataBase64 != nil {
		t.Errorf("binary data: %+v", e)
	}
	if e := page.Events[2]; e.Data == nil || e.DataSize != 0 {
		t.Errorf("short data: %+v", e)
	}
	page, _ = f.page(t, "/v1/streams/a/k/events?data=base64")
	for i, e := range page.Events {
		if !bytes.Equal(e.DataBase64, payloads[i]) {
			t.Errorf("event %d has data %q, want %q", i, e.DataBase64, payloads[i])
		}
	}
	if a := f.do("GET", "/v1/topics/a/events?max_data_bytes=0", "", "Accept", typeNDJSON); strings.Count(a.body, `"data_size"`) != len(payloads) {
		t.Errorf("NDJSON: %s", a.body)
	}
}

func TestKeyInQuery(t *testing.T) {
	f := open(t)
	for _, key := range []string{".", "..", "", "-", "a/b#c%d&e=f +", "<b>é"} {
		path := "/v1/streams/a/-/events?key=" + url.QueryEscape(key)
		f.must(t, path, `{"events":[{"type":"A"},{"type":"B"}]}`)
		first, _ := f.page(t, path+"&limit=1")
		second, _ := f.page(t, first.Next)
		if len(second.Events) != 1 || second.Events[0].Key != key || second.Events[0].Revision != 2 {
			t.Errorf("key %q: %s returned %+v", key, first.Next, second.Events)
		}
		if a := f.do("HEAD", path, ""); a.Header.Get("ETag") != `"2"` {
			t.Errorf("key %q: HEAD returned %d %v", key, a.StatusCode, a.Header)
		}
	}
	if page, _ := f.page(t, "/v1/streams/a/-/events"); len(page.Events) != 2 || page.Events[0].Key != "-" {
		t.Errorf("without the parameter: %+v", page.Events)
	}
	if got := decodeBody[stateResponse](t, f.do("GET", "/v1/entities/account/-/state?key=..", "")); got.Key != ".." {
		t.Errorf("entity key %q", got.Key)
	}
	for _, path := range []string{"a/k/events?key=x", "a/-/events?key=x&key=y", "a/-/events?key=%FF"} {
		wantProblem(t, f.do("GET", "/v1/streams/"+path, ""), 400, "invalid", "key")
	}
}

func TestTopicTypesAndActivity(t *testing.T) {
	f := open(t)
	f.must(t, "/v1/streams/a/k/events", `{"events":[{"type":"Old"},{"type":"B"},{"type":"A"},{"type":"B"}]}`)
	compact := func(path string) string { return strings.Join(strings.Fields(f.do("GET", path, "").body), "") }
	const at = `"last_recorded_time":"1970-01-01T00:00:00.00000000`
	if got, want := compact("/v1/topics/a/types?sample=3"), `{"types":[{"type":"A","events":1,`+at+`3Z"},{"type":"B","events":2,`+at+`4Z"}],"sampled":3,"complete":false}`; got != want {
		t.Errorf("got %s\nwant %s", got, want)
	}
	if got := compact("/v1/topics/a/types?sample=4"); !strings.HasSuffix(got, `"sampled":4,"complete":true}`) {
		t.Errorf("a complete sample: %s", got)
	}
	wantProblem(t, f.do("GET", "/v1/topics/a/types?sample=10001", ""), 413, "too_large", "sample")
	wantProblem(t, f.do("GET", "/v1/topics/none/types", ""), 404, "not_found", "")
	if got := compact("/v1/topics?activity=true"); !strings.Contains(got, `"activity":{"events_per_second":0,"counts":[0,`) {
		t.Errorf("activity: %s", got)
	}
}
