package http

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

// responseFormat is the format in which a read returns events.
type shape uint8

const (
	shapePage   shape = iota // a JSON object with a page of events
	shapeBatch               // a JSON array with a page of CloudEvents
	shapeLines               // one JSON object per line
	shapeStream              // server-sent events
)

const (
	typeLines  = "application/x-ndjson"
	typeStream = "text/event-stream"
)

// formats lists the supported media types. The order breaks ties between equally acceptable types.
var shapes = []struct {
	media string
	shape shape
}{
	{typeJSON, shapePage}, {typeCloudBatch, shapeBatch}, {typeLines, shapeLines}, {"application/ndjson", shapeLines}, {typeStream, shapeStream},
}

// negotiate returns the format that the Accept header prefers. A media range selects the first matching format that is
// not explicitly excluded.
func negotiate(h http.Header) (best shape, err error) {
	accept := strings.Join(h["Accept"], ",")
	if accept == "" {
		return shapePage, nil
	}
	weight := 0.0
	for _, s := range shapes {
		if w, _ := wanted(accept, s.media); w > weight {
			best, weight = s.shape, w
		}
	}
	for _, prefix := range []string{"application/", "text/", ""} {
		w, _ := wanted(accept, cmp.Or(prefix, "*/")+"*")
		if s, some := firstOf(accept, prefix); some && w > weight {
			best, weight = s, w
		}
	}
	if weight == 0 {
		return 0, as(http.StatusNotAcceptable, "not acceptable", errs.New(errs.Invalid, "unsupported Accept header %.200q; use %s, %s, %s or %s", accept, typeJSON, typeLines, typeStream, typeCloudBatch).With("field", "Accept"))
	}
	return best, nil
}

// firstAcceptable returns the first format whose media type has the prefix and is not explicitly excluded.
func firstOf(accept, prefix string) (first shape, some bool) {
	for _, s := range shapes {
		if w, named := wanted(accept, s.media); strings.HasPrefix(s.media, prefix) && (w > 0 || !named) {
			return s.shape, true
		}
	}
	return 0, false
}

// acceptWeight returns the q value of a media type or range in an Accept header, and whether the header lists it.
func wanted(accept, media string) (weight float64, named bool) {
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
