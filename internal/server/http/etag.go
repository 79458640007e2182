package http

import (
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// etag formats a revision as an entity tag.
func etag(revision uint64) string { return `"` + strconv.FormatUint(revision, 10) + `"` }

// compressionSuffixes lists the suffixes that proxies add to the ETag of a response that they compress. Other proxies
// add the prefix W/.
var compressionSuffixes = []string{"-gzip", ";gzip", "--gzip", "-br", "-zstd", "-deflate"}

// parseTags parses a list of entity tags (RFC 9110, section 8.8.3) and returns them unquoted. Weak tags are treated as
// strong, because a tag is a revision or position, which compression by a proxy does not change.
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
		for _, suffix := range compressionSuffixes {
			tag = strings.TrimSuffix(tag, suffix)
		}
		tags, rest = append(tags, tag), after
	}
	return tags, len(tags) > 0
}

// checkPreconditions evaluates a read's preconditions (RFC 9110, section 13.2.2) against the ETag already set on w, if
// any. It reports whether the caller should write the response. If the client's copy is current, it writes status 304
// itself.
func checkPreconditions(w http.ResponseWriter, h http.Header) (bool, error) {
	tag := strings.Trim(w.Header().Get("Etag"), `"`)
	if tag == "" {
		return true, nil
	}
	if match := strings.Join(h[ifMatch], ","); match != "" && !matchesTag(match, tag) {
		return false, withStatus(http.StatusPreconditionFailed, "precondition failed",
			errs.New(errs.Conflict, "If-Match %.80q does not match ETag %q; omit If-Match to read the current version", match, tag))
	}
	if none := strings.Join(h[ifNoneMatch], ","); none != "" && matchesTag(none, tag) {
		w.Header().Del("Content-Type")
		w.WriteHeader(http.StatusNotModified)
		return false, nil
	}
	return true, nil
}

// matchesTag reports whether the value of an If-Match or If-None-Match header is "*" or lists tag.
func matchesTag(list, tag string) bool {
	tags, _ := parseTags(list)
	return strings.TrimSpace(list) == "*" || slices.Contains(tags, tag)
}
