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

// manual is the directory of the man pages, laid out so that its parent can be added to MANPATH.
const manual = "man/man1"

// describe builds the binaries and generates the man pages, shell completions, license texts and bill of materials.
func (r *release) describe(all []platform) error {
	for _, p := range all {
		if err := r.build(p, r.file("-"+p.os+"-"+p.arch+p.exe())); err != nil {
			return err
		}
	}
	if err := r.write(all); err != nil {
		return err
	}
	parts, err := r.parts(all)
	if err != nil {
		return err
	}
	if err := r.licences(parts); err != nil {
		return err
	}
	return r.list(parts)
}

func (r *release) build(p platform, to string) error {
	to, err := filepath.Abs(to)
	if err != nil {
		return err
	}
	cmd := exec.Command("go", "build", "-trimpath", "-ldflags", r.ldflags, "-o", to, "./cmd/gesta")
	cmd.Dir, cmd.Stderr = r.root, os.Stderr
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOOS="+p.os, "GOARCH="+p.arch)
	return cmd.Run()
}

// write runs the binary for the host platform to generate the man pages and shell completions.
func (r *release) write(all []platform) error {
	here := platform{runtime.GOOS, runtime.GOARCH}
	program := r.binary(here)
	if !slices.Contains(all, here) {
		program = filepath.Join(r.pages, "gesta"+here.exe())
		if err := r.build(here, program); err != nil {
			return err
		}
	}
	if out, err := exec.Command(program, "man", filepath.Join(r.pages, manual)).CombinedOutput(); err != nil {
		return fmt.Errorf("gesta man: %w\n%s", err, out)
	}
	if err := os.Mkdir(filepath.Join(r.pages, "completions"), 0o755); err != nil {
		return err
	}
	return errors.Join(r.complete(program, "bash", "gesta", "", ""), r.complete(program, "fish", "gesta.fish", "", ""),
		// zsh loads the file on the first completion and runs it as the completion function.
		r.complete(program, "zsh", "_gesta", "#compdef gesta\n", "_bash_complete -o default -F _gesta\n"))
}

func (r *release) complete(program, shell, name, before, after string) error {
	script, err := exec.Command(program, "completion", shell).Output()
	if err != nil {
		return fmt.Errorf("gesta completion %s: %w", shell, err)
	}
	return os.WriteFile(filepath.Join(r.pages, "completions", name), []byte(before+string(script)+after), 0o644)
}
