package repository

import (
	"context"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/lazy"
)

// A location may contain the files of other programs, also in the directories that a repository uses. Whatever deletes
// objects that it has found in a listing must first recognize their keys with the functions in this file.

var (
	uploadName      = lazy.Regexp(`^(log/\d{4,}/\d{20}-\d{20}|segments/\d{4,}/\d{20}-\d+|(meta|cursors)/\d{20})-[0-9a-f]{16}(\.\d+)?$`)
	bookkeepingName = lazy.Regexp(`^((checkpoints|catalogs)/\d{20}|inventories/\d{20}-[0-9a-f]{16}(\.\d+)?|` + heartbeatName + `)$`)
	// wrappedKeyName captures the timeline that owns a wrapped key, if there is one.
	wrappedKeyName = lazy.Regexp(`^` + keyPrefix + `(?:timeline-([a-z0-9-]+)-)?[0-9a-f]{16}$`)
	// generatedID matches the timeline IDs that a node generates.
	generatedID = lazy.Regexp(`^[0-9a-f]{16}$`)
)

// isUpload reports whether a key is that of a part of a chunk, segment or state of a timeline.
func isUpload(timeline, key string) bool {
	name, found := strings.CutPrefix(key, timeline+"/")
	return found && uploadName().MatchString(name)
}

// inTimeline reports whether a key is that of an object in a timeline's directory.
func inTimeline(timeline, key string) bool {
	name, found := strings.CutPrefix(key, timeline+"/")
	return found && (uploadName().MatchString(name) || bookkeepingName().MatchString(name))
}

// listTimeline lists the objects of a timeline whose keys start with prefix, and omits foreign files.
func (r *Repository) listTimeline(ctx context.Context, timeline, prefix string) ([]objects.Info, error) {
	listed, err := r.store.List(ctx, prefix, "")
	return slices.DeleteFunc(listed, func(o objects.Info) bool { return !inTimeline(timeline, o.Key) }), err
}

// isRepositoryKey reports whether a node could have written an object with this key.
func isRepositoryKey(key string) bool {
	dir, name, _ := strings.Cut(key, "/")
	if slices.Contains([]string{timelinePrefix, erasurePrefix, deletedPrefix}, dir+"/") {
		return generatedID().MatchString(name)
	}
	return key == descriptorKey || key == rollCallKey || wrappedKeyName().MatchString(key) || objects.IsTemporary(key) || inTimeline(dir, key)
}

// ForeignFiles returns the names of up to limit files in a store that are not part of a repository. After an error, it
// returns those that it has found so far.
func ForeignFiles(ctx context.Context, store objects.Store, limit int) (names []string, err error) {
	err = objects.Walk(ctx, store, func(name string) bool {
		if !isRepositoryKey(name) {
			names = append(names, name)
		}
		return len(names) < limit
	})
	return names, err
}
