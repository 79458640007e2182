package initcmd

import (
	"path/filepath"
	"strings"
)

// setUpJava has the user install the SDK into Maven's local repository, where the project finds it.
func setUpJava(from source) (setup, error) {
	clone, commands, err := from.localClone("Java")
	if err != nil {
		return setup{}, err
	}
	commands = append(commands, "mvn -f "+shellWord(filepath.Join(clone, "sdk", "java"))+" install")
	return setup{
		replacements: []string{"{{install}}", strings.Join(commands, "\n")},
		commands:     append(commands, "mvn test"),
	}, nil
}
