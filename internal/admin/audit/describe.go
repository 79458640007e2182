package audit

import (
	"context"
	"fmt"
	"maps"
	"strings"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/resource"
)

// Call is like Run for a call of the admin API. Exempt calls and dry runs are served without a record.
func (l *Log) Call(
	ctx context.Context, caller admin.Caller, c *admin.Call, request proto.Message,
	serve func(context.Context) (proto.Message, error),
) (response proto.Message, err error) {
	if isExempt(c) || isDryRun(request) {
		return serve(ctx)
	}
	spec := auditedCalls[c.RPC]
	op := Operation{
		Name:      fmt.Sprintf("%s.%s", c.Method.Parent().Name(), c.Method.Name()),
		Essential: spec.essential,
		Describe: func() (string, Fields) {
			target, fields := spec.describe(request)
			l.addStoredRule(fields, request)
			return target, fields
		},
	}
	err = l.Run(ctx, caller, op, func() (Fields, error) {
		result := Fields{}
		response, err = serve(context.WithValue(ctx, resultKey{}, result))
		if err != nil {
			return nil, err
		}
		maps.Copy(result, fieldsOf(response, spec.result))
		return result, nil
	})
	return response, err
}

func isDryRun(request proto.Message) bool {
	q, ok := request.(interface{ GetDryRun() bool })
	return ok && q.GetDryRun()
}

// describe returns the target and the recorded fields of a request.
func (s callSpec) describe(request proto.Message) (target string, fields Fields) {
	fields = fieldsOf(request, s.request)
	if q, ok := request.(*gestav1.ApplyResourcesRequest); ok {
		var names []string
		for _, d := range declarationsOf(q) {
			names = append(names, d.Kind+"/"+d.Name)
			fields.addRule("rules", d.Kind, d.Name, d.Spec)
		}
		fields["resources"] = names // the target of a large request is truncated
		return strings.Join(names, " "), fields
	}
	var parts []string
	values := fieldsOf(request, s.target)
	for name := range strings.FieldsSeq(s.target) {
		if value, ok := values[name]; ok {
			parts = append(parts, fmt.Sprint(value))
		}
	}
	return strings.Join(parts, "/"), fields
}

// declarationsOf returns the resources of a request. Invalid files have none, and change nothing.
func declarationsOf(q *gestav1.ApplyResourcesRequest) []*resource.Declaration {
	var files []resource.File
	for _, f := range q.GetFiles() {
		files = append(files, resource.File{Name: f.GetName(), Text: f.GetText()})
	}
	all, err := resource.Read(files...)
	if err != nil {
		return nil
	}
	return all
}

// fieldsOf returns those of the named fields that are set. It includes false values, which distinguish operations such
// as pausing and resuming.
func fieldsOf(message proto.Message, names string) Fields {
	fields := Fields{}
	for name := range strings.FieldsSeq(names) {
		m := message.ProtoReflect()
		f := m.Descriptor().Fields().ByName(protoreflect.Name(name))
		isPlainBool := f.Kind() == protoreflect.BoolKind && !f.HasPresence()
		if m.Has(f) || isPlainBool {
			fields[name] = valueOf(m.Get(f))
		}
	}
	return fields
}

// valueOf converts a field to a value for Fields.
func valueOf(value protoreflect.Value) any {
	switch v := value.Interface().(type) {
	case protoreflect.List:
		items := make([]string, v.Len())
		for i := range items {
			items[i] = fmt.Sprint(valueOf(v.Get(i)))
		}
		return items
	case protoreflect.Message:
		return summarize(v.Interface())
	default:
		return v
	}
}

// summarize returns the part of a message that is safe to record, or nil if its type has none.
func summarize(message proto.Message) any {
	switch m := message.(type) {
	case *durationpb.Duration:
		return m.AsDuration().String()
	case *gestav1.ResourceEffect:
		return m.GetKind() + "/" + m.GetName() + " " + m.GetAction()
	}
	return nil
}
