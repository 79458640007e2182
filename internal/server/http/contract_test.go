package http

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"net/http"
	"os"
	"reflect"
	"regexp"
	"slices"
	"sort"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// contract validates traffic against the OpenAPI document. It checks every response obtained through fixture.do, and
// every request body that the server accepted. In a full test run, every response in openapi.yaml must occur.

type contract struct {
	doc  map[string]any
	mu   sync.Mutex
	seen map[string]bool
}

var sharedContract = sync.OnceValue(func() *contract {
	document := openAPI()
	return &contract{doc: toJSONTypes(document).(map[string]any), seen: map[string]bool{}}
})

// handWrittenSpec returns the contents of openapi.yaml, without generated additions.
func handWrittenSpec() (document map[string]any) {
	text, err := docFiles.ReadFile("openapi.yaml")
	if err == nil {
		err = yaml.Unmarshal(text, &document)
	}
	if err != nil {
		panic(err)
	}
	return document
}

// toJSONTypes converts decoded YAML to the types of decoded JSON, in which numbers are float64.
func toJSONTypes(v any) any {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	var out any
	if err := json.Unmarshal(text, &out); err != nil {
		panic(err)
	}
	return out
}

// at returns the value at a path in the document, following references, or nil if there is none.
func (c *contract) at(from any, path ...string) any {
	for _, name := range path {
		m, ok := c.deref(from).(map[string]any)
		if !ok {
			return nil
		}
		from = m[name]
	}
	return c.deref(from)
}

func (c *contract) deref(v any) any {
	m, ok := v.(map[string]any)
	if !ok {
		return v
	}
	ref, ok := m["$ref"].(string)
	if !ok {
		return v
	}
	return c.at(c.doc, strings.Split(strings.TrimPrefix(ref, "#/"), "/")...)
}

// check validates a response, and the request body if it was accepted. It returns the violation, or "".
func (c *contract) check(pattern, method, contentType, body string, binary bool, a response) string {
	operation := c.at(c.doc, "paths", pattern, strings.ToLower(method))
	if operation == nil {
		if a.StatusCode == 404 || a.StatusCode == 405 || a.StatusCode == 204 || a.StatusCode == 400 {
			return ""
		}
		return fmt.Sprintf("%s %s is not described, and answers %d", method, pattern, a.StatusCode)
	}
	status := fmt.Sprint(a.StatusCode)
	response := c.at(operation, "responses", status)
	if response == nil {
		if status, response = "default", c.at(operation, "responses", "default"); response == nil {
			return fmt.Sprintf("%s %s answers %d, which is not described", method, pattern, a.StatusCode)
		}
	}
	c.mu.Lock()
	c.seen[method+" "+pattern+" "+status] = true
	c.mu.Unlock()
	if reason := c.checkHeaders(response, a); reason != "" {
		return fmt.Sprintf("%s %s: %d: %s", method, pattern, a.StatusCode, reason)
	}
	if reason := c.checkBody(response, method, a); reason != "" {
		return fmt.Sprintf("%s %s: %d: %s: %.300s", method, pattern, a.StatusCode, reason, a.body)
	}
	if a.StatusCode/100 == 2 && !binary {
		if schema := c.at(operation, "requestBody", "content", mediaType(contentType), "schema"); schema != nil {
			if reason := c.json(schema, strings.TrimPrefix(body, "\ufeff")); reason != "" {
				return fmt.Sprintf("%s %s took a body that is not described: %s: %.300s", method, pattern, reason, body)
			}
		}
	}
	return ""
}

func (c *contract) checkHeaders(response any, a response) string {
	described, _ := c.at(response, "headers").(map[string]any)
	for _, name := range []string{"ETag", "Link", "Location", "Retry-After", "Gesta-Position", "Gesta-Revision", "Gesta-Offset", "Gesta-Recorded-Time", "Gesta-Resolved-Offset",
		"Gesta-Unmigrated"} {
		value, header := a.Header.Get(name), c.deref(described[name])
		switch {
		case header == nil && value != "" && name != "Retry-After":
			return "the header " + name + " is not described"
		case header == nil:
		case value == "" && c.at(header, "required") == true:
			return "the header " + name + " is missing"
		case value != "":
			if reason := c.valid(c.at(header, "schema"), value); reason != "" {
				return "the header " + name + " " + reason
			}
		}
	}
	return ""
}

func (c *contract) checkBody(response any, method string, a response) string {
	content, _ := c.at(response, "content").(map[string]any)
	media := mediaType(a.Header.Get("Content-Type"))
	switch {
	case method == http.MethodHead || content == nil && a.body == "":
		return ""
	case content[media] == nil:
		return "the content type " + media + " is not described"
	}
	schema := c.at(content, media, "schema")
	if schema == nil || media == typeNDJSON || media == typeSSE {
		return ""
	}
	return c.json(schema, a.body)
}

func (c *contract) json(schema any, text string) string {
	var v any
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		return err.Error()
	}
	return c.valid(schema, v)
}

// valid validates a value against a schema. It supports the keywords that the document uses, and fails on others.
func (c *contract) valid(schema, v any) string {
	rules, _ := c.deref(schema).(map[string]any)
	for _, word := range sortedNames(rules) {
		if reason := c.rule(word, rules, v); reason != "" {
			return reason
		}
	}
	return ""
}

func sortedNames(m map[string]any) (names []string) {
	for name := range m {
		names = append(names, name)
	}
	sort.Strings(names)
	return names
}

func (c *contract) rule(word string, rules map[string]any, v any) string {
	rule := rules[word]
	object, _ := v.(map[string]any)
	list, _ := v.([]any)
	switch word {
	case "description", "properties":
		return c.properties(word, rules, object)
	case "type":
		return wantTrue(typeMatches(rule, v), "%v is not of type %v", v, rule)
	case "const":
		return wantTrue(rule == v, "%v is not %v", v, rule)
	case "enum":
		return wantTrue(slices.Contains(rule.([]any), v), "%v is none of %v", v, rule)
	case "pattern":
		text, isText := v.(string)
		return wantTrue(!isText || regexp.MustCompile(rule.(string)).MatchString(text), "%q does not match %v", v, rule)
	case "format":
		text, isText := v.(string)
		_, err := time.Parse(time.RFC3339Nano, text)
		return wantTrue(!isText || err == nil, "%v is not a %v", v, rule)
	case "minimum":
		n, isNumber := v.(float64)
		return wantTrue(!isNumber || n >= rule.(float64), "%v is below %v", v, rule)
	case "maximum":
		n, isNumber := v.(float64)
		return wantTrue(!isNumber || n <= rule.(float64), "%v is above %v", v, rule)
	case "minItems":
		return wantTrue(list == nil || len(list) >= int(rule.(float64)), "a list of %d is too short", len(list))
	case "maxItems":
		return wantTrue(len(list) <= int(rule.(float64)), "a list of %d is too long", len(list))
	case "items":
		for i, one := range list {
			if reason := c.valid(rule, one); reason != "" {
				return fmt.Sprintf("[%d]: %s", i, reason)
			}
		}
		return ""
	case "required":
		for _, name := range rule.([]any) {
			if _, exists := object[name.(string)]; object != nil && !exists {
				return fmt.Sprintf("%v is missing", name)
			}
		}
		return ""
	case "additionalProperties":
		return c.additional(rule, rules, object)
	case "oneOf":
		return c.oneOf(rule.([]any), v)
	}
	return "the test does not know the word " + word
}

func wantTrue(ok bool, format string, args ...any) string {
	if ok {
		return ""
	}
	return fmt.Sprintf(format, args...)
}

func (c *contract) properties(word string, rules map[string]any, object map[string]any) string {
	properties, _ := rules["properties"].(map[string]any)
	if word == "description" {
		return ""
	}
	for _, name := range sortedNames(properties) {
		if v, exists := object[name]; exists {
			if reason := c.valid(properties[name], v); reason != "" {
				return name + ": " + reason
			}
		}
	}
	// clients ignore members added later, but this version must describe all of its own
	if _, ceHeaders := rules["additionalProperties"]; !ceHeaders {
		return c.additional(false, rules, object)
	}
	return ""
}

func (c *contract) additional(rule any, rules, object map[string]any) string {
	properties, _ := rules["properties"].(map[string]any)
	for _, name := range sortedNames(object) {
		if _, described := properties[name]; described {
			continue
		}
		if rule == false {
			return name + " is not described"
		}
		if reason := c.valid(rule, object[name]); reason != "" {
			return name + ": " + reason
		}
	}
	return ""
}

func (c *contract) oneOf(choices []any, v any) string {
	var whys []string
	for _, one := range choices {
		if reason := c.valid(one, v); reason != "" {
			whys = append(whys, reason)
		}
	}
	return wantTrue(len(whys) == len(choices)-1, "%d of %d choices fail: %v", len(whys), len(choices), whys)
}

func typeMatches(rule, v any) bool {
	if several, ok := rule.([]any); ok {
		return slices.ContainsFunc(several, func(one any) bool { return typeMatches(one, v) })
	}
	switch v := v.(type) {
	case nil:
		return rule == "null"
	case bool:
		return rule == "boolean"
	case float64:
		return rule == "number" || rule == "integer" && v == float64(int64(v))
	case string:
		return rule == "string"
	case []any:
		return rule == "array"
	default:
		return rule == "object"
	}
}

// missing returns the documented responses that never occurred.
func (c *contract) missing() (unseen []string) {
	for pattern, item := range handWrittenSpec()["paths"].(map[string]any) {
		for method := range item.(map[string]any) {
			if method == "parameters" {
				continue
			}
			for status := range c.at(item, method, "responses").(map[string]any) {
				if name := strings.ToUpper(method) + " " + pattern + " " + status; status != "default" && !c.seen[name] {
					unseen = append(unseen, name)
				}
			}
		}
	}
	sort.Strings(unseen)
	return unseen
}

// coverageRunner runs the tests and, after a complete and successful run, reports responses that never occurred.
type coverageRunner struct{ *testing.M }

func (w coverageRunner) Run() int {
	code := w.M.Run()
	only := ""
	for _, name := range []string{"test.run", "test.skip", "test.fuzz", "test.bench", "test.list"} {
		only += flag.Lookup(name).Value.String()
	}
	if code != 0 || only != "" {
		return code
	}
	if unseen := sharedContract().missing(); len(unseen) > 0 {
		fmt.Fprintf(os.Stderr, "openapi.yaml describes responses that no test gets:\n  %s\n", strings.Join(unseen, "\n  "))
		return 1
	}
	return 0
}

func TestRoutesMatchContract(t *testing.T) {
	var routes, described []string
	for _, r := range open(t).server.routes {
		for _, m := range r.methods() {
			routes = append(routes, m+" "+r.pattern)
		}
	}
	c := sharedContract()
	for pattern, item := range c.at(c.doc, "paths").(map[string]any) {
		for method := range item.(map[string]any) {
			if method != "parameters" {
				described = append(described, strings.ToUpper(method)+" "+pattern)
			}
		}
	}
	sort.Strings(routes)
	sort.Strings(described)
	if !slices.Equal(routes, described) {
		t.Errorf("routes:    %v\ndescribed: %v", routes, described)
	}
}

// A route accepts exactly the documented parameters.
func TestParametersAreDescribed(t *testing.T) {
	f, c := open(t, "a"), sharedContract()
	for pattern, item := range c.at(c.doc, "paths").(map[string]any) {
		path := strings.NewReplacer("{topic}", "a", "{key}", "k", "{shard}", "1", "{name}", "c", "{node}", "n1", "{kind}", "a", "{command}", "Do").Replace(pattern)
		for method := range item.(map[string]any) {
			if method == "parameters" || !strings.HasPrefix(pattern, "/v1/") || method == "head" {
				continue
			}
			var names []string
			list, _ := c.at(item, method, "parameters").([]any)
			for _, one := range list {
				if c.at(one, "in") == "query" {
					names = append(names, c.at(one, "name").(string))
				}
			}
			a := f.do(strings.ToUpper(method), path+"?no-such=1", "{}", "Content-Type", "application/json")
			p := wantProblem(t, a, 400, "invalid", "no-such")
			if want := "allowed parameters: " + cmp.Or(strings.Join(names, ", "), "none"); !strings.HasSuffix(p.Detail, want) {
				t.Errorf("%s %s: %s; described: %s", method, pattern, p.Detail, want)
			}
		}
	}
}

func TestContractListsAllErrorCodes(t *testing.T) {
	c := sharedContract()
	var codes []any
	for _, row := range errs.Table() {
		codes = append(codes, string(row.Code))
	}
	if described := c.at(c.doc, "components", "schemas", "Problem", "properties", "code", "enum").([]any); !slices.Equal(described, codes) {
		t.Errorf("described %v, want %v", described, codes)
	}
}

// The JSON and YAML forms of the document are equivalent.
func TestOpenAPIJSONMatchesYAML(t *testing.T) {
	f := open(t)
	var inYAML, inJSON any
	if err := yaml.Unmarshal([]byte(f.do("GET", "/openapi.yaml", "").body), &inYAML); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal([]byte(f.do("GET", "/openapi.json", "").body), &inJSON); err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(toJSONTypes(inYAML), inJSON) {
		t.Error("/openapi.json differs from /openapi.yaml")
	}
}

// generatedContract returns the contract of the admin API as generated without openapi.yaml.
func generatedContract() *contract {
	document := map[string]any{"components": handWrittenSpec()["components"]}
	admin.Describe(document)
	addImpliedTypes(document)
	return &contract{doc: toJSONTypes(document).(map[string]any), seen: map[string]bool{}}
}

// The contract check is able to fail.
func TestContractDetectsViolations(t *testing.T) {
	c := sharedContract()
	schema := c.at(c.doc, "components", "schemas", "Outcome")
	good := `{"streams":[{"topic":"a","key":"","first_revision":1,"last_revision":1,"first_offset":1,"last_offset":1}],"position":"AQ","repeated":false}`
	if reason := c.json(schema, good); reason != "" {
		t.Error(reason)
	}
	for _, change := range [][2]string{
		{`"position":"AQ",`, ""}, {`"AQ"`, "1"}, {`"AQ"`, `"?"`}, {"false", "0"}, {`"first_offset":1`, `"first_offset":0`}, {`"key":""`, `"key":null`}, {`"topic"`, `"tropic"`},
	} {
		if reason := c.json(schema, strings.Replace(good, change[0], change[1], 1)); reason == "" {
			t.Errorf("%s for %s passes", change[1], change[0])
		}
	}
	expectation := c.at(c.doc, "components", "schemas", "Expectation")
	if c.json(expectation, `"maybe"`) == "" || c.json(expectation, "-1") == "" || c.json(expectation, "5") != "" {
		t.Error("expectations are not checked")
	}
}
