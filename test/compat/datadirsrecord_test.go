package compat

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
	"github.com/gesta-db/gesta/test/testcluster"
)

// smallSegments are flags for segments that are quick to create and that a few large events fill.
var smallSegments = []string{"--limits-segment-bytes", "4MiB", "--limits-commit-bytes", "960000", "--limits-commit-events", "8", "--limits-event-bytes", "930000", "--limits-state-bytes", "64KiB", "--limits-entry-bytes", "64KiB"}

// recordDataDirs creates data directories with the release's binary, and stores each with a listing of its contents.
func recordDataDirs(t *testing.T, program, into string) {
	if err := errorsOf(os.RemoveAll(into), os.MkdirAll(into, 0o755)); err != nil {
		t.Fatal(err)
	}
	recordStopped(t, program, filepath.Join(into, "stopped"))
	recordKilled(t, program, filepath.Join(into, "killed"))
	recordCluster(t, program, filepath.Join(into, "cluster"))
}

func recordStopped(t *testing.T, program, into string) {
	dir := t.TempDir()
	p := serve(t, program, filepath.Join(dir, "n1"), smallSegments...)
	s := &seeder{dial(t, p.grpc), p.http, testcluster.HTTPClient(t)}
	fill(t, s)
	saveListing(t, into, s)
	p.stop(t)
	saveArchive(t, into, dir)
}

// recordKilled kills the server during writes. The same binary then opens a copy to list the acknowledged events.
func recordKilled(t *testing.T, program, into string) {
	dir, copied := t.TempDir(), t.TempDir()
	p := serve(t, program, filepath.Join(dir, "n1"), smallSegments...)
	s := &seeder{dial(t, p.grpc), p.http, testcluster.HTTPClient(t)}
	fill(t, s)
	acknowledged := load(t, s.Client, 400, func() { p.kill(t) })
	if err := os.CopyFS(copied, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	saveArchive(t, into, dir)
	p = serve(t, program, filepath.Join(copied, "n1"), smallSegments...)
	s = &seeder{dial(t, p.grpc), p.http, testcluster.HTTPClient(t)}
	serveTally(t, s.Client)
	l := saveListing(t, into, s)
	p.stop(t)
	l = slices.DeleteFunc(l, func(one line) bool {
		e := one.loadEvent()
		return e != nil && !acknowledged[e["key"].(string)+"/"+e["id"].(string)]
	})
	if err := l.write(into + ".ndjson"); err != nil {
		t.Fatal(err)
	}
	if n := len(slices.Collect(l.loadEvents())); n != len(acknowledged) {
		t.Fatalf("%d events were acknowledged, but %d are stored", len(acknowledged), n)
	}
}

func recordCluster(t *testing.T, program, into string) {
	dir := t.TempDir()
	f, err := localcluster.New(localcluster.Options{Program: program, Args: smallSegments, Dir: dir, Nodes: 3, GRPC: "127.0.0.1:0", HTTP: "127.0.0.1:0", Peer: "127.0.0.1:0"})
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close(t.Context())
	if err := f.StartAll(t.Context()); err != nil {
		t.Fatal(err)
	}
	s := &seeder{dial(t, f.Addrs()...), f.Nodes()[0].HTTP, testcluster.HTTPClient(t)}
	fill(t, s)
	saveListing(t, into, s)
	f.Close(t.Context())
	saveArchive(t, into, dir)
}

func dial(t *testing.T, addrs ...string) *client.Client {
	t.Helper()
	c, err := client.New(client.Options{Addrs: addrs, Timeout: testTimeout})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() }) // the error is irrelevant
	return c
}

// fill runs the seed steps on a new server.
func fill(t *testing.T, s *seeder) {
	serveTally(t, s.Client)
	if err := s.begin(t.Context()); err != nil {
		t.Fatal(err)
	}
	if _, err := s.runSteps(t.Context()); err != nil {
		t.Fatal(err)
	}
}

// saveListing repeats the seed steps and writes a listing of the server's contents.
func saveListing(t *testing.T, into string, s *seeder) listing {
	cursor, err := s.Cursor(t.Context(), "billing")
	if err != nil {
		t.Fatal(err)
	}
	l, err := s.list(t.Context(), cursor.Position)
	if err == nil {
		err = l.write(into + ".ndjson")
	}
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// loadTopic is the topic that is written to while a server is killed.
const loadTopic = "load"

// load appends concurrently and calls then once enough appends have been acknowledged. It returns the acknowledged
// events.
func load(t *testing.T, c *client.Client, enough int, then func()) map[string]bool {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	acknowledged, reached := map[string]bool{}, make(chan struct{})
	var mu sync.Mutex
	var callers sync.WaitGroup
	for caller := range 16 {
		callers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				key, id := fmt.Sprint(caller), fmt.Sprint(i)
				_, err := c.Append(ctx, client.Append{Topic: loadTopic, Key: key, Events: []client.Event{{ID: id, Type: "Loaded", Data: []byte(id)}}})
				mu.Lock()
				if err == nil {
					acknowledged[key+"/"+id] = true
				}
				if err == nil && len(acknowledged) == enough {
					close(reached)
				}
				mu.Unlock()
			}
		})
	}
	<-reached
	then()
	stop()
	callers.Wait()
	return acknowledged
}

// saveArchive writes a directory to a tar.gz file. Segments are mostly zeros and compress well.
func saveArchive(t *testing.T, into, dir string) {
	f, err := os.Create(into + ".tar.gz")
	if err != nil {
		t.Fatal(err)
	}
	packed, err := gzip.NewWriterLevel(f, gzip.BestCompression)
	if err != nil {
		t.Fatal(err)
	}
	files := tar.NewWriter(packed)
	err = filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || path == dir || filepath.Ext(path) == ".log" && filepath.Dir(path) == dir {
			return err
		}
		if entry.Name() == "admin.token" { // a credential, which the node creates again at every start
			return nil
		}
		return pack(files, dir, path, entry)
	})
	if err := errorsOf(err, files.Close(), packed.Close(), f.Close()); err != nil {
		t.Fatal(err)
	}
}

func pack(files *tar.Writer, dir, path string, entry fs.DirEntry) error {
	info, err := entry.Info()
	if err != nil {
		return err
	}
	name, err := filepath.Rel(dir, path)
	if err != nil {
		return err
	}
	h := &tar.Header{Name: filepath.ToSlash(name), Mode: int64(info.Mode().Perm()), Typeflag: tar.TypeDir}
	if !entry.IsDir() {
		h.Typeflag, h.Size = tar.TypeReg, info.Size()
	}
	if err := files.WriteHeader(h); err != nil || entry.IsDir() {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	_, err = io.Copy(files, f)
	return errorsOf(err, f.Close())
}
