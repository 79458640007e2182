package resource

import (
	"encoding/json"
	"fmt"
	"reflect"
	"regexp"
	"strings"
)

// Passwords belong in secrets. A password that is written inline anyway is replaced with Redacted when the resource is
// displayed. Applying the displayed form preserves the stored password.

// Redacted is the redaction marker for a password.
const Redacted = "***"

var (
	// passwordIn matches the user:password@ part of a URL.
	passwordIn = regexp.MustCompile(`^([a-zA-Z][a-zA-Z0-9+.-]*://[^:/?#@]*:)([^/?#]*)@`)
	// tokenIn matches an HTTP URL's user name if there is no password, which is a common way to pass an API token.
	tokenIn = regexp.MustCompile(`^((?i:https?)://)[^:/?#@]+(:?@[^/?#@]*(?:[/?#]|$))`)
	// parameterIn matches a URL parameter that holds a credential.
	parameterIn = regexp.MustCompile(`(?i)([?&][^=&#]*(?:password|passwd|secret|token|key|signature|sig)[^=&#]*=)[^&#]+`)
	// credentialHeader matches the names of headers that hold credentials.
	credentialHeader = regexp.MustCompile(`(?i)auth|cookie|password|secret|token|key|signature`)
)

// redactValue returns a value with its credentials redacted.
func redactValue(field string, t Text) Text {
	switch {
	case t.Value == "":
		return t
	case isKafkaCredential(field), strings.HasPrefix(field, "to.http.sign"), strings.HasPrefix(field, "to.http.headers.") && credentialHeader.MatchString(field):
		t.Value = Redacted
	default:
		t.Value = tokenIn.ReplaceAllString(t.Value, "${1}"+Redacted+"${2}")
		t.Value = passwordIn.ReplaceAllString(t.Value, "${1}"+Redacted+"@")
		t.Value = parameterIn.ReplaceAllString(t.Value, "${1}"+Redacted)
	}
	return t
}

// Redact returns a spec for display, in which each inline password or other credential is replaced with Redacted.
func Redact(kind string, spec json.RawMessage) json.RawMessage {
	shown, err := eachText(kind, spec, redactValue)
	if err != nil {
		return json.RawMessage(`{}`) // written by a newer version; show nothing rather than risk a leak
	}
	return shown
}

// HasInlineSecret reports whether the resource spells out a credential that Redact would hide.
func (d *Declaration) HasInlineSecret() (found bool) {
	_, err := eachText(d.Kind, d.Spec, func(field string, t Text) Text {
		found = found || redactValue(field, t) != t
		return t
	})
	return found || err != nil
}

// RestoreSecrets replaces each redaction marker with the password from was, the current spec. It reports a problem if
// no password is stored or the address has changed, so that a password is never sent to a different server.
func (d *Declaration) RestoreSecrets(was json.RawMessage) (*Declaration, Problems) {
	if !strings.Contains(string(d.Spec), Redacted) {
		return d, nil
	}
	known := map[string]Text{}
	if was != nil {
		before, after := clusterOf(d.Kind, was), clusterOf(d.Kind, d.Spec)
		_, _ = eachText(d.Kind, was, func(field string, t Text) Text {
			if !isKafkaCredential(field) || before.recipient(field) == after.recipient(field) {
				known[field] = t
			}
			return t
		})
	}
	var problems Problems
	spec, err := eachText(d.Kind, d.Spec, func(field string, t Text) Text {
		if !strings.Contains(t.Value, Redacted) {
			return t
		}
		if old, exists := known[field]; exists && redactValue(field, old) == t {
			return old
		}
		name, _, _ := strings.Cut(field, "[")
		problems.Add(d.Problem(name, "contains the redaction marker %s, but no password is stored for this value; "+
			"specify the password, or refer to a secret with the whole value: {secret: NAME}", Redacted))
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

// isKafkaCredential reports whether a field holds a Kafka password or token.
func isKafkaCredential(field string) bool {
	return strings.HasSuffix(field, "sasl.password") || strings.HasSuffix(field, "sasl.token") || isAWSCredential(field) || isRegistryCredential(field)
}

// clusterOf returns a spec's Kafka connection settings, or nil if it has none.
func clusterOf(kind string, spec json.RawMessage) *KafkaCluster {
	body, err := Parse(kind, spec)
	if err != nil {
		return nil
	}
	return clusterIn(reflect.ValueOf(body))
}

// recipient returns the address to which the credential in a field is sent.
func (c *KafkaCluster) recipient(field string) string {
	switch {
	case c == nil:
	case !isRegistryCredential(field):
		return strings.Join(c.Brokers, ",")
	case c.SchemaRegistry != nil:
		return c.SchemaRegistry.URL
	}
	return ""
}

// clusterIn returns the Kafka connection settings in a resource body, or nil if it has none.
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

// eachText returns a spec with change applied to every Text.
func eachText(kind string, spec json.RawMessage, change func(field string, t Text) Text) (json.RawMessage, error) {
	k := KindOf(kind)
	if k == unknownKind {
		return nil, fmt.Errorf("this version does not support resource kind %q", kind)
	}
	body := reflect.New(k.body)
	if err := json.Unmarshal(spec, body.Interface()); err != nil {
		return nil, err
	}
	changeTexts(body.Elem(), "", change)
	return json.Marshal(body.Interface())
}

// changeTexts implements eachText for a settable value. The path of a list item includes its index and the list's
// length, because it is unknown which items remain in a shortened list.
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
