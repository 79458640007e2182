package kafka

import (
	"reflect"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Headers are ordered, may repeat a name, and may hold null or invalid UTF-8.
func TestHeadersRoundTrip(t *testing.T) {
	headers := []kgo.RecordHeader{
		{Key: "b", Value: []byte("2")}, {Key: "a", Value: nil}, {Key: "b", Value: []byte{}}, {Key: "", Value: []byte(`"<&`)},
		{Key: "__value_schema_id", Value: []byte{1, 0xff, 0, 7}},
	}
	var list []byte
	for i := range headers {
		list = AppendHeader(list, &headers[i])
	}
	text := string(append(list, ']'))
	got, err := ParseHeaders(nil, text)
	if err != nil || !reflect.DeepEqual(got, headers) {
		t.Errorf("%s\ngives %+v, %v", text, got, err)
	}
	for _, wrong := range []string{"", "{}", `[["a"]]`, `[["a",1]]`, `[[1,"a"]]`, `[["a",{"base64":"?"}]]`} {
		if got, err := ParseHeaders(nil, wrong); err == nil {
			t.Errorf("%s gives %+v", wrong, got)
		}
	}
}
