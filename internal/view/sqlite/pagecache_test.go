package sqlite

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/view/pages"
	"github.com/gesta-db/gesta/test/testkit"
)

const modelRows = 150

// secretPattern matches the start of a row's text, which no other row ever has.
var secretPattern = regexp.MustCompile(`secret\d{6};`)

// cacheModel changes a database, and remembers the rows of each commit.
type cacheModel struct {
	t          *testing.T
	random     *rand.Rand
	cachePages int
	writer     *Conn
	rows       map[int64]string
	secrets    int
	evictions  int64

	commits   sync.Map // the rows, by the number of the commit
	committed atomic.Int64
	// paused is read-locked during a query. It guards path.
	paused sync.RWMutex
	path   string
}

// commit runs change in a transaction, which also stores its own number.
func (m *cacheModel) commit(change func()) {
	number := m.committed.Load() + 1
	m.exec("begin")
	change()
	m.exec("update last_commit set number = ?", number)
	m.commits.Store(number, maps.Clone(m.rows))
	m.exec("commit")
	m.committed.Store(number)
}

func (m *cacheModel) exec(sql string, args ...any) { noError(m.t, m.writer.Exec(sql, args...)) }

func (m *cacheModel) changeRows(count int) {
	for range count {
		id := m.random.Int64N(modelRows)
		if m.random.IntN(5) == 0 {
			delete(m.rows, id)
			m.exec("delete from t where id = ?", id)
			continue
		}
		length := []int{10, 300, 600, 6000}[m.random.IntN(4)] // the longest needs overflow pages
		m.secrets++
		m.rows[id] = fmt.Sprintf("secret%06d;%s", m.secrets, strings.Repeat(string(rune('a'+m.secrets%26)), length))
		m.exec("replace into t values (?, ?)", id, m.rows[id])
	}
}

// rollBack leaves frames in the log that the next commit overwrites.
func (m *cacheModel) rollBack() {
	before := maps.Clone(m.rows)
	m.exec("begin")
	m.changeRows(10)
	m.exec("rollback")
	m.rows = before
}

// rebuild replaces the table with a copy on other pages.
func (m *cacheModel) rebuild() {
	m.exec("create table built (id integer primary key, text)")
	for _, id := range slices.Sorted(maps.Keys(m.rows)) {
		m.exec("insert into built values (?, ?)", id, m.rows[id])
	}
	m.exec("drop table if exists t; alter table built rename to t; create index by_text on t (text)")
}

// wipe truncates the log and releases space. It then checks that the cache's memory has no deleted row.
func (m *cacheModel) wipe() {
	m.writer.SetBusyTimeout(time.Millisecond)
	err := m.writer.TruncateLog()
	for errors.Is(err, ErrBusy) {
		err = m.writer.TruncateLog()
	}
	noError(m.t, err)
	m.writer.SetBusyTimeout(testkit.Timeout)

	m.paused.Lock()
	defer m.paused.Unlock()
	retained := map[string]bool{}
	for _, text := range m.rows {
		retained[secretPattern.FindString(text)] = true
	}
	memory := slice[byte](m.writer.database.cache.address, int32(m.cachePages*pages.PageBytes))
	for _, secret := range secretPattern.FindAll(memory, -1) {
		if !retained[string(secret)] {
			m.t.Fatalf("after a wipe, the cache has the deleted row %s", secret)
		}
	}
}

func (m *cacheModel) releaseSpace() {
	file, err := vfs.OS().Open(m.path)
	noError(m.t, err)
	m.t.Cleanup(func() { _ = file.Close() }) // closing it earlier would release SQLite's locks
	noError(m.t, m.writer.Pages().Release(m.t.Context(), file, func(offset, length int64) error {
		_, err := file.WriteAt(make([]byte, length), offset)
		return err
	}))
}

// replaceFile continues in a new file, while the readers still have connections to the old one.
func (m *cacheModel) replaceFile() {
	m.paused.Lock()
	defer m.paused.Unlock()
	if m.writer != nil {
		m.evictions += m.writer.Pages().Evictions()
		noError(m.t, m.writer.Close())
	}
	m.path = filepath.Join(m.t.TempDir(), "v.db")
	m.writer = openPaged(m.t, m.path)
	m.writer.SetBusyTimeout(testkit.Timeout)
	m.writer.ShareCache(m.cachePages)
	m.exec("create table last_commit (number); insert into last_commit values (0)")
	m.commit(m.rebuild)
}

func (m *cacheModel) step() {
	switch n := m.random.IntN(40); {
	case n < 22:
		m.commit(func() { m.changeRows(1 + m.random.IntN(12)) })
	case n < 24:
		m.rollBack()
	case n < 32:
		m.exec("pragma wal_checkpoint(passive)") // if it is complete, the next commit may restart the log
	case n < 36:
		m.wipe()
		m.releaseSpace()
	case n < 37:
		m.writer.Pages().ClearCache()
	case n < 39:
		m.commit(m.rebuild)
	default:
		m.replaceFile()
	}
}

func openQueries(path string) (*Conn, error) {
	return OpenSandbox(path, Limits{ValueBytes: 1 << 20, Memory: math.MaxInt64, MemoryReserve: math.MaxInt64})
}

// modelReader queries the current file of a model.
type modelReader struct {
	m    *cacheModel
	conn *Conn
	path string
}

func (r *modelReader) close() {
	if r.conn != nil {
		_ = r.conn.Close()
	}
}

// check compares one snapshot with the model, through the table and through its index.
func (r *modelReader) check() (err error) {
	r.m.paused.RLock()
	defer r.m.paused.RUnlock()
	if r.path != r.m.path {
		r.close()
		r.path = r.m.path
		if r.conn, err = openQueries(r.path); err != nil {
			return err
		}
	}
	oldest := r.m.committed.Load()
	var number int64
	err = r.conn.Query("begin; select number from last_commit", func(row *Stmt) error {
		number = row.Column(0).Int()
		return nil
	})
	defer func() { err = errors.Join(err, r.conn.Exec("rollback")) }()
	if err != nil || number < oldest {
		return fmt.Errorf("got commit %d and the error %v, want at least commit %d", number, err, oldest)
	}
	want, _ := r.m.commits.Load(number)
	for _, sql := range []string{
		"select id, text from t not indexed",
		"select a.id, b.text from t a indexed by by_text cross join t b on b.id = a.id order by a.text",
	} {
		got := map[int64]string{}
		err := r.conn.Query(sql, func(row *Stmt) error {
			got[row.Column(0).Int()] = row.Column(1).Text()
			return nil
		})
		if err != nil || !maps.Equal(got, want.(map[int64]string)) {
			return fmt.Errorf("%s: got the error %v, or other rows than those of commit %d", sql, err, number)
		}
	}
	return nil
}

func TestCachedQueriesMatchAModel(t *testing.T) {
	for _, cachePages := range []int{3, 128} {
		t.Run(fmt.Sprint(cachePages, " pages"), func(t *testing.T) {
			random := rand.New(rand.NewPCG(testkit.Seed(), uint64(cachePages)))
			m := &cacheModel{t: t, random: random, cachePages: cachePages, rows: map[int64]string{}}
			m.replaceFile()
			m.commit(func() { m.changeRows(2 * modelRows) })

			// Each step starts queries that overlap the following ones. Readers that never paused would keep the log
			// from restarting.
			start := make(chan struct{})
			var readers sync.WaitGroup
			defer readers.Wait()
			defer close(start)
			for range 3 {
				readers.Go(func() {
					r := &modelReader{m: m}
					defer r.close()
					for range start {
						if err := r.check(); err != nil {
							t.Error(err)
						}
					}
				})
			}
			r := &modelReader{m: m}
			defer r.close()
			for step := 0; step < 150 && !t.Failed(); step++ {
				for range random.IntN(4) {
					start <- struct{}{}
				}
				m.step()
				noError(t, r.check())
			}
			if m.evictions+m.writer.Pages().Evictions() == 0 {
				t.Error("the cache has evicted nothing")
			}
		})
	}
}

// newCachedDatabase returns the writer of a file with a cache. The rows are partly in the log.
func newCachedDatabase(t testing.TB, rows, cachePages int) (writer *Conn, path string) {
	path = filepath.Join(t.TempDir(), "v.db")
	writer = openPaged(t, path)
	writer.ShareCache(cachePages)
	fillRows(t, writer, rows)
	noError(t, errors.Join(writer.TruncateLog(), writer.Exec("update t set text = 'logged' where id = 1")))
	return writer, path
}

func queryRows(t *testing.T, path string) (string, error) {
	c, err := openQueries(path)
	noError(t, err)
	defer c.Close()
	return readRows(c)
}

func TestQueriesShareTheirPages(t *testing.T) {
	writer, path := newCachedDatabase(t, 200, 1024)
	_, err := queryRows(t, path)
	noError(t, err)
	before, _ := writer.Pages().Counts()
	_, err = queryRows(t, path)
	noError(t, err)
	if after, _ := writer.Pages().Counts(); after-before > 2 { // SQLite reads the first page twice
		t.Errorf("another connection has read %d pages, want only the first", after-before)
	}
}

func TestCorruptionIsFoundAtTheNextReadFromDisk(t *testing.T) {
	for suffix, text := range map[string]string{"": "public", "-wal": "logged"} {
		writer, path := newCachedDatabase(t, 200, 1024)
		want, err := queryRows(t, path)
		noError(t, err)
		data, err := os.ReadFile(path + suffix)
		noError(t, err)
		noError(t, os.WriteFile(path+suffix, []byte(strings.ReplaceAll(string(data), text, "broken")), 0o600))
		if got, err := queryRows(t, path); err != nil || got != want {
			t.Errorf("v.db%s: got other rows or %v, want the cached rows", suffix, err)
		}
		writer.Pages().ClearCache()
		for range 2 { // the first attempt must not cache the page
			if _, err := queryRows(t, path); !errors.Is(err, ErrCorrupt) {
				t.Errorf("v.db%s: got %v, want corruption", suffix, err)
			}
		}
	}
}

// BenchmarkPageCache compares queries without a cache, with one of a tenth of the file, and with one that holds it all.
func BenchmarkPageCache(b *testing.B) {
	const rows, filePages = 20_000, 2600
	for _, cachePages := range []int{0, filePages / 10, 2 * filePages} {
		writer, path := newCachedDatabase(b, rows, cachePages)
		open := openQueries
		if cachePages == 0 {
			open = OpenReadOnly
		}
		for _, query := range [][2]string{
			{"lookup", "select text from t where id = ?"},
			{"same key", "select text from t where id = 0 * ?"},
			{"scan", "select sum(length(text)) + ? from t not indexed"},
			{"join", "select count(b.text) + ? from t a indexed by by_text cross join t b on b.id = a.id"},
		} {
			b.Run(fmt.Sprintf("%s/pages=%d", query[0], cachePages), func(b *testing.B) {
				c, err := open(path)
				noError(b, err)
				defer c.Close()
				s, err := c.Prepare(query[1])
				noError(b, err)
				for b.Loop() {
					noError(b, s.Exec(rand.Int64N(rows)))
				}
			})
		}
		noError(b, writer.Close())
	}
}
