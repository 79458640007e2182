package client

import (
	"testing"

	"google.golang.org/protobuf/types/known/apipb"
)

// JSON is decoded regardless of its encoding and JSON media type.
func TestJSONEncodingsAndMediaTypes(t *testing.T) {
	for contentType, data := range map[string]string{
		"":                                 "{\"A\":7}\n",
		"text/json":                        `{"A":7}`,
		"Application/Vnd.X+JSON; v=1":      `{"A":7}`,
		"application/json":                 "\ufeff{\"A\":7}",
		"application/json; charset=utf-16": "\xff\xfe{\x00\"\x00A\x00\"\x00:\x007\x00}\x00",
	} {
		var v struct{ A int }
		if err := (Payload{ContentType: contentType, Data: []byte(data)}).Into(&v); err != nil || v.A != 7 {
			t.Errorf("%q, %q: %+v, %v", contentType, data, v, err)
		}
	}
	var v struct{ A int }
	if err := (Payload{Data: []byte(`{"A":`)}).Into(&v); CodeOf(err) != CodeInvalid {
		t.Errorf("broken JSON: %v", err)
	}
}

// A Protobuf message in JSON, as subscriptions deliver states, is decoded even if it has an unknown field.
func TestJSONWithUnknownProtobufField(t *testing.T) {
	var v apipb.Method
	err := EntityState{ContentType: "application/json", Data: []byte(`{"name":"a","added":{"later":1}}`)}.Into(&v)
	if err != nil || v.GetName() != "a" {
		t.Errorf("%v, %v", &v, err)
	}
}
