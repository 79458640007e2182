package compat

import (
	"go/ast"
	"go/token"
	"go/types"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var (
	variableName     = regexp.MustCompile(`^[A-Z]{3,}(_[A-Z]+)+_*$`)
	peerCallName     = regexp.MustCompile(`^[a-z]+([./][a-z_]+)*$`)
	peerCallConstant = regexp.MustCompile(`(?i)method|^ask`)
	// peerMethodDeclarer matches a generic function or type that declares a call between nodes, as in
	// peer.NewMethod[Request, Response]("name").
	peerMethodDeclarer = regexp.MustCompile(`Method$`)
	systemEventType    = regexp.MustCompile(`^(gesta|cursor)\.[a-z_]+$`)
	reasonValue        = regexp.MustCompile(`^[a-z_]+$`)
)

// frozenLiterals returns, by kind, the string literals that other programs and nodes depend on: the variables and the
// Protobuf fields and methods of the "gesta as" modes, the names of calls between nodes, the types of system
// events, and the reasons of errors.
func frozenLiterals(tree *sourceTree) map[string][]string {
	all := map[string][]string{}
	add := func(kind string, e ast.Node, pattern *regexp.Regexp) {
		if value, ok := stringOf(e); ok && pattern.MatchString(value) {
			all[kind] = append(all[kind], value)
		}
	}
	protocol := regexp.MustCompile(`^protobuf:|^/[\w.]+/\w+$`)
	for _, p := range tree.packages {
		compat := strings.Contains(p.ImportPath, "/internal/compat/")
		for _, file := range p.syntax {
			generated := strings.HasSuffix(tree.files.File(file.Pos()).Name(), ".pb.go")
			for n := range ast.Preorder(file) {
				if compat && generated {
					add("Protobuf field or method", n, protocol)
				} else if compat {
					add("variable or value", n, variableName)
				}
				switch n := n.(type) {
				case *ast.ValueSpec:
					if len(n.Values) == 1 && peerCallConstant.MatchString(n.Names[0].Name) {
						add("peer call", n.Values[0], peerCallName)
					} else if len(n.Values) == 1 {
						add("event type", n.Values[0], systemEventType)
					}
				case *ast.CallExpr:
					if f, ok := n.Fun.(*ast.IndexListExpr); ok && len(n.Args) > 0 && peerMethodDeclarer.MatchString(types.ExprString(f.X)) {
						add("peer call", n.Args[0], peerCallName)
					}
					if f, ok := n.Fun.(*ast.SelectorExpr); ok && f.Sel.Name == "With" && len(n.Args) == 2 {
						if key, _ := stringOf(n.Args[0]); key == "reason" {
							add("error reason", n.Args[1], reasonValue)
						}
					}
				}
			}
		}
	}
	for kind := range all {
		all[kind] = slices.Compact(slices.Sorted(slices.Values(all[kind])))
	}
	return all
}

// stringLiterals returns the set of all string literals, including struct tags.
func stringLiterals(tree *sourceTree) map[string]bool {
	all := map[string]bool{}
	for _, p := range tree.packages {
		for _, file := range p.syntax {
			for n := range ast.Preorder(file) {
				if value, ok := stringOf(n); ok {
					all[value] = true
				}
			}
		}
	}
	return all
}

func stringOf(n ast.Node) (string, bool) {
	literal, ok := n.(*ast.BasicLit)
	if !ok || literal.Kind != token.STRING {
		return "", false
	}
	value, err := strconv.Unquote(literal.Value)
	return value, err == nil
}
