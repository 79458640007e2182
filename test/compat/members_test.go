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
	forEachReleaseThat(t, release.hasResources, func(t *testing.T, r release) {
		var recorded map[string][]string
		r.decode(t, "members.json", &recorded)
		// These members are parsed without a struct. The transaction tests of package http send each of them.
		delete(recorded, "server/http.transactionCommand")
		// These decoded one member of resource.Subscription or resource.View, which are checked themselves.
		delete(recorded, "resource.{expected_delay}")
		delete(recorded, "resource.{state_version}")
		// These decoded only the result of a catalog query in the same file, which connector/sqltable replaces.
		for name := range recorded {
			if strings.Contains(name, "/postgres.{Array,Arrays,") || strings.Contains(name, "/postgres.{Columns,Indexes,OID,") {
				delete(recorded, name)
			}
		}
		successors := successorsByName(recorded, structs)
		for _, name := range unmatched(recorded, structs) {
			report(t, fmt.Sprintf("no struct has the JSON members of %s: %s (the type of that name now has %s); "+
				"keep the old name in a json tag", name, recorded[name], structs[successors[name]]))
		}
	})
	var names map[string][]string
	previous.decode(t, "literals.json", &names)
	for kind, values := range names {
		for _, value := range values {
			if !literals[value] {
				report(t, fmt.Sprintf("%s %q no longer occurs in the source", kind, value))
			}
		}
	}
}

func TestUnmatchedStructs(t *testing.T) {
	recorded := map[string][]string{"a.One": {"ID"}, "a.Two": {"ID", "Last"}}
	for name, c := range map[string]struct {
		current map[string][]string
		want    []string
	}{
		"types renamed":          {map[string][]string{"b.X": {"ID", "Last"}, "b.Y": {"ID"}}, nil},
		"member added":           {map[string][]string{"a.One": {"ID", "New"}, "a.Two": {"ID", "Last"}}, nil},
		"member renamed":         {map[string][]string{"a.One": {"Number"}, "a.Two": {"ID", "Last"}}, []string{"a.One"}},
		"both renamed":           {map[string][]string{"b.X": {"ID", "Last"}, "b.Y": {"Number"}}, []string{"a.One"}},
		"moved with a lookalike": {map[string][]string{"x/a.One": {"N"}, "x/a.Two": {"ID", "Last"}, "c.One": {"ID"}}, []string{"a.One"}},
		"split with a lookalike": {map[string][]string{"b.one": {"ID"}, "b.two": {"ID", "N"}, "c.Z": {"ID", "Last"}}, []string{"a.Two"}},
		"name used elsewhere":    {map[string][]string{"b.One": {"N"}, "b.X": {"ID"}, "a.Two": {"ID", "Last"}}, nil},
		"lookalike added":        {map[string][]string{"a.One": {"N"}, "a.Two": {"ID", "Last"}, "c.Z": {"ID"}}, []string{"a.One"}},
	} {
		if got := unmatched(recorded, c.current); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}

// successorsByName maps recorded structs to the current structs that their names identify. It tries the whole name,
// then the package's last path element with the type name, and then the type name alone. The last two ignore case,
// because a move may export a type. A key counts only if one recorded and one current struct have it. Unrelated types
// often have the same name, so the type name alone also requires a common member.
func successorsByName(recorded, current map[string][]string) map[string]string {
	successors, taken := map[string]string{}, map[string]bool{}
	for step, key := range []func(string) string{
		func(name string) string { return name },
		func(name string) string { return strings.ToLower(path.Base(name)) },
		func(name string) string { return strings.ToLower(path.Ext(name)) },
	} {
		was, now := map[string][]string{}, map[string][]string{}
		for name := range recorded {
			was[key(name)] = append(was[key(name)], name)
		}
		for name := range current {
			now[key(name)] = append(now[key(name)], name)
		}
		for k, names := range was {
			if len(names) != 1 || len(now[k]) != 1 {
				continue
			}
			from, to := names[0], now[k][0]
			related := step < 2 || slices.ContainsFunc(recorded[from], func(m string) bool { return slices.Contains(current[to], m) })
			if related && successors[from] == "" && !taken[to] {
				successors[from], taken[to] = to, true
			}
		}
	}
	return successors
}

// unmatched returns the recorded structs that have lost a member. A struct is compared with its successor by name.
// If it has none, it is paired with a distinct struct that has all of its members and is not a successor.
func unmatched(recorded, current map[string][]string) (lost []string) {
	successors := successorsByName(recorded, current)
	covers := func(now, was string) bool {
		return !slices.ContainsFunc(recorded[was], func(m string) bool { return !slices.Contains(current[now], m) })
	}
	candidates, owner := slices.Sorted(maps.Keys(current)), map[string]string{}
	for _, now := range successors {
		candidates = slices.DeleteFunc(candidates, func(name string) bool { return name == now })
	}
	var pair func(was string, tried map[string]bool) bool // searches an augmenting path
	pair = func(was string, tried map[string]bool) bool {
		for _, now := range candidates {
			if tried[now] || !covers(now, was) {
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
		if now, named := successors[was]; named && !covers(now, was) || !named && !pair(was, map[string]bool{}) {
			lost = append(lost, was)
		}
	}
	return lost
}

// jsonStructs returns the JSON member names of every struct that may be passed to encoding/json, by type name.
// Resource YAML is decoded through the same tags.
//
// It finds the structs that have a json tag, that are the request or response of a peer method, or that are passed as
// any to encoding/json or to a package of this module that imports it. In the packages that import encoding/json, it
// also finds those that any function of this module takes or returns as any, or that instantiate a generic function
// of the package. It adds all structs that these contain.
func jsonStructs(t *testing.T, tree *sourceTree) map[string][]string {
	c, encoders := structCollector{}, map[string]bool{"encoding/json": true}
	for _, p := range tree.packages { // dependencies come first
		encodes := slices.Contains(p.Imports, "encoding/json")
		encoders[p.ImportPath] = encodes
		info := tree.typeCheck(t, p)
		for _, o := range info.Defs {
			if name, ok := o.(*types.TypeName); ok && hasTag(name.Type(), "json") {
				c.add(name.Type(), p.ImportPath)
			}
		}
		for id, instance := range info.Instances {
			f, ok := info.Uses[id].(*types.Func)
			if ok && encodes && f.Pkg().Path() == p.ImportPath || peerMethodDeclarer.MatchString(id.Name) {
				for argument := range instance.TypeArgs.Types() {
					c.add(argument, p.ImportPath)
				}
			}
		}
		mayEncode := func(path string) bool { return encoders[path] || encodes && strings.HasPrefix(path, module) }
		for _, file := range p.syntax {
			for _, e := range encodedExpressions(file, info, mayEncode, encodes) {
				c.add(info.TypeOf(e), p.ImportPath)
			}
		}
	}
	return c
}

// encodedExpressions returns the expressions that are converted to any by a call to a package that mayEncode selects
// or, if returns is set, by a return statement. Variadic arguments are left out, because they are formatted.
func encodedExpressions(file *ast.File, info *types.Info, mayEncode func(path string) bool, returns bool) (all []ast.Expr) {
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
			if s, ok := info.TypeOf(n.Fun).(*types.Signature); ok && mayEncode(packageOf(n.Fun, info)) {
				count := s.Params().Len()
				if s.Variadic() {
					count--
				}
				collect(n.Args, s.Params(), count)
			}
		case *ast.ReturnStmt:
			if returns {
				results := enclosingFunction(stack, info).Results()
				collect(n.Results, results, results.Len())
			}
		}
		return true
	})
	return all
}

// packageOf returns the path of the package that declares a called function, or "" if it is not known.
func packageOf(callee ast.Expr, info *types.Info) string {
	if selector, ok := callee.(*ast.SelectorExpr); ok {
		callee = selector.Sel
	}
	id, ok := callee.(*ast.Ident)
	if !ok || info.Uses[id] == nil || info.Uses[id].Pkg() == nil {
		return ""
	}
	return info.Uses[id].Pkg().Path()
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

func hasTag(t types.Type, key string) bool {
	s, ok := t.Underlying().(*types.Struct)
	for i := 0; ok && i < s.NumFields(); i++ {
		if _, tagged := reflect.StructTag(s.Tag(i)).Lookup(key); tagged {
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
		if hasTag(u, "cmd") || hasTag(u, "env") || hasTag(u, "protobuf") {
			return // commands and Protobuf messages have their own checks
		}
		for _, method := range []string{"MarshalJSON", "MarshalPeer"} {
			if custom, _, _ := types.LookupFieldOrMethod(t, true, nil, method); custom != nil {
				return // what the method passes to encoding/json is found there
			}
		}
		members := jsonMembers(u)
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
