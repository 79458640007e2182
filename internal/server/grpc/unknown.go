package grpc

import (
	"fmt"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	"github.com/gesta-db/gesta/internal/errs"
)

// checkFields rejects requests with fields that this version does not know.
func checkFields(request any) error {
	if m, ok := request.(proto.Message); ok {
		return checkKnown(m.ProtoReflect(), "")
	}
	return nil
}

// checkKnown recursively rejects unknown fields. Silently ignoring a newer client's condition or filter would produce a
// wrong result.
func checkKnown(m protoreflect.Message, path string) error {
	if unknown := m.GetUnknown(); len(unknown) > 0 {
		return errUnknownField(path)
	}
	var err error
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if f.Message() == nil || f.IsMap() {
			return true
		}
		name := path + string(f.Name())
		if !f.IsList() {
			err = checkKnown(v.Message(), name+".")
			return err == nil
		}
		for i := 0; i < v.List().Len() && err == nil; i++ {
			err = checkKnown(v.List().Get(i).Message(), fmt.Sprintf("%s[%d].", name, i))
		}
		return err == nil
	})
	return err
}

func errUnknownField(path string) error {
	where := "the request"
	if path != "" {
		where = path[:len(path)-1]
	}
	return errs.New(errs.Unsupported, "%s has a field that this server version does not support; upgrade the server", where).With("field", path)
}
