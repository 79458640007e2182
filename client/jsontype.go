package client

import (
	"cmp"
	"encoding"
	"encoding/json"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"google.golang.org/protobuf/proto"
)

// jsonType describes how encoding/json treats a Go type.
type jsonType struct {
	// marshals and unmarshals report whether the type, or a pointer to it, has its own encoding and decoding.
	marshals, unmarshals bool
	fields               []jsonField // of a struct, with those of embedded structs
	// members are the fields that appear in the JSON of a struct. Unlike fields, they include exported locks.
	members []jsonField
	// embeddedMarshalers are the exported fields with their own encoding that a struct embeds, at any depth.
	embeddedMarshalers []jsonField
}

// jsonField is a field of a struct, or of a struct that it embeds.
type jsonField struct {
	reflect.StructField        // Index is relative to the outermost struct
	key                 string // the name in JSON
	options             []string
	tagged              bool // whether a tag sets the key
	role                fieldRole
}

// fieldRole is what JSON does with a field.
type fieldRole uint8

const (
	fieldStored    fieldRole = iota
	fieldOmitted             // unexported, or tagged json:"-"
	fieldShadowed            // another field with the same key is stored
	fieldAmbiguous           // no field with this key is stored
)

var (
	timeType  = reflect.TypeFor[time.Time]()
	jsonTypes sync.Map // reflect.Type → *jsonType
)

func implements[I any](t reflect.Type) bool { return t.Implements(reflect.TypeFor[I]()) }

func hasMarshaler(t reflect.Type) bool {
	return implements[encoding.TextMarshaler](t) || implements[encoding.TextAppender](t) || marshalsJSON(t)
}

// marshalsJSON and unmarshalsJSON find the methods of encoding/json/v2 by name, because GOEXPERIMENT=nojsonv2 omits that package.
func marshalsJSON(t reflect.Type) bool {
	if implements[json.Marshaler](t) {
		return true
	}
	_, found := t.MethodByName("MarshalJSONTo")
	return found && !isNumberType(t)
}

func unmarshalsJSON(t reflect.Type) bool {
	if implements[json.Unmarshaler](t) {
		return true
	}
	_, found := t.MethodByName("UnmarshalJSONFrom")
	return found && !isNumberType(t)
}

// isNumberType reports whether t is json.Number or a pointer to it. Despite its methods, it is declared as a plain number.
func isNumberType(t reflect.Type) bool { return t == numberType || t == reflect.PointerTo(numberType) }

func jsonTypeOf(t reflect.Type) *jsonType {
	if j, ok := jsonTypes.Load(t); ok {
		return j.(*jsonType)
	}
	p := reflect.PointerTo(t) // has no methods if t is a pointer or an interface
	j := &jsonType{marshals: hasMarshaler(p), unmarshals: unmarshalsJSON(p) || implements[encoding.TextUnmarshaler](p)}
	if t.Kind() == reflect.Struct {
		j.fields = flattenFields(nil, []reflect.Type{t})
		resolveKeys(j.fields)
		j.members = slices.DeleteFunc(slices.Clone(j.fields), func(f jsonField) bool { return f.role != fieldStored })
		j.fields = slices.DeleteFunc(j.fields, func(f jsonField) bool { return isLock(f.Type) })
		for _, f := range reflect.VisibleFields(t) {
			if f.Anonymous && f.IsExported() && (hasMarshaler(f.Type) || hasMarshaler(reflect.PointerTo(f.Type))) {
				j.embeddedMarshalers = append(j.embeddedMarshalers, jsonField{StructField: f})
			}
		}
	}
	jsonTypes.Store(t, j)
	return j
}

// flattenFields lists the fields of the last struct in a chain of embedded structs, which is at index. It leaves out
// the fields that hold no data: empty types, embedded locks, the internals of a Protobuf message, and omitted fields
// that are tagged gesta:"transient".
func flattenFields(index []int, chain []reflect.Type) (fields []jsonField) {
	owner := chain[len(chain)-1]
	// The methods do not identify a generated message, since a struct that embeds one has them too.
	generated := implements[proto.Message](reflect.PointerTo(owner)) && owner.NumField() > 0 && owner.Field(0).Type.Name() == "MessageState"
	for f := range owner.Fields() {
		f.Index = slices.Concat(index, f.Index)
		tag, target := f.Tag.Get("json"), f.Type
		if target.Kind() == reflect.Pointer {
			target = target.Elem()
		}
		parts := strings.Split(tag, ",")
		parts[0] = keyInTag(parts[0])
		field := jsonField{StructField: f, key: cmp.Or(parts[0], f.Name), options: parts[1:], tagged: parts[0] != ""}
		embedded := f.Anonymous || f.IsExported() && slices.Contains(field.options, "embed")
		embedsStruct := embedded && target.Kind() == reflect.Struct
		switch {
		case isLock(f.Type) && f.Anonymous && !field.tagged:
		case generated && (f.Name == "state" || f.Name == "sizeCache" || f.Name == "unknownFields"):
		case tag == "-" || !f.IsExported() && !embedsStruct:
			if f.Name != "_" && f.Type.Size() > 0 && !field.transient() {
				field.key, field.role, field.tagged = f.Name, fieldOmitted, field.tagged && tag != "-"
				fields = append(fields, field)
			}
		case !embedsStruct || field.tagged:
			fields = append(fields, field)
		case !slices.Contains(chain, target):
			fields = append(fields, flattenFields(f.Index, append(slices.Clip(chain), target))...)
		}
	}
	return fields
}

// leadingIdentifier matches the part that encoding/json keeps of a malformed name, such as "it" of "it's".
var leadingIdentifier = regexp.MustCompile(`^[\pL_][\pL\pN_]*`)

// keyInTag returns the key that encoding/json reads from the name in a tag, or "" if it ignores the name.
func keyInTag(name string) string {
	if strings.ContainsAny(name, "\\'\"`") {
		return leadingIdentifier.FindString(name)
	}
	return name
}

// isRenamed reports whether the field's key comes from a tag that Go 1.26 ignored. For example, Go 1.26 stored
// Price int `json:"price_€"` as {"Price": 5}, which Go 1.27 silently reads as 0.
func (f *jsonField) isRenamed() bool {
	name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
	return f.tagged && strings.ContainsFunc(name, func(c rune) bool {
		return !unicode.IsLetter(c) && !unicode.IsDigit(c) && !strings.ContainsRune("!#$%&()*+-./:;<=>?@[]^_{|}~ ", c)
	})
}

// isLock reports whether t is a mutex or a pointer to one.
func isLock(t reflect.Type) bool {
	if t.Kind() == reflect.Pointer {
		t = t.Elem()
	}
	return t == reflect.TypeFor[sync.Mutex]() || t == reflect.TypeFor[sync.RWMutex]()
}

// resolveKeys applies the rule of encoding/json to fields with the same key: the least deeply embedded one is stored,
// and among those the only tagged one.
func resolveKeys(fields []jsonField) {
	rank := func(f *jsonField) int {
		if f.tagged {
			return 2 * len(f.Index)
		}
		return 2*len(f.Index) + 1
	}
	for i := range fields {
		f := &fields[i]
		for j := range fields {
			switch other := &fields[j]; {
			case i == j || f.key != other.key || f.role == fieldOmitted || other.role == fieldOmitted:
			case rank(other) < rank(f):
				f.role = fieldShadowed
			case rank(other) == rank(f) && f.role == fieldStored:
				f.role = fieldAmbiguous
			}
		}
	}
}

// transient reports whether the entity works without the field, or without the omitted fields within it.
func (f *jsonField) transient() bool { return f.Tag.Get("gesta") == "transient" }

// of returns the field's value in the struct v. Behind a nil embedded pointer, that is the zero value.
func (f *jsonField) of(v reflect.Value) reflect.Value {
	if field, err := v.FieldByIndexErr(f.Index); err == nil {
		return field
	}
	return reflect.Zero(f.Type)
}

// jsonTraits summarizes a type and all types that its values can contain.
type jsonTraits struct {
	// inexact is false if each value that can be encoded is decoded unchanged, provided that its strings are UTF-8
	// and its times are in UTC.
	inexact bool
	// times reports whether a value can contain a time.Time.
	times bool
	// dynamic reports whether a value can contain an interface.
	dynamic bool
	// omitted names a field that JSON omits and no unmarshaler restores, if there is one.
	omitted string
	// renamed is a field whose key depends on the version of Go, if there is one.
	renamed *jsonField
}

func traitsOf(t reflect.Type) (traits jsonTraits) {
	traits.add(t, false, map[reflect.Type]bool{})
	return traits
}

// add adds the traits of t. restored reports whether t is part of a type that has an unmarshaler, or of a
// transient field.
func (traits *jsonTraits) add(t reflect.Type, restored bool, seen map[reflect.Type]bool) {
	if t == timeType {
		traits.times = true
		return
	}
	if wasRestored, ok := seen[t]; ok && (restored || !wasRestored) {
		return
	}
	seen[t] = restored
	j := jsonTypeOf(t)
	restored = restored || j.unmarshals
	traits.inexact = traits.inexact || j.marshals || j.unmarshals || t == numberType
	switch t.Kind() {
	case reflect.Interface:
		traits.inexact, traits.dynamic = true, true
	case reflect.Map:
		traits.add(t.Key(), restored, seen)
		traits.add(t.Elem(), restored, seen)
	case reflect.Pointer:
		traits.inexact = traits.inexact || nilable(t.Elem().Kind()) // null cannot express a pointer to nil
		traits.add(t.Elem(), restored, seen)
	case reflect.Slice, reflect.Array:
		traits.add(t.Elem(), restored, seen)
	}
	for _, f := range j.fields {
		// Decoding cannot allocate an unexported embedded pointer, and an IsZero method can omit anything.
		embedded := t.Field(f.Index[0])
		unusual := len(f.Index) > 2 || embedded.Anonymous && embedded.Type.Kind() == reflect.Pointer || slices.Contains(f.options, "omitzero")
		traits.inexact = traits.inexact || unusual || f.role != fieldStored
		if f.role == fieldStored && f.isRenamed() {
			traits.renamed = &f
		}
		if f.role == fieldStored {
			traits.add(f.Type, restored || f.transient(), seen)
		} else if f.role == fieldOmitted && !restored && traits.omitted == "" {
			traits.omitted = t.String() + "." + f.Name
		}
	}
}

func nilable(k reflect.Kind) bool {
	return k == reflect.Pointer || k == reflect.Slice || k == reflect.Map || k == reflect.Interface
}
