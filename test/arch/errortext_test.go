package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"unicode"
)

// ownText lists the files and functions that may search Gesta's own messages, with the reason.
var ownText = map[string]string{
	"internal/base/errs/wiretext/wiretext.go": "released formats have no field for these facts",
	"client/wiretext.go":                      "recognizes the errors of older nodes",

	// These only edit a message for its reader, and decide nothing else.
	"internal/base/errs/errfield/errfield.go":      "replaces the values of an error's details",
	"internal/compat/committed.forEntities":        "replaces the value of the field detail",
	"internal/compat/committed/wording.go":         "translates messages into Committed's terms",
	"internal/subscription/lane.recordHoldFailure": "avoids showing the same text twice",
	"internal/subscription/runner.withName":        "fills in a name that may change while a lane is stopped",
	"options.go":                                   "translates flags into the options of an embedded node",
}

// foreignText lists the functions that match the messages of another product, with its name.
var foreignText = map[string]string{
	"client.connectionBroke":     "gRPC",
	"client.errorOf":             "gRPC",
	"client.exceedsMessageLimit": "gRPC",
	"client.hint":                "gRPC",
	"client.httpStatusOf":        "gRPC",
	"client.neverSent":           "gRPC",
	"client.notProcessed":        "gRPC",
	"internal/cli.parseHints":    "Kong",
	"internal/compat/chiefofstate/writehandler.IsTimeout":   "Chief of State's protocol",
	"internal/compat/chiefofstate/writehandler.clientError": "gRPC",
	"internal/compat/committed/document.decode":             "TOML",
	"internal/connector/postgres.failsAuthentication":       "PostgreSQL",
	"internal/filter.advice":                                "CEL",
	"internal/filter.explain":                               "CEL",
	"internal/filter.missing":                               "CEL",
	"internal/filter.summary":                               "CEL",
	"internal/mirror.explainCast":                           "the target database",
	"internal/mirror/mysql.withWriter":                      "MySQL",
	"internal/node.readYAML":                                "YAML",
	"internal/resource.explainSyntaxError":                  "YAML",
	"internal/resource.hintForLine":                         "YAML",
	"internal/schema.FromJSON":                              "ProtoJSON",
	"internal/schema.explain":                               "JSON Schema",
	"internal/schema.parseError":                            "ProtoJSON",
	"internal/server/transport.CallAddr":                    "gRPC",
	"internal/server/transport.describeError":               "gRPC",
	"internal/server/transport.isRefusal":                   "gRPC",
	"internal/source/derived.newMapping":                    "CEL",
	"internal/source/mysql.begin":                           "MySQL",
	"internal/source/mysql.classify":                        "MySQL",
	"internal/source/mysql.dial":                            "MySQL",
	"internal/source/postgres.walRemoved":                   "PostgreSQL",
	"internal/subscription/sink/mysql.Diagnose":             "MySQL",
	"internal/subscription/sink/mysql.ViolatedForeignKey":   "MySQL",
	"internal/subscription/sink/mysql.hint":                 "MySQL",
	"internal/subscription/sink/redis.failure":              "Redis",
	"internal/subscription/sink/sqlite.failure":             "SQLite",
	"internal/view/query.describeMistake":                   "SQLite",
	"internal/view/query.withPlainNames":                    "SQLite",
	"internal/view/query.missingName":                       "SQLite",
}

// TestNoCodeMatchesErrorText checks that rewording a message cannot change behavior.
func TestNoCodeMatchesErrorText(t *testing.T) {
	allowed := maps.Clone(foreignText)
	maps.Copy(allowed, ownText)
	unused := maps.Clone(allowed)
	forEachSource(t, func(s source) {
		isTestCode := s.test() || within(s.pkg(), "test") || within(s.pkg(), "bench") || strings.HasSuffix(s.pkg(), "test")
		if isTestCode || s.generated() {
			return
		}
		for _, decl := range s.ast.Decls {
			name := s.name
			if f, ok := decl.(*ast.FuncDecl); ok && allowed[name] == "" {
				name = s.pkg() + "." + f.Name.Name
			}
			for _, at := range textMatches(decl) {
				delete(unused, name)
				if allowed[name] == "" {
					t.Errorf("%s: %s matches the text of an error; use its type, code or details, "+
						"or add the function to foreignText if another product wrote the text", s.at(at), name)
				}
			}
		}
	})
	for name := range unused {
		t.Errorf("%s no longer matches the text of an error: remove it from the exceptions", name)
	}
}

func TestTextMatchesAreFound(t *testing.T) {
	for body, want := range map[string]int{
		`strings.Contains(err.Error(), "lost")`:                              1,
		`strings.Contains(err.Error(), ErrLost.Error())`:                     1,
		`strings.HasPrefix(s.GetReason(), prefix)`:                           1,
		`strings.ReplaceAll(message, location, "")`:                          1,
		`text := strings.ToLower(e.Message); strings.Cut(text, "at")`:        1,
		`pattern.FindStringSubmatch(err.Error())`:                            1,
		`_ = err.Error() == "EOF" || "not found" != e.Message`:               2,
		`switch err.Error() { case "lost": }`:                                1,
		`_ = e.Message == "" || err.Error() != last || e.Reason == "replay"`: 0,
		`strings.Split(err.Error(), "\n"); strings.Contains(name, "lost")`:   0,
		`strings.Replace(err.Error(), inner.Error(), "", 1)`:                 0,
	} {
		file, err := parser.ParseFile(token.NewFileSet(), "", "package p; func f() {"+body+"}", 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := len(textMatches(file)); got != want {
			t.Errorf("%s: %d findings, want %d", body, got, want)
		}
	}
}

var (
	textName     = regexp.MustCompile(`^(Get)?(Error|LastError|[Mm]essage|[Rr]eason|[Cc]ause)$`)
	stringSearch = regexp.MustCompile(`^(Contains|Count|Cut|EqualFold|Has|Index|LastIndex|Replace|Split|Trim(Pre|Suf))`)
	patternMatch = regexp.MustCompile(`^((Match|Find|Replace).*String.*|Replace)$`)
)

// textMatches returns the places at which a declaration searches the text of an error for words, or compares it with
// them. It recognizes such text by its name, and follows it through local variables, but not through calls.
func textMatches(decl ast.Node) (found []token.Pos) {
	texts := textVariables{}
	for n := range ast.Preorder(decl) {
		matches := false
		switch n := n.(type) {
		case *ast.AssignStmt:
			for i, value := range n.Rhs {
				_, isLookup := value.(*ast.IndexExpr) // such as Details["reason"], which is a code
				if name, ok := n.Lhs[i].(*ast.Ident); ok {
					texts[name.Name] = texts.isText(value) || texts.isText(name) && !isLookup
				}
			}
		case *ast.CallExpr:
			matches = texts.isSearch(n)
		case *ast.BinaryExpr:
			isComparison := n.Op == token.EQL || n.Op == token.NEQ
			matches = isComparison && (texts.comparesWording(n.X, n.Y) || texts.comparesWording(n.Y, n.X))
		case *ast.SwitchStmt:
			matches = isErrorCall(n.Tag)
		}
		if matches {
			found = append(found, n.Pos())
		}
	}
	return found
}

// textVariables records whether each assigned variable may contain the text of an error.
type textVariables map[string]bool

func (v textVariables) isText(e ast.Expr) bool {
	switch e := e.(type) {
	case *ast.Ident:
		if isText, assigned := v[e.Name]; assigned {
			return isText
		}
		return textName.MatchString(e.Name)
	case *ast.SelectorExpr:
		return textName.MatchString(e.Sel.Name)
	case *ast.CallExpr:
		if len(e.Args) == 0 {
			return v.isText(e.Fun)
		}
		return v.isText(e.Args[0]) // such as strings.ToLower
	}
	return false
}

func (v textVariables) isSearch(c *ast.CallExpr) bool {
	f, ok := c.Fun.(*ast.SelectorExpr)
	if !ok || len(c.Args) == 0 || !v.isText(c.Args[0]) {
		return false
	}
	if pkg, ok := f.X.(*ast.Ident); !ok || pkg.Name != "strings" {
		return patternMatch.MatchString(f.Sel.Name)
	}
	if !stringSearch.MatchString(f.Sel.Name) {
		return false
	}
	if text, ok := literalText(c.Args[1]); ok {
		return strings.ContainsFunc(text, unicode.IsLetter)
	}
	replacesWrappedError := strings.HasPrefix(f.Sel.Name, "Replace") && isErrorCall(c.Args[1]) // whatever its wording
	return !replacesWrappedError
}

// comparesWording reports whether e is the text of an error, and other a literal that is not a code such as "replay".
func (v textVariables) comparesWording(e, other ast.Expr) bool {
	text, _ := literalText(other)
	return isErrorCall(e) && text != "" || v.isText(e) && strings.Contains(text, " ")
}

func isErrorCall(e ast.Expr) bool {
	c, ok := e.(*ast.CallExpr)
	if !ok {
		return false
	}
	f, ok := c.Fun.(*ast.SelectorExpr)
	return ok && f.Sel.Name == "Error"
}

func literalText(e ast.Expr) (text string, ok bool) {
	literal, ok := e.(*ast.BasicLit)
	if !ok {
		return "", false
	}
	text, err := strconv.Unquote(literal.Value)
	return text, err == nil
}
