package grpc

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// checkFields rejects requests with fields that this version does not know. Silently ignoring a newer client's
// condition or filter would produce a wrong result.
func checkFields(request any) error {
	if m, ok := request.(proto.Message); ok {
		if path, found := findUnknown(m.ProtoReflect()); found {
			return errUnknownField(path)
		}
	}
	return nil
}

// findUnknown returns the path of the first message within m that has an unknown field. It is empty for m itself, and
// otherwise ends with a dot.
func findUnknown(m protoreflect.Message) (path string, found bool) {
	if len(m.GetUnknown()) > 0 {
		return "", true
	}
	fields := m.Descriptor().Fields()
	for i := range fields.Len() {
		f := fields.Get(i)
		if f.Message() == nil || f.IsMap() || !m.Has(f) {
			continue
		}
		if !f.IsList() {
			if path, found := findUnknown(m.Get(f).Message()); found {
				return string(f.Name()) + "." + path, true
			}
			continue
		}
		list := m.Get(f).List()
		for j := range list.Len() {
			if path, found := findUnknown(list.Get(j).Message()); found {
				return fmt.Sprintf("%s[%d].%s", f.Name(), j, path), true
			}
		}
	}
	return "", false
}

func errUnknownField(path string) error {
	where := "the request"
	if path != "" {
		where = path[:len(path)-1]
	}
	return errs.New(errs.Unsupported, "%s has a field that this server version does not support; upgrade the server", where).With("field", path)
}
