// Code generated from github.com/gesta-db/gesta/client/conformance as it was released. DO NOT EDIT.

package api

import (
	context "context"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	conformance "github.com/gesta-db/gesta/client/conformance"
	io "io"
	net "net"
	time "time"
)

func _(v *conformance.Call) {
	var _ func(*conformance.Call, context.Context) (conformance.Message, error) = (*conformance.Call).Next
}

func _(v *conformance.ClientScript) {
	var _ *string = &v.Name
}

func _() { var _ func() ([]conformance.ClientScript, error) = conformance.ClientScripts }

func _(v *conformance.Driver) {
	var _ *time.Duration = &v.Timeout
	var _ *func() (net.Listener, error) = &v.Listen
	var _ *func(script conformance.ClientScript, feature string) = &v.OnSkip
	var _ func(*conformance.Driver, context.Context, string, map[string]any) (map[string]any, error) = (*conformance.Driver).Do
	var _ func(*conformance.Driver, context.Context, conformance.ClientScript) error = (*conformance.Driver).Play
	var _ func(*conformance.Driver, string, map[string]any) (*conformance.Call, error) = (*conformance.Driver).Start
}

func _(v *conformance.Message) {
	var _ *uint64 = &v.ID
	var _ *map[string]any = &v.Item
	var _ *map[string]any = &v.Result
	var _ *map[string]any = &v.Error
	var _ func(conformance.Message) string = conformance.Message.String
}

func _() { var _ func() (*conformance.Server, error) = conformance.New }

func _() { var _ func(in io.Writer, out io.Reader) *conformance.Driver = conformance.NewDriver }

func _() { var _ func(l net.Listener) *conformance.Server = conformance.NewServer }

func _() { var _ func(name string, text string) (_ conformance.Script, _ error) = conformance.Parse }

func _() {
	var _ func(name string, text string) (_ conformance.ClientScript, _ error) = conformance.ParseClient
}

func _(v *conformance.Script) {
	var _ *string = &v.Name
}

func _() { var _ func() ([]conformance.Script, error) = conformance.Scripts }

func _(v *conformance.Server) {
	var _ *time.Duration = &v.Timeout
	var _ *time.Duration = &v.Patience
	_ = *v == *v
	var _ func(*conformance.Server) string = (*conformance.Server).Addr
	var _ func(*conformance.Server) = (*conformance.Server).Close
	var _ func(*conformance.Server, func(script conformance.Script, command string)) = (*conformance.Server).OnSkip
	var _ func(*conformance.Server, context.Context, conformance.Script) error = (*conformance.Server).Play
}

func _(v *conformance.Stateless) {
	var _ **gestav1.Hello = &v.Hello
	var _ *func(ctx context.Context, task *gestav1.Task) (*gestav1.Result, error) = &v.Execute
	var _ func(*conformance.Stateless, context.Context, conformance.Script) (skipped string, err error) = (*conformance.Stateless).Play
}
