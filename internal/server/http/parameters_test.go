package http

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// parameterValues returns a value that a documented parameter permits, and one that it does not. Each is "" if the
// document does not imply one.
func parameterValues(c *contract, parameter any) (valid, invalid string) {
	schema := c.at(parameter, "schema")
	if enum, is := c.at(schema, "enum").([]any); is {
		return fmt.Sprint(enum[0]), "none-of-these"
	}
	if example, is := c.at(parameter, "example").(string); is {
		return example, ""
	}
	switch {
	case c.at(schema, "const") != nil:
		return fmt.Sprint(c.at(schema, "const")), ""
	case c.at(schema, "type") == "boolean":
		return "true", "maybe"
	case c.at(schema, "type") == "integer", c.at(schema, "type") == "number":
		return "1", "one"
	}
	return "", ""
}

// Every operation accepts each of its documented query and header parameters, and rejects a value of the wrong type.
func TestEveryParameterIsAccepted(t *testing.T) {
	c := sharedContract()
	for pattern, item := range c.at(c.doc, "paths").(map[string]any) {
		path := strings.NewReplacer("{topic}", "a", "{key}", "k", "{shard}", "1", "{name}", "c", "{node}", "n1", "{kind}", "a",
			"{command}", "Do").Replace(pattern)
		for method, operation := range item.(map[string]any) {
			list, _ := c.at(operation, "parameters").([]any)
			if len(list) == 0 {
				continue
			}
			f := open(t, "a")
			f.must(t, "/v1/streams/a/k/events", `{"events":[{"type":"A"}]}`)
			page, _ := f.page(t, "/v1/topics/a/events")
			examples := map[string]string{"expect": "1", "from": "start", "at": "2030-01-01T00:00:00Z", "If-Match": `"1"`,
				"Last-Event-ID": page.Position}
			for _, parameter := range list {
				name, inQuery := c.at(parameter, "name").(string), c.at(parameter, "in") == "query"
				if method == "head" && name == "follow" {
					continue // HEAD never streams
				}
				rejected := func(value string) (bool, string) {
					query, headers := url.Values{}, []string{"Content-Type", "application/json"}
					if inQuery {
						query.Set(name, value)
						if c.at(parameter, "schema", "type") == "array" {
							query.Add(name, value)
						}
					} else {
						headers = append(headers, name, value)
					}
					if name == "follow" {
						query.Set("limit", "1") // ends the response
						headers = append(headers, "Accept", "application/x-ndjson")
					}
					a := f.do(strings.ToUpper(method), path+"?"+query.Encode(), `{"events":[{"type":"A"}]}`, headers...)
					return a.StatusCode == 400 && decodeBody[problem](t, a).Field == name, a.body
				}
				valid, invalid := parameterValues(c, parameter)
				valid = cmp.Or(valid, examples[name], "a")
				if is, body := rejected(valid); is {
					t.Errorf("%s %s rejects %s=%s: %s", method, pattern, name, valid, body)
				}
				if invalid == "" {
					continue
				}
				if is, body := rejected(invalid); !is {
					t.Errorf("%s %s does not reject %s=%s: %s", method, pattern, name, invalid, body)
				}
			}
		}
	}
}

// applyRecorder is a resources service that records the latest apply.
type applyRecorder struct {
	gestav1.UnimplementedResourcesServer
	got *gestav1.ApplyResourcesRequest
}

func (r *applyRecorder) ApplyResources(_ context.Context, q *gestav1.ApplyResourcesRequest) (*gestav1.ApplyResourcesResponse, error) {
	r.got = q
	return &gestav1.ApplyResourcesResponse{}, nil
}

func TestApplyParameters(t *testing.T) {
	f, service := open(t), &applyRecorder{}
	gestav1.RegisterResourcesServer(f.gw.Admin(), service)
	const text = "kind: topic\nname: a\n"
	for query, want := range map[string]*gestav1.ApplyResourcesRequest{
		"":                    {},
		"dry_run":             {DryRun: true},
		"expect=0":            {Expect: proto.Uint64(0)},
		"force=true&now":      {Force: true, Now: true},
		"dry_run=false&force": {Force: true},
	} {
		want.Files = []*gestav1.ResourceFile{{Text: []byte(text)}}
		a := f.do("POST", "/v1/resources?"+query, text)
		if a.StatusCode != 200 || !proto.Equal(service.got, want) {
			t.Errorf("%s: got status %d and request %v: %s", query, a.StatusCode, service.got, a.body)
		}
	}
}
