package http

import (
	"cmp"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/gateway"
)

// query holds the query parameters of a request. Unknown parameters are rejected, because silently ignoring a filter
// would produce a wrong result.
type query url.Values

// isRepeatable reports whether a parameter may appear more than once.
func isRepeatable(name string) bool { return name == "type" || name == "tag" || name == "keys" }

// parseQuery parses the query of r. It rejects parameters that are not listed in allowed, and duplicates.
func parseQuery(r *http.Request, allowed ...string) (query, error) {
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return nil, invalidField("query", "malformed query string: %w", err)
	}
	for name, given := range values {
		switch {
		case !slices.Contains(allowed, name):
			return nil, invalidField(strings.ToValidUTF8(name, ""), "unknown parameter %.80q; allowed parameters: %s", name, cmp.Or(strings.Join(allowed, ", "), "none"))
		case len(given) > 1 && !isRepeatable(name):
			return nil, invalidField(name, "duplicate parameter %s", name)
		case !utf8.ValidString(strings.Join(given, ",")):
			return nil, invalidField(name, "parameter %s is not valid UTF-8; percent-encode its UTF-8 bytes, as in caf%%C3%%A9", name)
		}
	}
	return query(values), nil
}

// has reports whether the parameter is present, even if it is empty.
func (q query) has(name string) bool { _, ok := q[name]; return ok }

// text returns the first value of a parameter, or "" if it is absent.
func (q query) text(name string) string { return url.Values(q).Get(name) }

// boolean returns a Boolean parameter, or fallback if it is absent. An empty value means true.
func (q query) boolean(name string, fallback bool) (bool, error) {
	switch v := q.text(name); {
	case !q.has(name):
		return fallback, nil
	case v == "true", v == "":
		return true, nil
	case v == "false":
		return false, nil
	default:
		return false, invalidField(name, "%s must be true or false, got %.40q", name, v)
	}
}

// limit returns the limit parameter, or fallback if it is absent.
func (q query) limit(fallback uint64) (uint64, error) {
	if !q.has("limit") {
		return fallback, nil
	}
	n, err := strconv.ParseUint(q.text("limit"), 10, 64)
	if err != nil || n == 0 {
		return 0, invalidField("limit", "limit must be a positive integer, got %.40q", q.text("limit"))
	}
	return n, nil
}

// pageLimit is like limit, but rejects a value above the maximum page size.
func (q query) pageLimit(fallback uint64) (uint64, error) {
	n, err := q.limit(fallback)
	if n > gateway.MaxPageSize {
		return 0, errs.New(errs.TooLarge, "limit %d exceeds the maximum page size of %d", n, gateway.MaxPageSize).With("field", "limit").With("max", strconv.Itoa(gateway.MaxPageSize))
	}
	return n, err
}

// maxSafeInteger is the upper bound of integer parameters that have no smaller one. It leaves room for arithmetic.
const maxSafeInteger = math.MaxInt64

// integer returns a parameter that must be between low and high, or fallback if it is absent.
func (q query) integer(name string, fallback, low, high uint64) (uint64, error) {
	if !q.has(name) {
		return fallback, nil
	}
	n, err := strconv.ParseUint(q.text(name), 10, 64)
	if err != nil || n < low || n > high {
		return 0, invalidField(name, "%s must be an integer from %d to %d, got %.40q", name, low, high, q.text(name))
	}
	return n, nil
}

// keyParam is the index of {key} among the path parameters of every route that has one.
const keyParam = 1

// takeKeyFromQuery moves the query parameter key to the path parameters, if the path has "-" as its key. Browsers and
// some proxies remove the segments "." and ".." from a path even if they are percent-encoded, and merge empty ones, so
// those keys need the query. Without the parameter, "-" is an ordinary key.
func (c *call) takeKeyFromQuery(found *route) error {
	if c.path[keyParam] != "-" || !slices.Contains(found.parts, "{key}") {
		return nil
	}
	values, err := url.ParseQuery(c.URL.RawQuery)
	switch {
	case err != nil || !values.Has("key"):
		return nil // the handler reports a malformed query
	case len(values["key"]) > 1:
		return invalidField("key", "duplicate parameter key")
	}
	c.path[keyParam], c.queryKey = values.Get("key"), true
	values.Del("key")
	c.Request = c.Clone(c.Context())
	c.URL.RawQuery = values.Encode()
	return nil
}

// withParam returns the path and query of a call with some parameters replaced. They are given as name and value pairs.
func withParam(c *call, pairs ...string) string {
	values := c.URL.Query()
	for pair := range slices.Chunk(pairs, 2) {
		values.Set(pair[0], pair[1])
	}
	if c.queryKey {
		values.Set("key", c.path[keyParam])
	}
	return c.URL.EscapedPath() + "?" + values.Encode()
}
