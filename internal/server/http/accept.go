package http

import (
	"cmp"
	"net/http"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/errs"
)

// shape is how events are sent.
type shape uint8

const (
	shapePage   shape = iota // a JSON object with a page of events
	shapeBatch               // a JSON list with a page of CloudEvents
	shapeLines               // one JSON object on each line
	shapeStream              // server-sent events
)

const (
	typeLines  = "application/x-ndjson"
	typeStream = "text/event-stream"
)

// shapes are what may be asked for, in the order in which one of several equally wanted is taken.
var shapes = []struct {
	media string
	shape shape
}{
	{typeJSON, shapePage}, {typeCloudBatch, shapeBatch}, {typeLines, shapeLines}, {"application/ndjson", shapeLines}, {typeStream, shapeStream},
}

// negotiate gives the shape that Accept wants most. A range stands for the first shape in it that is not refused by its own name.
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

// firstOf gives the first shape whose media type has a prefix and is not refused.
func firstOf(accept, prefix string) (first shape, some bool) {
	for _, s := range shapes {
		if w, named := wanted(accept, s.media); strings.HasPrefix(s.media, prefix) && (w > 0 || !named) {
			return s.shape, true
		}
	}
	return 0, false
}

// wanted gives the weight of a media type or range among those accepted, and whether it is named there.
func wanted(accept, media string) (weight float64, named bool) {
	for one := range strings.SplitSeq(accept, ",") {
		if mediaType(one) != media {
			continue
		}
		_, parameters, _ := strings.Cut(one, ";")
		for p := range strings.SplitSeq(parameters, ";") {
			if q, ok := strings.CutPrefix(strings.ToLower(strings.TrimSpace(p)), "q="); ok {
				weight, _ := strconv.ParseFloat(q, 64) // what is no number wants nothing
				return weight, true
			}
		}
		return 1, true
	}
	return 0, false
}
