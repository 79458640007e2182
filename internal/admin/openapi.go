package admin

import (
	"maps"
	"slices"
	"strings"
	"unicode"

	"google.golang.org/protobuf/reflect/protoreflect"
)

// Describe adds the admin API calls, parameters and properties that are missing from an OpenAPI document, which is
// given as decoded JSON. It leaves existing descriptions unchanged.
func Describe(document map[string]any) {
	d := openAPI{document}
	for _, c := range Calls() {
		if c.Verb != "" {
			d.call(c)
		}
	}
}

type openAPI struct {
	document object
}

// child returns the object at a key of o, creating it if necessary.
func child(o object, name string) object {
	if _, ok := o[name].(object); !ok {
		o[name] = object{}
	}
	return o[name].(object)
}

func (d *openAPI) call(c *Call) {
	item, verb := child(child(d.document, "paths"), c.Path), strings.ToLower(c.Verb)
	if item["parameters"] == nil {
		item["parameters"] = pathParameters(c)
	}
	if described, ok := item[verb].(object); ok {
		d.complete(c, described)
		return
	}
	item[verb] = operation(c, operationID(c))
	d.tag(c)
	if c.Verb == "GET" {
		item["head"] = operation(c, "head"+string(c.Method.Name()))
	}
}

// tag adds the tag of a call's service to the document. The documentation page shows only calls with a known tag.
func (d *openAPI) tag(c *Call) {
	name := tagOf(c)
	tags, _ := d.document["tags"].([]any)
	if slices.ContainsFunc(tags, func(one any) bool { return one.(object)["name"] == name }) {
		return
	}
	d.document["tags"] = append(tags, object{"name": name, "description": strings.ReplaceAll(commentOf(c.Method.Parent()), "\n", " ")})
}

func tagOf(c *Call) string { return strings.ToLower(string(c.Method.Parent().Name())) }

// complete adds the missing parameters and properties to a call that the document already describes.
func (d *openAPI) complete(c *Call, described object) {
	d.mergeProperties(d.resolve(described["requestBody"]), object{"content": jsonContent(c.body.schema(false))})
	for _, resp := range child(described, "responses") {
		d.mergeProperties(d.resolve(resp), object{"content": jsonContent(c.response.schema(true))})
	}
	for _, p := range queryParameters(c) {
		list, _ := described["parameters"].([]any)
		if !slices.ContainsFunc(list, func(one any) bool { return d.resolve(one)["name"] == p.(object)["name"] }) {
			described["parameters"] = append(list, p)
		}
	}
}

// mergeProperties recursively adds the properties that only the generated schema has to the described one.
func (d *openAPI) mergeProperties(described, generated object) {
	for name, value := range generated {
		inner, ok := value.(object)
		if !ok {
			continue
		}
		at := d.resolve(described[name])
		if at == nil {
			continue // the document describes it differently
		}
		if name != "properties" {
			d.mergeProperties(at, inner)
			continue
		}
		for _, member := range slices.Sorted(maps.Keys(inner)) {
			schema := inner[member]
			if known := d.resolve(at[member]); known != nil {
				d.mergeProperties(known, schema.(object))
				continue
			}
			at[member] = schema
			if required, _ := generated["required"].([]any); slices.Contains(required, any(member)) {
				list, _ := described["required"].([]any)
				described["required"] = append(list, member)
			}
		}
	}
}

// resolve follows references.
func (d *openAPI) resolve(v any) object {
	o, _ := v.(object)
	ref, ok := o["$ref"].(string)
	if !ok {
		return o
	}
	o = d.document
	for name := range strings.SplitSeq(strings.TrimPrefix(ref, "#/"), "/") {
		o = d.resolve(o[name])
	}
	return o
}

func reference(to string) object { return object{"$ref": "#/components/" + to} }

func pathParameters(c *Call) []any {
	list := []any{reference("parameters/traceparent")}
	for i, name := range c.Parameters() {
		list = append(list, parameter(name, "path", c.InPath[i]))
	}
	return list
}

func queryParameters(c *Call) (list []any) {
	for _, f := range c.InQuery {
		list = append(list, parameter(Name(f), "query", f))
	}
	return list
}

func parameter(name, in string, f protoreflect.FieldDescriptor) object {
	p := object{"name": name, "in": in, "schema": valueOf(f, false)}
	if f.IsList() {
		p["schema"] = object{"type": "array", "items": p["schema"]}
	}
	if in == "path" {
		p["required"] = true
	}
	if text := commentOf(f); text != "" {
		p["description"] = text
	}
	return p
}

func operation(c *Call, id string) object {
	summary, description, _ := strings.Cut(strings.ReplaceAll(commentOf(c.Method), "\n", " "), ". ")
	o := object{
		"tags": []any{tagOf(c)}, "operationId": id, "summary": strings.TrimSuffix(summary, "."),
		"responses": responses(c),
	}
	if description != "" {
		o["description"] = description
	}
	if list := queryParameters(c); len(list) > 0 {
		o["parameters"] = list
	}
	if c.File {
		o["requestBody"] = object{"required": true, "content": object{"application/yaml": object{"schema": object{"type": "string"}}}}
	} else if body := c.body.schema(false); body != nil {
		o["requestBody"] = object{"required": true, "content": jsonContent(body)}
	}
	return o
}

func responses(c *Call) object {
	problem, status := reference("responses/Problem"), "200"
	done := object{"description": "Success."}
	switch resp := c.response.schema(true); {
	case resp == nil:
		status = "204"
	case c.Created:
		status = "201"
		fallthrough
	default:
		done["content"] = jsonContent(resp)
	}
	if slices.ContainsFunc(c.response.fields, isMore) {
		done["headers"] = object{"Link": object{"schema": object{"type": "string"}, "description": "Link to the next page."}}
	}
	return object{status: done, "400": problem, "default": problem}
}

func jsonContent(schema object) object {
	return object{"application/json": object{"schema": schema}}
}

// operationID returns a unique ID for a call. If a method has several routes, the later ones are named after their last
// path segment, for example resume after pause.
func operationID(c *Call) string {
	name := string(c.Method.Name())
	if CallOf(c.RPC) == c {
		return lower(name)
	}
	noun := strings.TrimLeftFunc(name[1:], unicode.IsLower)
	return c.Path[strings.LastIndex(c.Path, "/")+1:] + noun
}

func lower(name string) string { return strings.ToLower(name[:1]) + name[1:] }
