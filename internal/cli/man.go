package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/cli/command"
)

type manCmd struct {
	Dir string `arg:"" name:"dir" help:"Output directory. It is created if it does not exist."`
}

// Help returns the detailed help for gesta man.
func (manCmd) Help() string {
	return `Writes one man page for gesta and one for each command.

Example:

    gesta man ~/.local/share/man/man1 && man gesta-append`
}

func (c *manCmd) Run(a *command.App) error {
	if err := os.MkdirAll(c.Dir, 0o755); err != nil {
		return err
	}
	parser, err := newParser(a)
	if err != nil {
		return err
	}
	for name, text := range manual(parser.Model.Node, a.Version) {
		if err := os.WriteFile(filepath.Join(c.Dir, name+".1"), []byte(text), 0o644); err != nil {
			return err
		}
	}
	return nil
}

// manual returns the section 1 man pages, keyed by name.
func manual(root *kong.Node, version string) map[string]string {
	first := manPage("gesta", "an event-sourcing database in a single binary", version)
	first.section("SYNOPSIS")
	first.text("gesta COMMAND [flags]")
	first.section("DESCRIPTION")
	first.text(root.Help)
	pages := map[string]string{}
	group := ""
	for _, n := range root.Children {
		if n.Hidden {
			continue
		}
		if n.Group != nil && n.Group.Title != group {
			group = n.Group.Title
			first.section(strings.ToUpper(strings.TrimSuffix(group, ":")) + " COMMANDS")
		}
		first.item(fmt.Sprintf("gesta-%s(1)", n.Name), n.Help)
		pages["gesta-"+n.Name] = commandPage(n, version)
	}
	first.seeAlso()
	pages["gesta"] = first.String()
	return pages
}

// commandPage returns the man page for a command and its subcommands.
func commandPage(top *kong.Node, version string) string {
	p := manPage("gesta-"+top.Name, strings.TrimSuffix(top.Help, "."), version)
	p.section("SYNOPSIS")
	walk(top, []string{top.Name}, func(_ []string, n *kong.Node) {
		if len(n.Children) == 0 {
			p.line("gesta " + n.Summary())
			p.WriteString(".br\n")
		}
	})
	common := map[string]*kong.Flag{}
	walk(top, []string{top.Name}, func(path []string, n *kong.Node) {
		p.section("DESCRIPTION")
		if n != top {
			p.WriteString(".SS ")
			p.line("gesta " + strings.Join(path, " "))
			p.text(n.Help + "\n")
		}
		p.text(n.Detail)
		for _, arg := range n.Positional {
			p.item(arg.Summary(), arg.Help)
		}
		for _, f := range n.Flags {
			switch {
			case f.Hidden || f.Name == "help":
			case slices.Contains(commonFlags, f.Name) && !overridesCommonFlag(f):
				common[f.Name] = f
			default:
				p.flag(f)
			}
		}
	})
	for _, name := range commonFlags {
		if f := common[name]; f != nil {
			p.section("COMMON FLAGS")
			p.flag(f)
		}
	}
	p.seeAlso()
	return p.String()
}

// roff builds a man page in roff format.
type roff struct {
	strings.Builder
	heading string
}

// manPage starts a man page with its title and NAME section. what is the one-line description.
func manPage(name, what, version string) *roff {
	p := &roff{}
	fmt.Fprintf(p, ".TH %s 1 \"\" %q\n", strings.ToUpper(escaped(name)), "gesta "+version)
	p.section("NAME")
	p.line(name + " - " + what)
	return p
}

// section starts a section, unless it is already the current one.
func (p *roff) section(heading string) {
	if heading != p.heading {
		fmt.Fprintf(p, ".SH %s\n", heading)
	}
	p.heading = heading
}

func (p *roff) seeAlso() {
	p.section("SEE ALSO")
	p.line("gesta(1), https://github.com/gesta-db/gesta/tree/main/docs")
}

// item writes a term and its definition.
func (p *roff) item(term, meaning string) {
	p.WriteString(".TP\n.B ")
	p.line(term)
	p.line(meaning)
}

func (p *roff) flag(f *kong.Flag) {
	p.item(strings.ReplaceAll(flagText(f), `\|`, "|"), f.Help+strings.ReplaceAll(envText(f), "`", ""))
}

// text writes paragraphs. Indented lines are written as preformatted examples.
func (p *roff) text(s string) {
	code := false
	for _, l := range strings.Split(s, "\n") {
		indented := strings.HasPrefix(l, "    ")
		switch {
		case l == "" && !code:
			p.WriteString(".PP\n")
			continue
		case indented && !code:
			p.WriteString(".PP\n.RS 4\n.EX\n")
		case !indented && code:
			p.WriteString(".EE\n.RE\n.PP\n")
		}
		code = indented
		p.line(strings.TrimPrefix(l, "    "))
	}
	if code {
		p.WriteString(".EE\n.RE\n")
	}
}

// line writes one line of escaped text.
func (p *roff) line(s string) {
	s = escaped(s)
	if strings.HasPrefix(s, ".") || strings.HasPrefix(s, "'") {
		s = `\&` + s
	}
	p.WriteString(s + "\n")
}

// escaped escapes text for roff, so that hyphens can be copied into a shell and the output displays in any terminal.
func escaped(s string) string {
	return strings.NewReplacer(`\`, `\e`, "-", `\-`, "…", "...").Replace(s)
}
