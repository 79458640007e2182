package resource

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"strings"
)

// Passwords belong in secrets. One that is written down all the same is not shown to those who may read declarations:
// Hidden stands in its place. Who applies what was shown keeps what is there.

// Hidden stands for a password.
const Hidden = "***"

var (
	// passwordIn is the part of an address before its host: user:password@.
	passwordIn = regexp.MustCompile(`^([a-zA-Z][a-zA-Z0-9+.-]*://[^:/?#@]*:)([^/?#]*)@`)
	// parameterIn is a parameter of an address that lets in who knows it.
	parameterIn = regexp.MustCompile(`(?i)([?&][^=&#]*(?:password|passwd|secret|token|key|signature|sig)[^=&#]*=)[^&#]+`)
	// lettingIn are headers that do.
	lettingIn = regexp.MustCompile(`(?i)auth|cookie|password|secret|token|key|signature`)
)

// hide gives a text as it is shown.
func hide(field string, t Text) Text {
	switch {
	case t.Value == "":
		return t
	case ofKafka(field), strings.HasPrefix(field, "to.http.sign"), strings.HasPrefix(field, "to.http.headers.") && lettingIn.MatchString(field):
		t.Value = Hidden
	default:
		t.Value = passwordIn.ReplaceAllString(t.Value, "${1}"+Hidden+"@")
		t.Value = parameterIn.ReplaceAllString(t.Value, "${1}"+Hidden)
	}
	return t
}

// Hide gives a spec as it is shown: without the passwords that are written in it.
func Hide(kind string, spec json.RawMessage) json.RawMessage {
	shown, err := eachText(kind, spec, hide)
	if err != nil {
		return json.RawMessage(`{}`) // of a newer version; nothing is shown rather than too much
	}
	return shown
}

// Reveal gives the declaration with the passwords that stand in the version in force, was, where it has Hidden in their
// place. The problems name those that are not there, or that belong to another address: a password is sent nowhere else.
func (d *Declaration) Reveal(was json.RawMessage) (*Declaration, Problems) {
	if !strings.Contains(string(d.Spec), Hidden) {
		return d, nil
	}
	known := map[string]Text{}
	if was != nil {
		moved := brokersOf(d.Kind, was) != brokersOf(d.Kind, d.Spec)
		_, _ = eachText(d.Kind, was, func(field string, t Text) Text {
			if !moved || !ofKafka(field) {
				known[field] = t
			}
			return t
		})
	}
	var problems Problems
	spec, err := eachText(d.Kind, d.Spec, func(field string, t Text) Text {
		if !strings.Contains(t.Value, Hidden) {
			return t
		}
		if old, there := known[field]; there && hide(field, old) == t {
			return old
		}
		name, _, _ := strings.Cut(field, "[")
		problems.Add(d.Problem(name, "contains the redaction marker %s, but no password is stored for this value; "+
			"specify the password, or refer to a secret with the whole value: {secret: NAME}", Hidden))
		return t
	})
	if err != nil || len(problems) > 0 {
		return d, problems
	}
	full := *d
	full.Spec = spec
	if full.Body, err = Parse(d.Kind, spec); err != nil {
		problems.Add(d.Problem("", "%s", err))
	}
	return &full, problems
}

// ofKafka reports whether a field lets in to a cluster of Kafka.
func ofKafka(field string) bool {
	return strings.HasSuffix(field, "sasl.password") || strings.HasSuffix(field, "sasl.token")
}

// brokersOf names the brokers of Kafka that a spec has.
func brokersOf(kind string, spec json.RawMessage) string {
	body, err := Parse(kind, spec)
	if err != nil {
		return ""
	}
	if c := clusterIn(reflect.ValueOf(body)); c != nil {
		return strings.Join(c.Brokers, ",")
	}
	return ""
}

func clusterIn(v reflect.Value) *KafkaCluster {
	switch {
	case v.Kind() == reflect.Pointer && !v.IsNil():
		return clusterIn(v.Elem())
	case v.Kind() != reflect.Struct:
		return nil
	}
	if c, is := v.Interface().(KafkaCluster); is {
		return &c
	}
	for i := range v.NumField() {
		if c := clusterIn(v.Field(i)); c != nil {
			return c
		}
	}
	return nil
}

// eachText changes every Text of a spec.
func eachText(kind string, spec json.RawMessage, change func(field string, t Text) Text) (json.RawMessage, error) {
	i := indexOf(kind)
	if i < 0 {
		return nil, fmt.Errorf("this version does not support resource kind %q", kind)
	}
	body := reflect.New(kinds[i].body)
	if err := json.Unmarshal(spec, body.Interface()); err != nil {
		return nil, err
	}
	changeTexts(body.Elem(), "", change)
	return json.Marshal(body.Interface())
}

// changeTexts is eachText for a value that can be set. An item of a list is known by its place and the list's length: in
// a shorter list nobody knows which is left.
func changeTexts(v reflect.Value, path string, change func(string, Text) Text) {
	if _, is := v.Interface().(Document); is {
		return
	}
	if t, is := v.Interface().(Text); is {
		v.Set(reflect.ValueOf(change(path, t)))
		return
	}
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			changeTexts(v.Elem(), path, change)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Type().Field(i)
			name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
			if f.Anonymous {
				name = ""
			}
			changeTexts(v.Field(i), strings.TrimSuffix(join(path, name), "."), change)
		}
	case reflect.Map:
		for _, name := range v.MapKeys() {
			one := reflect.New(v.Type().Elem()).Elem()
			one.Set(v.MapIndex(name))
			changeTexts(one, join(path, name.String()), change)
			v.SetMapIndex(name, one)
		}
	case reflect.Slice:
		for i := range v.Len() {
			changeTexts(v.Index(i), fmt.Sprintf("%s[%d of %d]", path, i, v.Len()), change)
		}
	}
}
