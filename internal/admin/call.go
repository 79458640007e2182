package admin

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/gesta-db/gesta/internal/authz"
)

// Call describes one method of the admin API.
type Call struct {
	RPC        string       // full gRPC method name, such as /gesta.v1.Cluster/ListShards
	Permission authz.Action // permission that the caller needs
	Method     protoreflect.MethodDescriptor

	// Verb and Path are the HTTP route, or empty if there is none. InPath, InQuery and InBody list the request fields
	// that each part of an HTTP request provides.
	Verb, Path              string
	InPath, InQuery, InBody []protoreflect.FieldDescriptor
	Created                 bool // success is reported with status 201
	File                    bool // the body is raw text, passed to SetFile

	// WhileGated is set if a node serves the call while it waits for the cluster's feature level.
	WhileGated bool

	topic    protoreflect.FieldDescriptor // request field that names the topic; nil if there is none
	prefix   string                       // prepended to the topic
	fixed    proto.Message                // request with the fields that the route implies
	body     *shape
	response *shape
}

// Calls returns all calls of the admin API. It panics if a row does not match its .proto file, which tests catch.
var Calls = sync.OnceValue(func() []*Call {
	calls := make([]*Call, len(callSpecs))
	for i, r := range callSpecs {
		calls[i] = r.call()
	}
	return calls
})

// CallOf returns the Call for a gRPC method name, or nil if it is not an admin method. If the method has several HTTP
// routes, CallOf returns the first.
func CallOf(rpc string) *Call {
	for _, c := range Calls() {
		if c.RPC == rpc {
			return c
		}
	}
	return nil
}

func (r callSpec) call() *Call {
	d, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(r.rpc[1:], "/", ".")))
	if err != nil {
		panic(fmt.Sprintf("admin: %s: %v", r.rpc, err))
	}
	m := d.(protoreflect.MethodDescriptor)
	c := &Call{RPC: r.rpc, Permission: r.permission, Method: m, Created: r.created, File: r.file, prefix: r.prefix, fixed: newMessage(m.Input())}
	c.WhileGated = r.whileGated
	c.topic = m.Input().Fields().ByName(protoreflect.Name(r.topic))
	words := strings.Fields(r.http)
	if len(words) == 0 {
		return c
	}
	c.Verb = words[0]
	path, query, _ := strings.Cut(words[1], "?")
	c.Path = path
	c.assignFields(strings.Split(query, "&"), c.setFixedFields(words[2:]))
	c.body = shapeOf(unwrapped(c.InBody))
	c.response = shapeOf(unwrapped(fieldsOf(m.Output())))
	return c
}

func newMessage(d protoreflect.MessageDescriptor) proto.Message {
	t, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
	if err != nil {
		panic(fmt.Sprintf("admin: %v", err))
	}
	return t.New().Interface()
}

// setFixedFields sets the fields that the route implies, each given as name=value, and returns their names.
func (c *Call) setFixedFields(values []string) map[string]bool {
	fixed := map[string]bool{}
	for _, v := range values {
		name, value, _ := strings.Cut(v, "=")
		if err := SetText(c.fixed, c.Method.Input().Fields().ByName(protoreflect.Name(name)), value); err != nil {
			panic(fmt.Sprintf("admin: %s: %v", c.RPC, err))
		}
		fixed[name] = true
	}
	return fixed
}

// assignFields assigns each request field to the path, the query or the body.
func (c *Call) assignFields(query []string, fixed map[string]bool) {
	parameters := c.Parameters()
	inQuery := c.Verb == "GET" || c.Verb == "DELETE"
	named := map[string]bool{}
	for _, name := range query {
		named[name] = true
	}
	for i, f := range fieldsOf(c.Method.Input()) {
		switch name := string(f.Name()); {
		case i < len(parameters):
			c.InPath = append(c.InPath, f)
		case fixed[name]:
		case inQuery || named[name]:
			c.InQuery = append(c.InQuery, f)
		case c.File && len(c.InBody) > 0: // a raw body provides only one field
		default:
			c.InBody = append(c.InBody, f)
		}
	}
}

// Parameters returns the names of the path's parameters.
func (c *Call) Parameters() (names []string) {
	for part := range strings.SplitSeq(c.Path, "/") {
		if name, ok := strings.CutPrefix(part, "{"); ok {
			names = append(names, strings.TrimSuffix(name, "}"))
		}
	}
	return names
}

// NewRequest returns an empty request.
func (c *Call) NewRequest() proto.Message { return newMessage(c.Method.Input()) }

// SetPath sets the request fields that the route implies, and those given by its path parameters.
func (c *Call) SetPath(request proto.Message, values []string) error {
	proto.Merge(request, c.fixed)
	for i, name := range c.Parameters() {
		f := c.InPath[i]
		if f.Kind() != protoreflect.Uint32Kind {
			if err := SetText(request, f, values[i]); err != nil {
				return err
			}
			continue
		}
		n, err := strconv.ParseUint(values[i], 10, 32)
		if err != nil {
			return invalidField(name, "%.80q is not a valid %s number", values[i], name)
		}
		request.ProtoReflect().Set(f, protoreflect.ValueOfUint32(uint32(n)))
	}
	return nil
}

// SetFile adds text to the request as its only file.
func (c *Call) SetFile(request proto.Message, text []byte) {
	files := request.ProtoReflect().Mutable(c.InBody[0]).List()
	file := files.AppendMutable().Message()
	file.Set(file.Descriptor().Fields().ByName("text"), protoreflect.ValueOfBytes(text))
}

// Topic returns the target of the permission that a request needs, such as a topic, or nil if there is none.
func (c *Call) Topic(request proto.Message) []byte {
	if c.topic == nil {
		return nil
	}
	name := request.ProtoReflect().Get(c.topic).String()
	if c.prefix != "" {
		name = c.prefix + cmp.Or(name, "*") // an empty name selects all
	}
	return []byte(name)
}

// fieldsOf returns the fields of a message in declaration order.
func fieldsOf(m protoreflect.MessageDescriptor) []protoreflect.FieldDescriptor {
	list := make([]protoreflect.FieldDescriptor, m.Fields().Len())
	for i := range list {
		list[i] = m.Fields().Get(i)
	}
	return list
}
