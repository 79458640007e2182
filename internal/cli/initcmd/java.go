package initcmd

import (
	"path/filepath"
	"slices"
	"strings"
)

// setUpJava has the user install the SDK into Maven's local repository, where the project finds it.
func setUpJava(from source) (setup, error) {
	clone, commands, err := from.localClone("Java")
	if err != nil {
		return setup{}, err
	}
	// The project depends on this snapshot version. With a release number such as 0.7.0, a user who skips this step would
	// make Maven look for the SDK on Central, where a stranger could publish it. Maven never asks Central for a snapshot.
	commands = append(commands, "mvn -f "+shellWord(filepath.Join(clone, "sdk", "java"))+" install -Drevision=local-SNAPSHOT")
	return setup{
		replacements: []string{"{{install}}", strings.Join(commands, "\n")},
		commands:     slices.Concat(pathCommands(), commands, []string{"mvn test", "gesta dev -- mvn spring-boot:run"}),
	}, nil
}
