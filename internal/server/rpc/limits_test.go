package rpc

import (
	"bytes"
	"testing"

	"google.golang.org/grpc/mem"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestRequestsWithTooManyElementsAreNotDecoded(t *testing.T) {
	const emptyFile = "\x0a\x00"
	for n, want := range map[int]errs.Code{1000: "", 1_000_000: errs.TooLarge} {
		var request gestav1.ApplyResourcesRequest
		data := mem.BufferSlice{mem.SliceBuffer(bytes.Repeat([]byte(emptyFile), n))}
		err := NewCodec(defaultPool).Unmarshal(data, &request)
		if errs.CodeOf(err) != want || (len(request.Files) == n) != (err == nil) {
			t.Errorf("%d files: decoded %d, error %v", n, len(request.Files), err)
		}
	}
}
