package confluent

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/connector/kafka/confluent/registrytest"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

const testLimit = 1 << 16

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// mustPass returns a function that verifies the results of a check.
func mustPass(t testing.TB) func([]string, error) {
	return func(notes []string, err error) {
		t.Helper()
		if len(notes) > 0 || err != nil {
			t.Fatal(notes, err)
		}
	}
}

func plainText(t resource.Text) (string, error) { return t.Value, nil }

func newDecoder(t testing.TB, r *registrytest.Registry) *Decoder {
	d, err := NewDecoder(&resource.SchemaRegistry{URL: r.URL + "/"}, plainText, testLimit)
	must(t, err)
	return d
}

func newEncoder(t testing.TB, r *registrytest.Registry, want resource.ValueSchema) *Encoder {
	e, err := NewEncoder(&resource.SchemaRegistry{URL: r.URL}, &want, plainText)
	must(t, err)
	return e
}

func decode(t testing.TB, d *Decoder, value string) (string, error) {
	t.Helper()
	id, payload, ok := Identify(nil, []byte(value))
	if !ok {
		t.Fatalf("%q is not framed", value)
	}
	text, _, err := d.Decode(t.Context(), id, payload)
	return string(text), err
}

// framed returns a value with a schema ID below 256.
func framed(id int, payload string) string { return string([]byte{0, 0, 0, 0, byte(id)}) + payload }

type hexBytes []byte

func (b *hexBytes) UnmarshalText(text []byte) (err error) {
	*b, err = hex.DecodeString(string(text))
	return err
}

type pythonRecord struct {
	Name, Topic   string
	Value, Header hexBytes
}

// python returns the output of testdata/generate.py. With source set, the registry returns Protobuf schemas as source,
// like Confluent's, instead of in the form in which the client registered them.
func python(t testing.TB, source bool) (*registrytest.Registry, []pythonRecord) {
	text, err := os.ReadFile("testdata/records.json")
	must(t, err)
	var file struct {
		Schemas []registrytest.Schema
		Records []pythonRecord
	}
	must(t, json.Unmarshal(text, &file))
	r := registrytest.Start(t)
	for _, s := range file.Schemas {
		if source && s.Format == formatProtobuf {
			text, err := os.ReadFile(filepath.Join("testdata", serializedFile(s.Text).GetName()))
			must(t, err)
			s.Text = string(text)
		}
		r.Add(s)
	}
	return r, file.Records
}

// TestPythonRecords checks that the records of Confluent's Python client decode exactly, and that encoding the result
// yields the same bytes as that client.
func TestPythonRecords(t *testing.T) {
	want := map[string]struct{ name, text string }{
		"avro": {"shop.Plain", `{"id":"o-1 \"ü\"\n","smallest":-9223372036854775808,"largest":9223372036854775807,"count":-2147483648,` +
			`"ratio":0.1,"weight":1e+300,"paid":true,"signature":"AP8=","code":"YWI=","state":"PAID","tags":["a","b"],"counts":{"x":1,"y":2},` +
			`"note":null,"either":9007199254740993}`},
		"avro logical types": {"Logical", `{"total":1234567890123456789012345678.0123456789,"refund":-0.50,"day":"1969-12-31",` +
			`"opens":"08:30:00.001","closes":"23:59:59.999999","placed":"2026-01-02T03:04:05.678Z","born":"1901-02-03T04:05:06.000007Z",` +
			`"local":"2026-01-02T03:04:05.000006","id":"00000000-0000-0000-0000-000000000001"}`},
		"avro references": {"shop.Tree", `{"address":{"city":"Oslo"},"next":{"address":{"city":"Rome"},"next":null,"event":{"shop.Paid":{"at":1}}},` +
			`"event":{"shop.Sent":{"at":2}}}`},
		"avro header": {"", `"o-1"`},
		"protobuf": {"shop.Order", `{"counts":{"x":1},"customer":{"name":"Ann"},"due":{"day":3,"month":2,"year":2026},"largest":18446744073709551615,` +
			`"orderId":"o-1","placed":"2026-01-02T03:04:05.000000001Z","signature":"AP8=","smallest":-9223372036854775808,"state":"PAID",` +
			`"total":-12345678901234567890.12}`},
		"protobuf nested": {"shop.Shipment.Parcel", `{"weights":[12.8]}`},
		"protobuf header": {"shop.Shipment.Parcel", `{"weights":[12.8]}`},
		"json":            {"", `{"total":9223372036854775807,"buyer":{"name":"Ann"}}`},
	}
	for _, source := range []bool{false, true} {
		r, records := python(t, source)
		if len(records) != len(want) {
			t.Fatalf("%d records, want %d", len(records), len(want))
		}
		d := newDecoder(t, r)
		for _, record := range records {
			t.Run(fmt.Sprintf("%s, source %v", record.Name, source), func(t *testing.T) {
				id, payload, _ := Identify(record.Header, record.Value)
				text, name, err := d.Decode(t.Context(), id, payload)
				if w := want[record.Name]; string(text) != w.text || name != w.name {
					t.Fatalf("decoded as %s, %v\n%s\nwant %s\n%s", name, err, text, w.name, w.text)
				}
				if len(record.Header) > 0 {
					return
				}
				if !strings.HasPrefix(record.Name, "protobuf") {
					name = ""
				}
				value, err := newEncoder(t, r, resource.ValueSchema{Message: name}).Encode(t.Context(), record.Topic, text)
				if !bytes.Equal(value, record.Value) {
					t.Errorf("encoded as\n%x, %v; want\n%x", value, err, []byte(record.Value))
				}
			})
		}
	}
}

func TestBuiltinFilesCompile(t *testing.T) {
	for name := range builtinFiles {
		if _, err := schema.Compile(t.Context(), name, builtinFiles); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestProtobufMaps checks both ways in which a registry prints a map. Message indexes count only the entry types that
// appear in the source.
func TestProtobufMaps(t *testing.T) {
	for field, inner := range map[string]string{
		`map<string, int64> counts = 1;`: "\x04\x00\x00",
		`repeated .M.CountsEntry counts = 1; message CountsEntry {
			option map_entry = true;
			string key = 1; int64 value = 2; }`: "\x04\x00\x02",
	} {
		r := registrytest.Start(t)
		r.Add(registrytest.Schema{Subject: "s", Format: formatProtobuf, Text: `syntax = "proto3"; message M { ` + field + ` message Inner { int32 n = 1; } }`})
		d := newDecoder(t, r)
		if text, err := decode(t, d, framed(1, "\x00\n\x05\n\x01x\x10\x02")); text != `{"counts":{"x":2}}` {
			t.Errorf("%s: %s, %v", field, text, err)
		}
		if text, err := decode(t, d, framed(1, inner+"\x08\x03")); text != `{"n":3}` {
			t.Errorf("%s: %s, %v", field, text, err)
		}
		value, err := newEncoder(t, r, resource.ValueSchema{Subject: "s", Message: "M.Inner"}).Encode(t.Context(), "t", []byte(`{"n":3}`))
		if string(value) != framed(1, inner+"\x08\x03") {
			t.Errorf("%s: %q, %v", field, value, err)
		}
	}
}

// classOf returns the class of an error, or the error itself if it must be retried.
func classOf(err error) error {
	for _, class := range []error{ErrData, ErrSchema} {
		if errors.Is(err, class) {
			return class
		}
	}
	return err
}

func TestPermanentErrors(t *testing.T) {
	const message = `syntax = "proto3"; message M { string s = 1; }`
	reference := func(subject string) json.RawMessage {
		return json.RawMessage(`[{"name":"a.proto","subject":"` + subject + `","version":1}]`)
	}
	for name, c := range map[string]struct {
		schema  registrytest.Schema
		payload string
		want    error
	}{
		"truncated Avro":     {registrytest.Schema{Text: `"string"`}, "\x08a", ErrData},
		"invalid JSON":       {registrytest.Schema{Format: formatJSON, Text: `{}`}, "{", ErrData},
		"large JSON":         {registrytest.Schema{Format: formatJSON, Text: `{}`}, strings.Repeat("1", testLimit+1), ErrData},
		"no indexes":         {registrytest.Schema{Format: formatProtobuf, Text: message}, "", ErrData},
		"index out of range": {registrytest.Schema{Format: formatProtobuf, Text: message}, "\x02\x02", ErrData},
		"wrong wire type":    {registrytest.Schema{Format: formatProtobuf, Text: message}, "\x00\x08\x01", ErrData},
		"unknown format":     {registrytest.Schema{Format: "XML", Text: `<a/>`}, "", ErrSchema},
		"invalid schema":     {registrytest.Schema{Text: `"Missing"`}, "", ErrSchema},
		"large schema":       {registrytest.Schema{Text: `"int"` + strings.Repeat(" ", maxSchemaBytes)}, "", ErrSchema},
		"missing reference":  {registrytest.Schema{Text: `"int"`, References: reference("other")}, "", ErrSchema},
		"import cycle":       {registrytest.Schema{Subject: "a", Format: formatProtobuf, Text: `import "a.proto";`, References: reference("a")}, "", ErrSchema},
		"deleted reference":  {registrytest.Schema{Subject: "a", Deleted: true, Text: `"null"`, References: reference("a")}, "", nil},
	} {
		r := registrytest.Start(t)
		if _, err := decode(t, newDecoder(t, r), framed(r.Add(c.schema), c.payload)); classOf(err) != c.want {
			t.Errorf("%s: %v; want %v", name, err, c.want)
		}
	}
}

func TestOutageIsRetriedAndSchemasAreCached(t *testing.T) {
	r := registrytest.Start(t)
	d := newDecoder(t, r)
	value := framed(1, "\x02")
	if _, err := decode(t, d, value); classOf(err) != ErrSchema {
		t.Errorf("unknown ID: %v", err)
	}
	r.Add(registrytest.Schema{Text: `"int"`})
	for _, status := range []int{200, 302, 401, 403, 404, 429, 500, 503} { // without the registry's response body
		r.Fail(status)
		if _, err := decode(t, d, value); err == nil || classOf(err) != err {
			t.Errorf("status %d: %v", status, err)
		}
		warns := status == 403 || status == 404
		if notes, err := d.Check(t.Context()); (len(notes) > 0) != warns || (err == nil) != warns {
			t.Errorf("check with status %d: %v, %v", status, notes, err)
		}
	}
	r.Intercept(nil)
	mustPass(t)(d.Check(t.Context()))
	for range 2 {
		if text, err := decode(t, d, value); text != "1" {
			t.Errorf("%s, %v", text, err)
		}
		r.Fail(http.StatusServiceUnavailable)
	}
}

func TestRotatedCredentials(t *testing.T) {
	for accepted, config := range map[string]resource.SchemaRegistry{
		"Basic YW5uOnJvdGF0ZWQ=": {User: "ann", Password: resource.Text{Secret: "s"}},
		"Bearer rotated":         {Token: resource.Text{Secret: "s"}},
	} {
		r := registrytest.Start(t)
		r.Intercept(func(w http.ResponseWriter, request *http.Request) bool {
			got := request.Header.Get("Authorization")
			if got != accepted {
				http.Error(w, `{"error_code":401,"message":"rejected `+got+`"}`, http.StatusUnauthorized)
			}
			return got != accepted
		})
		config.URL = r.URL
		secret := "expired"
		d, err := NewDecoder(&config, func(resource.Text) (string, error) { return secret, nil }, testLimit)
		must(t, err)
		_, err = d.Check(t.Context())
		if text := fmt.Sprint(err); !strings.Contains(text, "check the credentials") || strings.Contains(text, "expired") || strings.Contains(text, "YW5u") {
			t.Errorf("before the rotation: %v", err)
		}
		secret = "rotated"
		mustPass(t)(d.Check(t.Context()))
	}
}

func TestTLS(t *testing.T) {
	server := httptest.NewUnstartedServer(&registrytest.Registry{})
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	must(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600))
	for _, tls := range []*resource.KafkaTLS{nil, {CA: ca}} {
		d, err := NewDecoder(&resource.SchemaRegistry{URL: server.URL, TLS: tls}, plainText, testLimit)
		must(t, err)
		if _, err := d.Check(t.Context()); (err == nil) != (tls != nil) {
			t.Errorf("with %+v: %v", tls, err)
		}
	}
}

func TestCacheIsBounded(t *testing.T) {
	var c cache[int, int]
	for i := range 100 {
		c.put(i/2, i, maxCacheBytes/10)
		if got, _ := c.get(i / 2); got != i || c.size > maxCacheBytes || c.size != len(c.entries)*(maxCacheBytes/10) {
			t.Fatalf("after %d: %d, with %d entries of %d bytes", i, got, len(c.entries), c.size)
		}
	}
}

func TestEncoderFollowsTheLatestVersion(t *testing.T) {
	r := registrytest.Start(t)
	e, pinned := newEncoder(t, r, resource.ValueSchema{}), newEncoder(t, r, resource.ValueSchema{Version: 1})
	expect := func(e *Encoder, text, want string, class error) {
		t.Helper()
		if value, err := e.Encode(t.Context(), "t", []byte(text)); string(value) != want || classOf(err) != class {
			t.Fatalf("%s: %q, %v; want %q, %v", text, value, err, want, class)
		}
	}
	expire := func() {
		v, _ := e.subjects.get("t-value")
		v.checked = time.Now().Add(-refreshInterval)
	}
	expect(e, "1", "", ErrSchema)
	r.Add(registrytest.Schema{Subject: "t-value", Text: `"int"`})
	expect(e, "1", framed(1, "\x02"), nil)
	expect(e, "true", "", ErrData)

	r.Add(registrytest.Schema{Subject: "t-value", Text: `["int","boolean"]`})
	r.Fail(http.StatusServiceUnavailable)
	expire()
	expect(e, "1", framed(1, "\x02"), nil)
	if _, err := e.Encode(t.Context(), "t", []byte("true")); err == nil || classOf(err) != err {
		t.Fatalf("a value that may match a newer version must wait for the registry: %v", err)
	}
	r.Intercept(nil)
	expect(e, "true", framed(2, "\x02\x01"), nil)
	expect(pinned, "true", "", ErrData)

	r.Add(registrytest.Schema{Subject: "t-value", Text: `"long"`})
	expire()
	expect(e, "1", framed(3, "\x02"), nil)
}

func TestEncoderRegistersItsDefinition(t *testing.T) {
	for format, definition := range map[string]string{
		"avro":     `{"type":"record","name":"R","fields":[{"name":"n","type":"long"}]}`,
		"protobuf": `syntax = "proto3"; message R { int64 n = 1; }`,
		"json":     `{"properties":{"n":{"type":"integer"}}}`,
	} {
		r := registrytest.Start(t)
		e, d := newEncoder(t, r, resource.ValueSchema{Format: format, Definition: definition}), newDecoder(t, r)
		mustPass(t)(e.CheckTopic(t.Context(), "t"))
		if _, err := decode(t, d, framed(1, "")); classOf(err) != ErrSchema {
			t.Errorf("%s: the check registered the schema: %v", format, err)
		}
		const doc = `{"n":9007199254740993}`
		value, err := e.Encode(t.Context(), "t", []byte(doc))
		must(t, err)
		if text, err := decode(t, d, string(value)); text != doc {
			t.Errorf("%s: %s, %v", format, text, err)
		}
		before := r.Requests()
		if _, err := e.Encode(t.Context(), "t", []byte(`{"n":"s3cret"}`)); classOf(err) != ErrData || !strings.Contains(err.Error(), "data.n") ||
			strings.Contains(err.Error(), "s3cret") || r.Requests() != before {
			t.Errorf("%s: %v, after %d more requests", format, err, r.Requests()-before)
		}
		if _, err := newEncoder(t, r, resource.ValueSchema{Format: format, Definition: "{"}).CheckTopic(t.Context(), "t"); classOf(err) != ErrSchema {
			t.Errorf("%s: an invalid definition: %v", format, err)
		}
	}
}

func TestEncoderRejects(t *testing.T) {
	r, _ := python(t, true)
	r.Add(registrytest.Schema{Subject: "secret-value", Text: `"string"`, Rules: json.RawMessage(`{"domainRules":[{"type":"ENCRYPT"}]}`)})
	r.Add(registrytest.Schema{Subject: "file-value", Format: formatJSON, Text: `{"$ref":"other.json"}`})
	for _, c := range []struct {
		topic, message, text string
		want                 error
	}{
		{"secret", "", `"a"`, ErrSchema},
		{"file", "", `{}`, ErrSchema},
		{"order", "shop.Customer", `{}`, ErrSchema}, // imported, so it has no index
		{"plain", "shop.Plain", `{}`, ErrSchema},
		{"invoice", "", `{"buyer":{}}`, ErrData},
		{"invoice", "", ``, ErrData},
		{"order", "", `{"total":"x"}`, ErrData},
		{"order", "", `{"unknown":1}`, ErrData},
		{"order", "", `{"order_id":"a","total":"1.50"}`, nil},
	} {
		if _, err := newEncoder(t, r, resource.ValueSchema{Message: c.message}).Encode(t.Context(), c.topic, []byte(c.text)); classOf(err) != c.want {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

// FuzzDecode checks that any record yields bounded, valid JSON or ErrData.
func FuzzDecode(f *testing.F) {
	r, records := python(f, true)
	d := newDecoder(f, r)
	for _, record := range records {
		f.Add([]byte(record.Header), []byte(record.Value))
		id, _, _ := Identify(record.Header, record.Value)
		must(f, d.Load(f.Context(), id))
	}
	f.Fuzz(func(t *testing.T, header, value []byte) {
		id, payload, ok := Identify(header, value)
		if _, cached := d.schemas.get(id); !ok || !cached {
			return
		}
		text, _, err := d.Decode(t.Context(), id, payload)
		if classOf(err) != ErrData && (len(text) > testLimit || !json.Valid(text)) {
			t.Fatalf("%.200s, %v", text, err)
		}
	})
}

// TestTopLevelBytesHaveNoLength checks both directions. Bytes within another type keep their length.
func TestTopLevelBytesHaveNoLength(t *testing.T) {
	for _, c := range []struct{ schema, payload, text string }{
		{`"bytes"`, "hello", `"aGVsbG8="`},
		{`"bytes"`, "\x06abc", `"BmFiYw=="`},
		{`{"type":"bytes"}`, "", `""`},
		{`"bytes"`, strings.Repeat("abc", 100), `"` + strings.Repeat("YWJj", 100) + `"`},
		{`{"type":"bytes","logicalType":"decimal","precision":4,"scale":2}`, "\x04\xd2", `12.34`},
		{`["null","bytes"]`, "\x02\x06abc", `"YWJj"`},
	} {
		d := &document{Schema: c.schema}
		decode, err := newDecodeFunc(t.Context(), d, nil)
		must(t, err)
		if text, _, err := decode([]byte(c.payload), testLimit); err != nil || string(text) != c.text {
			t.Errorf("%s: %q is decoded as %s, %v", c.schema, c.payload, text, err)
		}
		encode, err := newEncodeFunc(t.Context(), d, nil, "")
		must(t, err)
		if value, err := encode([]byte(framed(1, "")), []byte(c.text)); err != nil || string(value) != framed(1, c.payload) {
			t.Errorf("%s: %s is encoded as %q, %v", c.schema, c.text, value, err)
		}
	}
}
