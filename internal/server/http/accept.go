package http

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// responseFormat is the format in which a read returns events.
type responseFormat uint8

const (
	formatPage   responseFormat = iota // a JSON object with a page of events
	formatBatch                        // a JSON array with a page of CloudEvents
	formatNDJSON                       // one JSON object per line
	formatSSE                          // server-sent events
)

const (
	typeNDJSON = "application/x-ndjson"
	typeSSE    = "text/event-stream"
)

// formats lists the supported media types. The order breaks ties between equally acceptable types.
var formats = []struct {
	media  string
	format responseFormat
}{
	{typeJSON, formatPage}, {typeCloudBatch, formatBatch}, {typeNDJSON, formatNDJSON}, {"application/ndjson", formatNDJSON}, {typeSSE, formatSSE},
}

// negotiate returns the format that the Accept header prefers. A media range selects the first matching format that is
// not explicitly excluded.
func negotiate(h http.Header) (best responseFormat, err error) {
	accept := strings.Join(h["Accept"], ",")
	if accept == "" {
		return formatPage, nil
	}
	weight := 0.0
	for _, s := range formats {
		if w, _ := acceptWeight(accept, s.media); w > weight {
			best, weight = s.format, w
		}
	}
	for _, prefix := range []string{"application/", "text/", ""} {
		w, _ := acceptWeight(accept, cmp.Or(prefix, "*/")+"*")
		if s, ok := firstAcceptable(accept, prefix); ok && w > weight {
			best, weight = s, w
		}
	}
	if weight == 0 {
		return 0, withStatus(http.StatusNotAcceptable, "not acceptable", errs.New(errs.Invalid, "unsupported Accept header %.200q; use %s, %s, %s or %s", accept, typeJSON, typeNDJSON, typeSSE, typeCloudBatch).With("field", "Accept"))
	}
	return best, nil
}

// firstAcceptable returns the first format whose media type has the prefix and is not explicitly excluded.
func firstAcceptable(accept, prefix string) (first responseFormat, ok bool) {
	for _, s := range formats {
		if w, named := acceptWeight(accept, s.media); strings.HasPrefix(s.media, prefix) && (w > 0 || !named) {
			return s.format, true
		}
	}
	return 0, false
}

// acceptWeight returns the q value of a media type or range in an Accept header, and whether the header lists it.
func acceptWeight(accept, media string) (weight float64, listed bool) {
	for one := range strings.SplitSeq(accept, ",") {
		if mediaType(one) != media {
			continue
		}
		_, parameters, _ := strings.Cut(one, ";")
		for p := range strings.SplitSeq(parameters, ";") {
			if q, ok := strings.CutPrefix(strings.ToLower(strings.TrimSpace(p)), "q="); ok {
				weight, _ := strconv.ParseFloat(q, 64) // an invalid q value counts as 0
				return weight, true
			}
		}
		return 1, true
	}
	return 0, false
}
