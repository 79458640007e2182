package cli

import (
	"fmt"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/cli/command"
)

type completionCmd struct {
	Shell string `arg:"" name:"shell" enum:"bash,zsh,fish" help:"Shell to generate the script for: bash, zsh or fish."`
}

// Help returns the detailed help for gesta completion.
func (completionCmd) Help() string {
	return `Examples:

    source <(gesta completion bash)
    gesta completion fish > ~/.config/fish/completions/gesta.fish`
}

func (c *completionCmd) Run(a *command.App) error {
	parser, err := newParser(a)
	if err != nil {
		return err
	}
	script := bashCompletion(parser.Model.Node)
	switch c.Shell {
	case "zsh":
		script = "autoload -U +X bashcompinit && bashcompinit\n" + script
	case "fish":
		script = fishCompletion(parser.Model.Node)
	}
	_, err = fmt.Fprint(a.Out, script)
	return err
}

// walk calls visit for n and each visible command below it, with the command's path.
func walk(n *kong.Node, path []string, visit func(path []string, n *kong.Node)) {
	visit(path, n)
	for _, child := range n.Children {
		if !child.Hidden {
			walk(child, append(path[:len(path):len(path)], child.Name), visit)
		}
	}
}

// completions returns the subcommands and flags that can follow a command.
func completions(n *kong.Node) (commands, flags []string) {
	for _, child := range n.Children {
		if !child.Hidden {
			commands = append(commands, child.Name)
		}
	}
	for _, f := range n.Flags {
		if !f.Hidden && f.Name != "help" {
			flags = append(flags, "--"+f.Name)
		}
	}
	return commands, append(flags, "--help")
}

// bashCompletion returns a script that completes subcommands and flags from a case statement, and otherwise completes
// file names.
func bashCompletion(root *kong.Node) string {
	var cases strings.Builder
	walk(root, nil, func(path []string, n *kong.Node) {
		commands, flags := completions(n)
		fmt.Fprintf(&cases, "    %q) words=%q ;;\n", strings.Join(path, " "), strings.Join(append(commands, flags...), " "))
	})
	return `_gesta() {
  local current=${COMP_WORDS[COMP_CWORD]} path="" words="" i next
  for ((i = 1; i < COMP_CWORD; i++)); do
    next="${path:+$path }${COMP_WORDS[i]}"
    case "$next" in
    ` + commandPathsPattern(root) + `) path=$next ;;
    *) break ;;
    esac
  done
  case "$path" in
` + cases.String() + `  esac
  COMPREPLY=($(compgen -W "$words" -- "$current"))
}
complete -o default -F _gesta gesta
`
}

// commandPathsPattern returns all command paths as the pattern of a shell case statement.
func commandPathsPattern(root *kong.Node) string {
	var all []string
	walk(root, nil, func(path []string, _ *kong.Node) {
		if len(path) > 0 {
			all = append(all, fmt.Sprintf("%q", strings.Join(path, " ")))
		}
	})
	return strings.Join(all, "|")
}

// fishCompletion returns the completion script for fish.
func fishCompletion(root *kong.Node) string {
	var b strings.Builder
	walk(root, nil, func(path []string, n *kong.Node) {
		when := "__fish_use_subcommand"
		if len(path) > 0 {
			when = "__fish_seen_subcommand_from " + path[len(path)-1]
		}
		for _, child := range n.Children {
			if !child.Hidden {
				fmt.Fprintf(&b, "complete -c gesta -n %s -f -a %s -d %s\n", fishWord(when), child.Name, fishWord(child.Help))
			}
		}
		for _, f := range n.Flags {
			if !f.Hidden {
				fmt.Fprintf(&b, "complete -c gesta -n %s -l %s -d %s\n", fishWord(when), f.Name, fishWord(f.Help))
			}
		}
	})
	return b.String()
}

// fishWord quotes s for fish.
func fishWord(s string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(s) + "'"
}
