package http

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

func etag(revision uint64) string { return `"` + strconv.FormatUint(revision, 10) + `"` }

// recoded are what proxies add to the ETag of an answer that they compress; others put W/ before it.
var recoded = []string{"-gzip", ";gzip", "--gzip", "-br", "-zstd", "-deflate"}

// parseTags reads a list of entity tags (RFC 9110, 8.8.3) and gives what stands in their quotes. A weak tag counts as the strong one: ours
// tell a revision or a position, which compressing an answer on its way does not change.
func parseTags(list string) (tags []string, ok bool) {
	for rest := strings.Trim(list, " \t,"); rest != ""; rest = strings.TrimLeft(rest, " \t,") {
		rest = strings.TrimPrefix(rest, "W/")
		if rest == "" || rest[0] != '"' {
			return nil, false
		}
		tag, after, closed := strings.Cut(rest[1:], `"`)
		if !closed || tag == "" {
			return nil, false
		}
		for _, suffix := range recoded {
			tag = strings.TrimSuffix(tag, suffix)
		}
		tags, rest = append(tags, tag), after
	}
	return tags, len(tags) > 0
}

// checkPreconditions holds the preconditions of a request that reads against the ETag of its answer (RFC 9110, 13.2.2), which the answer's headers have
// already; without one there is nothing to compare. It reports whether the answer is to be written: where the client has it already, 304 was.
func checkPreconditions(w http.ResponseWriter, h http.Header) (bool, error) {
	tag := strings.Trim(w.Header().Get("Etag"), `"`)
	if tag == "" {
		return true, nil
	}
	if match := strings.Join(h[ifMatch], ","); match != "" && !matches(match, tag) {
		return false, as(http.StatusPreconditionFailed, "precondition failed",
			errs.New(errs.Conflict, "If-Match %.80q does not match ETag %q; omit If-Match to read the current version", match, tag))
	}
	if none := strings.Join(h[ifNoneMatch], ","); none != "" && matches(none, tag) {
		w.Header().Del("Content-Type")
		w.WriteHeader(http.StatusNotModified)
		return false, nil
	}
	return true, nil
}

func matches(list, tag string) bool {
	tags, _ := parseTags(list)
	return strings.TrimSpace(list) == "*" || slices.Contains(tags, tag)
}
