package compat

import (
	"bytes"
	"encoding/json"
	"fmt"
	"go/constant"
	"go/format"
	"go/importer"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// recordAPI writes a program that uses every exported name of the public packages in the source directory.
func recordAPI(t *testing.T, source, into string) {
	packages := publicPackages(t, source)
	if err := errorsOf(os.RemoveAll(into), os.MkdirAll(into, 0o755)); err != nil {
		t.Fatal(err)
	}
	for _, p := range packages {
		text, err := format.Source(generateUsage(p))
		if err != nil {
			t.Fatalf("%s: %v", p.Path(), err)
		}
		name := strings.ReplaceAll(strings.TrimPrefix(strings.TrimPrefix(p.Path(), module), "/"), "/", "_")
		if name == "" {
			name = "gesta"
		}
		if err := os.WriteFile(filepath.Join(into, name+".go"), text, 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

const module = "github.com/gesta-db/gesta"

// publicPackages returns the packages that other programs can import: the root, client, api, gestatest and views.
func publicPackages(t *testing.T, source string) (public []*types.Package) {
	list := exec.CommandContext(t.Context(), "go", "list", "-trimpath", "-export", "-deps", "-json=ImportPath,Export", ".", "./client/...", "./api/...", "./gestatest/...", "./views/...")
	list.Dir, list.Stderr = source, os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	exports := map[string]string{}
	for lines := json.NewDecoder(bytes.NewReader(out)); ; {
		var p struct{ ImportPath, Export string }
		if err := lines.Decode(&p); err == io.EOF {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		exports[p.ImportPath] = p.Export
	}
	imports := importer.ForCompiler(positions, "gc", func(path string) (io.ReadCloser, error) { return os.Open(exports[path]) })
	for _, path := range slices.Sorted(maps.Keys(exports)) {
		rest, ours := strings.CutPrefix(path, module)
		if !ours || strings.Contains(rest, "/internal/") || strings.HasPrefix(rest, "/test/") {
			continue
		}
		p, err := imports.Import(path)
		if err != nil {
			t.Fatal(err)
		}
		public = append(public, p)
	}
	return public
}

var positions = token.NewFileSet()

// usageWriter generates the part of the program that uses one package.
type usageWriter struct {
	bytes.Buffer
	imports map[string]string // package names by import path
}

func generateUsage(p *types.Package) []byte {
	u := usageWriter{imports: map[string]string{}}
	for _, name := range p.Scope().Names() {
		if o := p.Scope().Lookup(name); o.Exported() {
			u.object(o)
		}
	}
	var whole bytes.Buffer
	fmt.Fprintf(&whole, "// Code generated from %s as it was released. DO NOT EDIT.\n\npackage api\n\nimport (\n", p.Path())
	for _, path := range slices.Sorted(maps.Keys(u.imports)) {
		fmt.Fprintf(&whole, "%s %q\n", u.imports[path], path)
	}
	fmt.Fprintf(&whole, ")\n%s", u.Bytes())
	return whole.Bytes()
}

func (u *usageWriter) line(format string, values ...any) { fmt.Fprintf(u, format+"\n", values...) }

// qualifier returns the name to use for a package, and adds it to the imports.
func (u *usageWriter) qualifier(p *types.Package) string {
	if u.imports[p.Path()] == "" {
		name := p.Name()
		for i := 2; slices.Contains(slices.Collect(maps.Values(u.imports)), name); i++ {
			name = fmt.Sprint(p.Name(), i)
		}
		u.imports[p.Path()] = name
	}
	return u.imports[p.Path()]
}

func (u *usageWriter) text(t types.Type) string {
	return syntheticName.ReplaceAllString(types.TypeString(t, u.qualifier), "_")
}

// syntheticName matches the names that the compiler assigns to the results of a function that ranges over a function.
var syntheticName = regexp.MustCompile(`#rv\d+`)

// private matches an unexported type name, which other packages cannot refer to.
var private = regexp.MustCompile(`\w\.[a-z]`)

// typed returns the type for a declaration, or "" if it contains an unexported name and must be inferred.
func (u *usageWriter) typed(pointer string, t types.Type) string {
	if text := u.text(t); !private.MatchString(text) {
		return " " + pointer + text
	}
	return ""
}

func (u *usageWriter) object(o types.Object) {
	name := u.qualifier(o.Pkg()) + "." + o.Name()
	switch o := o.(type) {
	case *types.Const:
		u.constant(name, o)
	case *types.Var:
		u.line("\nvar _%s = &%s", u.typed("*", o.Type()), name)
	case *types.Func:
		s := o.Signature()
		declared, given := u.parameters(s.TypeParams())
		plain := types.NewSignatureType(nil, nil, nil, s.Params(), s.Results(), s.Variadic())
		u.line("\nfunc _%s() { var _%s = %s%s }", declared, u.typed("", plain), name, given)
	case *types.TypeName:
		u.typeName(name, o)
	}
}

// constant checks a constant's type and value. A changed value produces a duplicate map key, which does not compile.
func (u *usageWriter) constant(name string, o *types.Const) {
	typ := ""
	if b, ok := o.Type().(*types.Basic); !ok || b.Info()&types.IsUntyped == 0 {
		typ = u.text(o.Type())
	}
	value := o.Val().ExactString()
	if o.Val().Kind() == constant.Float {
		value = o.Val().String()
	}
	u.line("\nconst _ %s = %s", typ, name)
	u.line("var _ = map[bool]string{false: `the value of %s changed`, %s == %s: ``}", name, name, value)
}

// parameters returns a list of type parameters in two forms: as a declaration and as type arguments.
func (u *usageWriter) parameters(list *types.TypeParamList) (declared, given string) {
	var d, g []string
	for p := range list.TypeParams() {
		d = append(d, p.Obj().Name()+" "+u.text(p.Constraint()))
		g = append(g, p.Obj().Name())
	}
	if len(d) == 0 {
		return "", ""
	}
	return "[" + strings.Join(d, ", ") + "]", "[" + strings.Join(g, ", ") + "]"
}

func (u *usageWriter) typeName(name string, o *types.TypeName) {
	if a, ok := o.Type().(*types.Alias); ok && o.IsAlias() {
		declared, given := u.parameters(a.TypeParams())
		u.line("\nfunc _%s() { var _ *%s = (*%s%s)(nil) }", declared, u.text(a.Rhs()), name, given)
		return
	}
	named := o.Type().(*types.Named)
	declared, given := u.parameters(named.TypeParams())
	if i, ok := named.Underlying().(*types.Interface); ok && !i.IsMethodSet() {
		if declared == "" { // a generic constraint is checked through the functions that use it
			u.line("\nfunc _[_ %s]() {}", name)
		}
		return
	}
	u.line("\nfunc _%s(v *%s%s) {", declared, name, given)
	switch t := named.Underlying().(type) {
	case *types.Struct:
		for f := range t.Fields() {
			if f.Exported() {
				u.line("var _%s = &v.%s", u.typed("*", f.Type()), f.Name())
			}
		}
	case *types.Interface:
	default:
		if text := u.text(t); !private.MatchString(text) {
			u.line("*v = %s%s((%s)(*v))", name, given, text)
		}
	}
	if types.Comparable(named) && !types.IsInterface(named) {
		u.line("_ = *v == *v")
	}
	u.methods(name+given, named)
	u.line("}")
	if i, ok := named.Underlying().(*types.Interface); ok && implementable(o, i) {
		u.implementation(name, o.Name(), i)
	}
}

// methods uses each method as a method expression, with a pointer receiver only if the method requires one.
func (u *usageWriter) methods(name string, named *types.Named) {
	values, all := types.NewMethodSet(named), types.NewMethodSet(types.NewPointer(named))
	if types.IsInterface(named) {
		all = values
	}
	for m := range all.Methods() {
		if !m.Obj().Exported() {
			continue
		}
		receiver := "(*" + name + ")"
		if values.Lookup(m.Obj().Pkg(), m.Obj().Name()) != nil {
			receiver = name
		}
		s := m.Type().(*types.Signature)
		params := []*types.Var{types.NewParam(0, nil, "", types.Typ[types.Invalid])}
		for p := range s.Params().Variables() {
			params = append(params, types.NewParam(0, nil, "", p.Type()))
		}
		text := u.text(types.NewSignatureType(nil, nil, nil, types.NewTuple(params...), s.Results(), s.Variadic()))
		if private.MatchString(text) {
			text = ""
		}
		u.line("var _ %s = %s.%s", strings.Replace(text, "invalid type", receiver, 1), receiver, m.Obj().Name())
	}
}

// implementable reports whether other programs may implement an interface, in which case it must not gain methods.
// Generated interfaces are exempt, because they grow with the protocol.
func implementable(o types.Object, i *types.Interface) bool {
	for m := range i.Methods() {
		if !m.Exported() {
			return false
		}
	}
	return i.IsMethodSet() && !strings.HasSuffix(positions.Position(o.Pos()).Filename, ".pb.go")
}

func (u *usageWriter) implementation(name, short string, i *types.Interface) {
	own := "own" + short
	u.line("\ntype %s struct{}\n\nvar _ %s = %s{}\n", own, name, own)
	for m := range i.Methods() {
		signature := strings.TrimPrefix(u.text(m.Signature()), "func")
		u.line("func (%s) %s%s { panic(`it is only compiled`) }", own, m.Name(), signature)
	}
}
