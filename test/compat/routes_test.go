package compat

import (
	"slices"
	"strings"
	"testing"
)

// routes returns the operations in an OpenAPI document with their parameters, bodies and responses, omitting
// descriptions.
func routes(t *testing.T, document map[string]any) any {
	d := openAPI(document)
	all := map[string]any{}
	for address, item := range object(document["paths"]) {
		item := object(item)
		for method, call := range item {
			if method == "parameters" {
				continue
			}
			call := object(call)
			parameters := map[string]any{}
			for _, p := range append(list(item["parameters"]), list(call["parameters"])...) {
				p := d.resolve(p)
				parameters[p["in"].(string)+" "+p["name"].(string)] = d.members(p["schema"], 0)
			}
			one := map[string]any{"parameters": parameters, "body": d.contents(call["requestBody"])}
			responses := map[string]any{}
			for status, response := range object(call["responses"]) {
				responses[status] = d.contents(response)
			}
			one["answers"] = responses
			all[strings.ToUpper(method)+" "+address] = one
		}
	}
	if len(all) == 0 {
		t.Fatal("the document describes no call")
	}
	return all
}

type openAPI map[string]any

func object(v any) map[string]any { o, _ := v.(map[string]any); return o }
func list(v any) []any            { l, _ := v.([]any); return l }

// resolve follows references within the document.
func (d openAPI) resolve(v any) map[string]any {
	ref, ok := object(v)["$ref"].(string)
	if !ok {
		return object(v)
	}
	target := map[string]any(d)
	for _, name := range strings.Split(ref, "/")[1:] {
		target = object(target[name])
	}
	return d.resolve(target)
}

func (d openAPI) contents(v any) any {
	all := map[string]any{}
	for kind, content := range object(d.resolve(v)["content"]) {
		all[kind] = d.members(object(content)["schema"], 0)
	}
	return all
}

// maxDepth bounds the expansion of recursive schemas.
const maxDepth = 8

// members returns what a schema allows: the names of an object's members and the values of an enumeration. Optional
// members are marked, because they must not become required.
func (d openAPI) members(v any, depth int) any {
	s, all := d.resolve(v), map[string]any{}
	if depth == maxDepth {
		return all
	}
	if len(s) == 1 && s["description"] != nil { // allows any value, including every array and object
		return map[string]any{"each": map[string]any{}, "each member": map[string]any{}}
	}
	needed := map[string]bool{}
	for _, name := range list(s["required"]) {
		needed[name.(string)] = true
	}
	for name, member := range object(s["properties"]) {
		m := map[string]any{"is": d.members(member, depth+1)}
		if !needed[name] {
			m["optional"] = true
		}
		all[name] = m
	}
	for _, value := range list(s["enum"]) {
		all["= "+jsonText(value)] = true
	}
	for _, one := range slices.Concat(list(s["oneOf"]), list(s["anyOf"])) {
		merge(all, object(d.members(one, depth+1)))
	}
	if value, ok := s["default"]; ok {
		all["default "+jsonText(value)] = true
	}
	if values := object(s["additionalProperties"]); values != nil {
		all["each member"] = d.members(values, depth+1)
	}
	if items, ok := s["items"]; ok {
		all["each"] = d.members(items, depth+1)
	}
	return all
}

// merge adds the members of another alternative to all.
func merge(all, more map[string]any) {
	for name, member := range more {
		if known, ok := all[name].(map[string]any); ok {
			merge(known, object(member))
		} else {
			all[name] = member
		}
	}
}
