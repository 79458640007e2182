package main

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
)

// manDir is the directory of the man pages, laid out so that its parent can be added to MANPATH.
const manDir = "man/man1"

// buildContents builds the binaries and generates the man pages, shell completions, license files and bill of
// materials.
func (r *release) buildContents(all []platform) error {
	for _, p := range all {
		if err := r.build(p, r.file("-"+p.os+"-"+p.arch+p.exe())); err != nil {
			return err
		}
	}
	if err := r.generateDocs(all); err != nil {
		return err
	}
	parts, err := r.dependencies(all)
	if err != nil {
		return err
	}
	if err := r.writeLicenses(parts); err != nil {
		return err
	}
	return r.writeSBOM(parts)
}

func (r *release) build(p platform, to string) error {
	to, err := filepath.Abs(to)
	if err != nil {
		return err
	}
	cmd := exec.Command("go", "build", "-trimpath", "-tags", "grpcnotrace", "-ldflags", r.ldflags, "-o", to, "./cmd/gesta")
	cmd.Dir, cmd.Stderr = r.root, os.Stderr
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+p.os, "GOARCH="+p.arch)
	return cmd.Run()
}

// generateDocs runs the binary for the host platform to generate the man pages and shell completions.
func (r *release) generateDocs(all []platform) error {
	host := platform{runtime.GOOS, runtime.GOARCH}
	program := r.binary(host)
	if !slices.Contains(all, host) {
		program = filepath.Join(r.pages, "gesta"+host.exe())
		if err := r.build(host, program); err != nil {
			return err
		}
	}
	if out, err := exec.Command(program, "man", filepath.Join(r.pages, manDir)).CombinedOutput(); err != nil {
		return fmt.Errorf("gesta man: %w\n%s", err, out)
	}
	if err := os.Mkdir(filepath.Join(r.pages, "completions"), 0o755); err != nil {
		return err
	}
	return errors.Join(r.writeCompletion(program, "bash", "gesta", "", ""), r.writeCompletion(program, "fish", "gesta.fish", "", ""),
		// zsh loads the file on the first completion and runs it as the completion function.
		r.writeCompletion(program, "zsh", "_gesta", "#compdef gesta\n", "_bash_complete -o default -F _gesta\n"))
}

func (r *release) writeCompletion(program, shell, name, before, after string) error {
	script, err := exec.Command(program, "completion", shell).Output()
	if err != nil {
		return fmt.Errorf("gesta completion %s: %w", shell, err)
	}
	return os.WriteFile(filepath.Join(r.pages, "completions", name), []byte(before+string(script)+after), 0o644)
}
