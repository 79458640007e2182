package entitycmd

import (
	"bytes"
	"encoding/json"
	"maps"
	"math/big"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
)

// encodedState is the data of a state, with its media type.
type encodedState struct {
	contentType string
	data        []byte
}

// statePath addresses a value in a state. Its elements are member names, or anyElement for the elements of an array.
type statePath []string

const anyElement = "[]"

// parseStatePath parses a path that follows a kind's name, such as .items[].sku. The empty path is the whole state.
func parseStatePath(text string) statePath {
	return strings.Split(strings.ReplaceAll(text, anyElement, "."+anyElement), ".")[1:]
}

// String formats the path, for example as items[].sku.
func (p statePath) String() string {
	return strings.ReplaceAll(strings.Join(p, "."), "."+anyElement, anyElement)
}

// covers reports whether other is p or below it. The name * in p matches any name.
func (p statePath) covers(other statePath) bool {
	return len(p) <= len(other) && slices.EqualFunc(p, other[:len(p)], func(a, b string) bool { return a == b || a == "*" })
}

// absent is the value of a member or element that only the other state has.
type absent struct{}

// difference is a value that differs between two states.
type difference struct {
	path          statePath
	before, after any
}

// compareStates returns the differences between two states. It compares JSON by value, and other data byte for byte.
func compareStates(before, after encodedState) []difference {
	if bytes.Equal(before.data, after.data) {
		return nil
	}
	return appendDifferences(nil, nil, before.decode(), after.decode())
}

// reproduces reports whether the server accepts a state as the replay of a snapshot. Unlike compareStates, it
// distinguishes 1 from 1.0.
func (s encodedState) reproduces(snapshot encodedState) bool {
	return entity.SameData(s.stored(), snapshot.stored())
}

func (s encodedState) stored() *event.State {
	return &event.State{Payload: event.Payload{ContentType: s.contentType, Data: s.data}}
}

// decode returns the JSON value of a state, or its bytes if it is not JSON.
func (s encodedState) decode() any {
	d := json.NewDecoder(bytes.NewReader(jsondata.Value(s.data)))
	d.UseNumber()
	var value any
	err := d.Decode(&value)
	if err != nil || !s.isJSON() {
		return s.data
	}
	return value
}

func (s encodedState) isJSON() bool { return s.contentType == "" || jsondata.IsType(s.contentType) }

func appendDifferences(all []difference, path statePath, before, after any) []difference {
	switch x := before.(type) {
	case map[string]any:
		if y, ok := after.(map[string]any); ok {
			names := slices.AppendSeq(slices.Collect(maps.Keys(x)), maps.Keys(y))
			slices.Sort(names)
			for _, name := range slices.Compact(names) {
				all = appendDifferences(all, append(path, name), memberOf(x, name), memberOf(y, name))
			}
			return all
		}
	case []any:
		if y, ok := after.([]any); ok {
			for i := range max(len(x), len(y)) {
				all = appendDifferences(all, append(path, anyElement), elementOf(x, i), elementOf(y, i))
			}
			return all
		}
	case json.Number:
		if y, ok := after.(json.Number); ok && isSameNumber(x, y) {
			return all
		}
	case string, bool, nil:
		if before == after {
			return all
		}
	}
	return append(all, difference{slices.Clone(path), before, after})
}

func memberOf(object map[string]any, name string) any {
	if value, ok := object[name]; ok {
		return value
	}
	return absent{}
}

func elementOf(array []any, i int) any {
	if i < len(array) {
		return array[i]
	}
	return absent{}
}

// isSameNumber reports whether two numbers have the same value, such as 1 and 1.0. It loses none of their digits.
func isSameNumber(a, b json.Number) bool {
	if a == b {
		return true
	}
	precision := uint(64 + 4*max(len(a), len(b)))
	x, _, errX := big.ParseFloat(string(a), 10, precision, big.ToNearestEven)
	y, _, errY := big.ParseFloat(string(b), 10, precision, big.ToNearestEven)
	return errX == nil && errY == nil && x.Cmp(y) == 0
}
