// Package demo provides the sample data set for gesta demo, the expected result of replaying it, a sample entity
// kind, and a small application that uses it.
//
// The data set is the first-parent Git history of a public repository, as CloudEvents without author names or file
// contents. It has 10,246 events in commit order, and one stream for each of 763 files, with the file's path as the
// subject. The event types are FileCreated, FileChanged and FileDeleted. Their data is {commit, added, removed}, where
// added and removed are line counts. As is common in real histories, four events have an earlier time than their
// predecessors. The expected results were computed with Git and checked against the files themselves.
//
// The caller reads the streams, folds them with [File.Fold], and checks the
// result with [Compare].
package demo

import (
	"bytes"
	"compress/gzip"
	_ "embed"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
)

// The size of the data set.
const (
	Events  = 10246
	Streams = 763
)

//go:embed history.ndjson.gz
var history []byte

//go:embed expected.json.gz
var expected []byte

// History returns the events as gzipped NDJSON, one CloudEvent per line, and the compressed size in bytes.
func History() (io.Reader, int64) { return bytes.NewReader(history), int64(len(history)) }

// File is the state of one file after some of its events.
type File struct {
	Lines   int64 `json:"lines"`   // lines added minus lines removed
	Changes int64 `json:"changes"` // number of events
	Exists  bool  `json:"exists"`  // the latest event is not FileDeleted
}

// Fold returns the file's state after applying one event.
func (f File) Fold(eventType string, data []byte) (File, error) {
	var change struct{ Added, Removed int64 }
	if err := json.Unmarshal(data, &change); err != nil {
		return f, fmt.Errorf("decode %s event: %w", eventType, err)
	}
	return File{
		Lines:   f.Lines + change.Added - change.Removed,
		Changes: f.Changes + 1,
		Exists:  eventType != "FileDeleted",
	}, nil
}

// Expected returns the expected final state of each file, keyed by path.
func Expected() (map[string]File, error) {
	unzipped, err := gzip.NewReader(bytes.NewReader(expected))
	if err != nil {
		return nil, fmt.Errorf("load expected results: %w", err)
	}
	table := make(map[string]File, Streams)
	if err := json.NewDecoder(unzipped).Decode(&table); err != nil {
		return nil, fmt.Errorf("load expected results: %w", err)
	}
	return table, nil
}

// Difference describes a file whose state differs from the expected one.
type Difference struct {
	Path           string
	Got, Want      File
	Missing, Extra bool
}

// String describes the difference in one sentence.
func (d Difference) String() string {
	switch {
	case d.Missing:
		return fmt.Sprintf("%s has no events", d.Path)
	case d.Extra:
		return fmt.Sprintf("%s is not in the expected results", d.Path)
	}
	return fmt.Sprintf("%s has state %+v, expected %+v", d.Path, d.Got, d.Want)
}

// Compare returns the differences between two sets of file states, sorted by path.
func Compare(got, want map[string]File) []Difference {
	var found []Difference
	for path, w := range want {
		if g, ok := got[path]; !ok {
			found = append(found, Difference{Path: path, Want: w, Missing: true})
		} else if g != w {
			found = append(found, Difference{Path: path, Got: g, Want: w})
		}
	}
	for path, g := range got {
		if _, ok := want[path]; !ok {
			found = append(found, Difference{Path: path, Got: g, Extra: true})
		}
	}
	slices.SortFunc(found, func(a, b Difference) int { return strings.Compare(a.Path, b.Path) })
	return found
}

// Busiest returns the paths of the n files with the most changes, in descending order.
func Busiest(files map[string]File, n int) []string {
	paths := make([]string, 0, len(files))
	for path := range files {
		paths = append(paths, path)
	}
	slices.SortFunc(paths, func(a, b string) int {
		if d := files[b].Changes - files[a].Changes; d != 0 {
			return int(d)
		}
		return strings.Compare(a, b)
	})
	return paths[:min(n, len(paths))]
}
