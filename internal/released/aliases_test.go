package released

import (
	"os/exec"
	"strings"
	"testing"
)

// learnAliases adds to all the released commands and flags that the program accepts but hides from its help, such as
// the former names of renamed ones.
func learnAliases(t *testing.T, program string, released, all map[string]any) {
	for name, command := range released {
		path := strings.Fields(name)[1:]
		if all[name] == nil {
			learn(t, program, path, all)
		}
		flags := object(object(all[name])["flags"])
		for flag := range object(object(command)["flags"]) {
			if flags[flag] != nil {
				continue
			}
			// With --help, a switch succeeds, and a flag that takes a value fails because the value is missing.
			out, err := exec.CommandContext(t.Context(), program, append(path, "--help", flag)...).CombinedOutput()
			if err == nil {
				flags[flag] = "switch"
			} else if !strings.Contains(string(out), "unknown flag") {
				flags[flag] = "value"
			}
		}
	}
}
