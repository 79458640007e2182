package repository

import (
	"bytes"
	"context"
	"io"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestOpenErrors(t *testing.T) {
	c := newCluster(t, 1, "")
	options := c.options
	options.Origin = "another"
	_, err := Init(t.Context(), options)
	wantError(t, err, errs.Conflict, "belongs to cluster origin")
	options.Origin, options.Key = "", testKey
	_, err = Open(t.Context(), options)
	wantError(t, err, errs.Invalid, "not encrypted")
	_, err = Init(t.Context(), Options{Store: memstore.New(nil), Origin: "origin", Key: "short"})
	wantError(t, err, errs.Invalid, "at least 16 bytes")
	for _, id := range []string{"", "keys", "tmp", "a/b", "A"} {
		wantError(t, c.repo.CreateTimeline(t.Context(), Timeline{ID: id, Cluster: "origin"}), errs.Invalid, "timeline ID")
	}
	wantError(t, c.repo.CreateTimeline(t.Context(), Timeline{ID: testTimeline, Cluster: "another"}), errs.Conflict, "belongs to")

	must(t, c.store.Put(t.Context(), descriptorKey, []byte(`{"format": 2, "origin": ["a new type"]}`)))
	_, err = Open(t.Context(), c.options)
	wantError(t, err, errs.Unsupported, "format 2")
	must(t, c.store.Put(t.Context(), descriptorKey, []byte(`{"format"`)))
	_, err = Open(t.Context(), c.options)
	wantError(t, err, errs.Corrupt, descriptorKey)
	c.store.Lose(descriptorKey)
	_, err = Init(t.Context(), c.options)
	wantError(t, err, errs.Corrupt, "contains backups")
}

func TestEncryptionAndKeyChange(t *testing.T) {
	testkit.Slow(t, "derives keys with scrypt")
	c := newCluster(t, 1, testKey)
	c.write(c.shards[0], 10)
	c.ship()
	for _, key := range c.store.Keys() {
		stored, err := c.store.Get(t.Context(), key)
		if must(t, err); key != descriptorKey && !bytes.HasPrefix(stored, []byte("age-encryption.org/v1\n")) {
			t.Errorf("%s is not encrypted", key)
		}
	}
	open := func(key string) (err error) {
		repo, err := Open(t.Context(), Options{Store: c.store, Key: key})
		if err == nil {
			c.repo = repo
		}
		return err
	}
	removeOthers := func(key string) error {
		_, err := c.repo.RemoveOtherKeys(t.Context(), testTimeline, key)
		return err
	}
	const newKey = "the next key, also long enough"
	wantError(t, open(""), errs.Invalid, "no key")
	must(t, c.repo.AddKey(t.Context(), testTimeline, newKey))
	must(t, removeOthers("a key that was never added"))
	for _, op := range []memstore.Op{memstore.Put, memstore.Delete} {
		c.fail(op, keyPrefix, 1, memstore.Fault{Err: memstore.ErrUnavailable})
		wantError(t, removeOthers(newKey), errs.Unavailable, "unavailable")
	}
	must(t, open(testKey))
	written, removing := c.store.Stats().BytesWritten, false
	c.store.Inject(func(op memstore.Op, key string) memstore.Fault { // the keys change after Open has listed them
		if op == memstore.Get && strings.HasPrefix(key, keyPrefix) && !removing {
			removing = true
			must(t, removeOthers(newKey))
		}
		return memstore.Fault{}
	})
	must(t, open(newKey))
	must(t, c.repo.AddKey(t.Context(), testTimeline, newKey))
	must(t, removeOthers(newKey))
	if written = c.store.Stats().BytesWritten - written; written > 300 || len(c.keys(keyPrefix)) != 1 {
		t.Errorf("removing the old key wrote %d bytes and left %v", written, c.keys(keyPrefix))
	}
	wantError(t, open(testKey), errs.Invalid, "does not match")
	must(t, open(newKey))
	c.catalog = c.load(testTimeline)
	c.wantOffsets(Target{}, 10)
	c.store.Lose(c.keys(keyPrefix)[0])
	wantProblem(t, c.verify(false), keyPrefix)
}

func TestLargeObjectsAreStreamedInParts(t *testing.T) {
	testkit.Slow(t, "transfers several parts")
	c := newCluster(t, 1, "")
	content := bytes.Repeat([]byte("0123456789abcde"), (2*partBytes+100)/15)
	source := bytes.NewReader(content)
	c.store.Inject(func(op memstore.Op, _ string) memstore.Fault {
		if read, stored := len(content)-source.Len(), len(c.keys("large")); op == memstore.Put && read > (stored+1)*partBytes {
			t.Errorf("%d bytes were read before part %d was stored", read, stored)
		}
		return memstore.Fault{}
	})
	o, err := c.repo.upload(t.Context(), testTimeline+"/large", source, int64(len(content)), partBytes, nil)
	if must(t, err); len(o.Parts) != 3 || c.catalog.checkObject(&o) != nil {
		t.Fatalf("the object is %+v", o)
	}
	read := func(from int) (int, error) {
		at := from
		err := c.repo.Read(t.Context(), o, int64(from), func(data []byte) error {
			if len(data) > partBytes || !bytes.HasPrefix(content[at:], data) {
				t.Fatalf("the %d bytes at %d are wrong", len(data), at)
			}
			at += len(data)
			return nil
		})
		return at, err
	}
	for _, from := range []int{0, partBytes + 1, 2 * partBytes, len(content)} {
		if end, err := read(from); err != nil || end != len(content) {
			t.Errorf("reading from %d ended at %d with %v", from, end, err)
		}
	}
	c.store.Corrupt(partKey(o.Key, 1))
	if end, err := read(partBytes - 1); DamagedKey(err) != o.Key || end != partBytes {
		t.Errorf("reading a corrupt part ended at %d with %v", end, err)
	}
}

func TestFramesAreIndependent(t *testing.T) {
	repo := newRepository(Options{})
	content := bytes.Repeat([]byte("0123456789"), frameBytes/10+100)
	second := repo.compress(nil, content)[len(repo.compress(nil, content[:frameBytes])):]
	if got, err := repo.decode(nil, second); err != nil || !bytes.Equal(got, content[frameBytes:]) {
		t.Errorf("the second frame alone yields %d bytes, %v", len(got), err)
	}
}

func TestOnlyIntactSegmentsAreUploaded(t *testing.T) {
	c := newCluster(t, 1, "")
	s := c.shards[0]
	c.write(s, 20)
	erased := false
	_, err := c.repo.PutSegment(t.Context(), testTimeline, s.id, s.options, 1, func(context.Context, int) error {
		if !erased {
			erased = true
			c.erase(s, 2)
		}
		return nil
	})
	wantError(t, err, errs.Unavailable, "rewritten")
	must(t, s.options.FS.(*crashfs.FS).Flip("/log/"+seglog.Name(1), seglog.HeaderBytes+1000))
	_, err = c.repo.PutSegment(t.Context(), testTimeline, s.id, s.options, 1, nil)
	if wantError(t, err, errs.Corrupt, seglog.Name(1)); len(c.keys("/segments/")) > 0 {
		t.Errorf("the store received %v", c.keys("/segments/"))
	}
}

// BenchmarkTransfer uploads and reads 64 MiB that compress to about half, in memory.
func BenchmarkTransfer(b *testing.B) {
	content := make([]byte, 64<<20)
	_, _ = io.ReadFull(rand.NewChaCha8([32]byte{}), content)
	for i := 0; i < len(content); i += 256 {
		copy(content[i:i+128], content)
	}
	for name, key := range map[string]string{"plain": "", "encrypted": testKey} {
		repo := newCluster(b, 0, key).repo
		upload := func(b *testing.B) Object {
			o, err := repo.upload(b.Context(), "object", bytes.NewReader(content), int64(len(content)), partBytes, nil)
			must(b, err)
			b.SetBytes(o.Bytes)
			return o
		}
		b.Run("upload/"+name, func(b *testing.B) {
			for b.Loop() {
				upload(b)
			}
		})
		b.Run("read/"+name, func(b *testing.B) {
			o := upload(b)
			for b.Loop() {
				must(b, repo.Read(b.Context(), o, 0, func([]byte) error { return nil }))
			}
		})
	}
}
