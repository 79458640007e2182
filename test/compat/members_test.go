package compat

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

// TestSerializedNames checks the names that reach disk, another node or another program, without running anything.
// Many structs have no JSON tags, so renaming one of their Go fields would change a format.
func TestSerializedNames(t *testing.T) {
	testkit.Slow(t, "type-checks the module")
	t.Parallel()
	tree := loadSource(t, "../..")
	structs, literals := jsonStructs(t, tree), stringLiterals(tree)
	forEachReleaseWithResources(t, func(t *testing.T, r release) {
		var recorded map[string][]string
		r.decode(t, "members.json", &recorded)
		for _, name := range unmatched(recorded, structs) {
			r.report(t, fmt.Sprintf("no struct has the JSON members of %s: %s (the type of that name now has %s); "+
				"keep the old name in a json tag", name, recorded[name], structs[name]))
		}
		var names map[string][]string
		r.decode(t, "literals.json", &names)
		for kind, values := range names {
			for _, value := range values {
				if !literals[value] {
					r.report(t, fmt.Sprintf("%s %q no longer occurs in the source", kind, value))
				}
			}
		}
	})
}

func TestUnmatchedStructs(t *testing.T) {
	recorded := map[string][]string{"a.One": {"ID"}, "a.Two": {"ID", "Last"}}
	for name, c := range map[string]struct {
		current map[string][]string
		want    []string
	}{
		"types renamed":   {map[string][]string{"b.X": {"ID", "Last"}, "b.Y": {"ID"}}, nil},
		"member added":    {map[string][]string{"a.One": {"ID", "New"}, "a.Two": {"ID", "Last"}}, nil},
		"member renamed":  {map[string][]string{"a.One": {"Number"}, "a.Two": {"ID", "Last"}}, []string{"a.One"}},
		"both renamed":    {map[string][]string{"b.X": {"ID", "Last"}, "b.Y": {"Number"}}, []string{"a.One"}},
		"lookalike added": {map[string][]string{"a.One": {"N"}, "a.Two": {"ID", "Last"}, "c.Z": {"ID"}}, []string{"a.One"}},
	} {
		if got := unmatched(recorded, c.current); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// unmatched returns the recorded structs that have lost a member. A struct that still has its Go name is compared with
// itself. The others may have been renamed or moved, so each is paired with a distinct struct that has all of its
// members and whose name is new.
func unmatched(recorded, current map[string][]string) (lost []string) {
	covers := func(now, was string) bool {
		return !slices.ContainsFunc(recorded[was], func(m string) bool { return !slices.Contains(current[now], m) })
	}
	candidates, owner := slices.Sorted(maps.Keys(current)), map[string]string{}
	var pair func(was string, tried map[string]bool) bool // searches an augmenting path
	pair = func(was string, tried map[string]bool) bool {
		for _, now := range candidates {
			if recorded[now] != nil || tried[now] || !covers(now, was) {
				continue
			}
			tried[now] = true
			if owner[now] == "" || pair(owner[now], tried) {
				owner[now] = was
				return true
			}
		}
		return false
	}
	largestFirst := slices.SortedFunc(maps.Keys(recorded), func(a, b string) int {
		return cmp.Or(len(recorded[b])-len(recorded[a]), cmp.Compare(a, b))
	})
	for _, was := range largestFirst {
		if current[was] != nil && !covers(was, was) || current[was] == nil && !pair(was, map[string]bool{}) {
			lost = append(lost, was)
		}
	}
	return lost
}

// jsonStructs returns the JSON member names of every struct that may be passed to encoding/json, by type name.
// Resource YAML is decoded through the same tags.
//
// It finds the structs that have a json tag and, in packages that import encoding/json, those that are passed to it,
// that a function of this module takes or returns as any, or that instantiate a generic function of the package. It
// adds all structs that these contain.
func jsonStructs(t *testing.T, tree *sourceTree) map[string][]string {
	c := structCollector{}
	for _, p := range tree.packages {
		if !slices.Contains(p.Imports, "encoding/json") {
			continue
		}
		info := tree.typeCheck(t, p)
		for _, o := range info.Defs {
			if name, ok := o.(*types.TypeName); ok && hasJSONTag(name.Type()) {
				c.add(name.Type(), p.ImportPath)
			}
		}
		for id, instance := range info.Instances {
			if f, ok := info.Uses[id].(*types.Func); ok && f.Pkg().Path() == p.ImportPath {
				for argument := range instance.TypeArgs.Types() {
					c.add(argument, p.ImportPath)
				}
			}
		}
		for _, file := range p.syntax {
			for _, e := range encodedExpressions(file, info) {
				c.add(info.TypeOf(e), p.ImportPath)
			}
		}
	}
	return c
}

// encodedExpressions returns the expressions that are converted to any by a return statement or by a call to
// encoding/json or to this module. Variadic arguments are left out, because they are formatted.
func encodedExpressions(file *ast.File, info *types.Info) (all []ast.Expr) {
	collect := func(values []ast.Expr, declared *types.Tuple, count int) {
		for i := range min(len(values), count) {
			if to, ok := declared.At(i).Type().Underlying().(*types.Interface); ok && to.Empty() {
				all = append(all, values[i])
			}
		}
	}
	ast.PreorderStack(file, nil, func(n ast.Node, stack []ast.Node) bool {
		switch n := n.(type) {
		case *ast.CallExpr:
			if s, ok := info.TypeOf(n.Fun).(*types.Signature); ok && mayEncode(n.Fun, info) {
				count := s.Params().Len()
				if s.Variadic() {
					count--
				}
				collect(n.Args, s.Params(), count)
			}
		case *ast.ReturnStmt:
			results := enclosingFunction(stack, info).Results()
			collect(n.Results, results, results.Len())
		}
		return true
	})
	return all
}

func mayEncode(callee ast.Expr, info *types.Info) bool {
	if selector, ok := callee.(*ast.SelectorExpr); ok {
		callee = selector.Sel
	}
	id, ok := callee.(*ast.Ident)
	if !ok || info.Uses[id] == nil || info.Uses[id].Pkg() == nil {
		return false
	}
	from := info.Uses[id].Pkg().Path()
	return from == "encoding/json" || strings.HasPrefix(from, module)
}

func enclosingFunction(stack []ast.Node, info *types.Info) *types.Signature {
	for _, n := range slices.Backward(stack) {
		switch n := n.(type) {
		case *ast.FuncLit:
			return info.TypeOf(n).(*types.Signature)
		case *ast.FuncDecl:
			return info.TypeOf(n.Name).(*types.Signature)
		}
	}
	panic("return statement outside a function")
}

func hasJSONTag(t types.Type) bool {
	s, ok := t.Underlying().(*types.Struct)
	for i := 0; ok && i < s.NumFields(); i++ {
		if _, tagged := reflect.StructTag(s.Tag(i)).Lookup("json"); tagged {
			return true
		}
	}
	return false
}

// structCollector maps the name of a struct type to its sorted JSON member names.
type structCollector map[string][]string

// add collects the structs that are reachable from t, which the package at path from uses.
func (c structCollector) add(t types.Type, from string) {
	named, _ := types.Unalias(t).(*types.Named)
	if named != nil {
		p := named.Obj().Pkg()
		if p == nil || !strings.HasPrefix(p.Path(), module) || strings.HasPrefix(p.Path(), module+"/api/gesta/") {
			return // buf checks the generated messages
		}
		from = p.Path()
	}
	switch u := t.Underlying().(type) {
	case *types.Tuple: // the results of a call that is returned as a whole
		c.add(u.At(0).Type(), from)
	case interface{ Elem() types.Type }:
		c.add(u.Elem(), from)
	case *types.Struct:
		members := jsonMembers(u)
		if custom, _, _ := types.LookupFieldOrMethod(t, true, nil, "MarshalJSON"); custom != nil {
			return // what the method passes to encoding/json is found there
		}
		names := slices.Sorted(maps.Keys(members))
		name := strings.TrimPrefix(path.Join(".", strings.TrimPrefix(from, module)), "internal/") + "."
		if named != nil && named.Obj().Parent() == named.Obj().Pkg().Scope() {
			name += named.Obj().Name()
		} else { // anonymous or local, so only its members identify it
			name += "{" + strings.Join(names, ",") + "}"
		}
		if len(names) == 0 || c[name] != nil {
			return
		}
		c[name] = names
		for _, member := range members {
			c.add(member, from)
		}
	}
}

// jsonMembers returns the types of the members that encoding/json writes for s, including promoted fields.
func jsonMembers(s *types.Struct) map[string]types.Type {
	members := map[string]types.Type{}
	for i := range s.NumFields() {
		f := s.Field(i)
		name, _, _ := strings.Cut(reflect.StructTag(s.Tag(i)).Get("json"), ",")
		inner := f.Type().Underlying()
		if pointer, ok := inner.(*types.Pointer); ok {
			inner = pointer.Elem().Underlying()
		}
		if embedded, ok := inner.(*types.Struct); ok && f.Embedded() && name == "" {
			maps.Copy(members, jsonMembers(embedded))
		} else if f.Exported() && name != "-" {
			members[cmp.Or(name, f.Name())] = f.Type()
		}
	}
	return members
}
