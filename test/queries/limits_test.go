package queries

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/internal/node/viewnode"
	"github.com/gesta-db/gesta/internal/view/query"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// endless defines a table n with the numbers from 1.
const endless = "with recursive n(i) as (select 1 union all select i + 1 from n) "

func (f *fixture) wantLimit(limit, sql string) {
	f.t.Helper()
	if e := f.fail(client.CodeTooLarge, client.Query{SQL: sql}); e.Details["limit"] != limit || !strings.Contains(e.Message, limit) {
		f.t.Errorf("%.200s: got %v, want the limit %s", sql, e, limit)
	}
}

// memoryHog keeps 200 values of 8 MB at once.
var memoryHog = "select " + strings.Repeat("cast(zeroblob(8000000 + random() % 2) as text), ", 200) + "1"

// The test runs in a process of its own, whose peak memory it can measure.
func TestLimitsKeepTheNodeWithinOneGiB(t *testing.T) {
	testkit.Slow(t, "exhausts the memory of queries")
	if os.Getenv("GESTA_TEST_CHILD") == "" {
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), "GESTA_TEST_CHILD=1")
		if output, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, output)
		}
		return
	}
	f := startLibrary(t, withLimits(func(l *query.Limits) { l.TempDisk, l.Time = 32<<20, time.Hour }))
	for sql, limit := range map[string]string{
		"select zeroblob(1e9)": "query_value", "select length(randomblob(1e9))": "query_value", "select zeroblob(1e7), zeroblob(1e7)": "query_value",
		"with recursive s(x) as (select 'x' union all select x || x from s) select max(length(x)) from s": "query_value",
		endless + "select group_concat(printf('%1000d', i)) from (select i from n limit 20000)":           "query_value",
		endless + "select printf('%1000d', i) from n order by 1":                                          "query_temp_disk",
		endless + "select count(distinct printf('%900d', i)) from n":                                      "query_temp_disk",
		"select instr(printf('%.*c', 1e7, 'a'), printf('%.*cb', 5e6, 'a'))":                               "query_text_work",
		"select printf('%.*c', 1e7, 'a') like printf('%%%.*cb', 4e4, 'a')":                                "query_text_work",
		"select '" + strings.Repeat("x", 200_000) + "'":                                                   "query_statement",
	} {
		f.wantLimit(limit, sql)
	}
	// While queries exhaust the budget, the view's writer and small queries continue.
	var hogs sync.WaitGroup
	for range 4 {
		hogs.Go(func() { f.wantLimit("query_memory", memoryHog) })
	}
	for i := range 20 {
		f.put("loan", "l-1", fmt.Sprintf(`{"barcode": %d}`, i))
		f.want(strconv.Itoa(i), "select barcode from loans where key = 'l-1'")
	}
	hogs.Wait()
	// The budgets are free again.
	f.want("20000,20000", endless+"select count(*), max(0 + s) from (select printf('%500d', i) as s from (select i from n limit 20000) group by s)")
	f.want("16000000", "select length(randomblob(16000000))")
	if status, err := os.ReadFile("/proc/self/status"); err == nil {
		if peak, _ := strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+) kB`).FindSubmatch(status)[1])); peak > 1<<20 {
			t.Errorf("the peak memory was %d MiB", peak>>10)
		}
	}
}

func TestTimeLimit(t *testing.T) {
	testkit.Slow(t, "runs endless queries in real time")
	t.Parallel()
	f := start(t, withLimits(func(l *query.Limits) { l.Time = 300 * time.Millisecond }))
	f.wantLimit("query_time", endless+"select count(*) from n")
	f.wantLimit("query_time", endless+"select i from n where i = 1")
}

// More endless queries than there are connections neither block other queries nor outlive their callers.
func TestEndlessQueriesDoNotStarveOthers(t *testing.T) {
	testkit.Slow(t, "runs many queries")
	f := startLibrary(t, withLimits(func(l *query.Limits) { l.Time = time.Hour }))
	ctx, cancel := context.WithCancel(t.Context())
	var callers sync.WaitGroup
	for range 2 * query.DefaultLimits().Connections {
		callers.Go(func() {
			if _, err := f.Query(ctx, client.Query{SQL: endless + "select count(*) from loans, n"}); ctx.Err() == nil {
				t.Errorf("an endless query ended with %v", err)
			}
		})
	}
	for i := range 20 {
		f.put("loan", "l-1", fmt.Sprintf(`{"barcode": %d}`, i))
		f.want(strconv.Itoa(i), "select barcode from loans where key = 'l-1'")
	}
	cancel()
	callers.Wait()
	f.want("200000", endless+"select count(*) from (select i from n limit 200000)") // a long query gets its turn
}

func TestStalledLiveQueriesDoNotBlockSlowQueries(t *testing.T) {
	testkit.Slow(t, "runs many slow queries")
	var engine *query.Engine
	start(t, node.WithViews(func(h *node.ViewHost) (node.ViewService, error) {
		service, err := viewnode.Start(h)
		if err == nil {
			engine = service.(*viewnode.Service).Queries
		}
		return service, err
	}))
	slow := &gestav1.QueryRequest{Sql: endless + "select count(*) from (select i from n limit 100000)", Follow: true}
	for range engine.Limits.Long + 1 {
		stalled := make(chan error, 2)
		go func() {
			stalled <- engine.Query(t.Context(), gateway.Caller{}, slow, func(*gestav1.QueryResponse) error {
				stalled <- nil
				<-t.Context().Done()
				return t.Context().Err()
			})
		}()
		must(0, <-stalled)(t)
	}
}

func TestStalledClientDoesNotBlockAnErasure(t *testing.T) {
	testkit.Slow(t, "waits for the time limit")
	testcluster.Run(t, func(t *testing.T) {
		// A query of events does not delay the erasure at all.
		for table, limit := range map[string]time.Duration{"loans": 2 * time.Second, "events": time.Hour} {
			f := startLibrary(t, withLimits(func(l *query.Limits) { l.Time = limit }))
			var err error
			stalled := false
			for _, err = range f.QueryBatches(t.Context(), client.Query{SQL: endless + "select key, zeroblob(100000) from n cross join " + table}) {
				if stalled || err != nil {
					continue
				}
				stalled = true
				must(f.Erase(t.Context(), "loan", []string{"l-2"}, client.EraseOptions{Now: true}))(t)
				testkit.Eventually(t, "the files of the views lack the erased title", func() bool {
					return !containsText(t, f.node.Internals().Config.Data+"/views", "Dune")
				})
				if table == "events" {
					break
				}
			}
			if code := client.CodeOf(err); !stalled || table == "loans" && code != client.CodeTooLarge && code != client.CodeUnavailable {
				t.Errorf("the query of %s ended with %v", table, err)
			}
		}
	})
}

func containsText(t *testing.T, dir, text string) bool {
	for _, entry := range must(os.ReadDir(dir))(t) {
		if b, _ := os.ReadFile(dir + "/" + entry.Name()); strings.Contains(string(b), text) {
			return true
		}
	}
	return false
}
