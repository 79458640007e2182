package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

func describe(revision string) string { return cmp.Or(revision, "the working tree") }

// build returns the gesta binary of a git revision, or of the working tree if revision is empty. Binaries of revisions
// are cached in bin/bench under their abbreviated commit hash. Those of the compatibility tests are not optimized. An
// absolute path is a binary that has been built already.
func build(ctx context.Context, root, scratch, revision string) (string, error) {
	if filepath.IsAbs(revision) {
		return revision, nil
	}
	if revision == "" {
		binary := filepath.Join(scratch, "gesta")
		return binary, compile(ctx, root, binary, "")
	}
	commit, err := output(ctx, root, "git", "rev-parse", "--verify", "--short=7", "--end-of-options", revision+"^{commit}")
	if err != nil {
		return "", fmt.Errorf("revision %q is not in the git history; check the name, or fetch the full history: %w", revision, err)
	}
	binary := filepath.Join(root, "bin", "bench", "gesta-"+commit)
	if _, err := os.Stat(binary); err == nil {
		return binary, nil
	}
	source := filepath.Join(scratch, commit)
	for _, dir := range []string{source, filepath.Dir(binary)} {
		if err := os.MkdirAll(dir, 0o755); err != nil {
			return "", err
		}
	}
	defer os.RemoveAll(source)
	archive, built := filepath.Join(source, "source.tar"), filepath.Join(source, "gesta.built")
	if _, err := output(ctx, root, "git", "archive", "--format=tar", "--output", archive, commit); err != nil {
		return "", err
	}
	if _, err := output(ctx, source, "tar", "-xf", archive); err != nil {
		return "", err
	}
	if err := compile(ctx, source, built, commit); err != nil {
		return "", err
	}
	return binary, os.Rename(built, binary) // so that the cache never holds a partial file
}

func compile(ctx context.Context, source, binary, commit string) error {
	fmt.Fprintln(os.Stderr, "building", describe(commit))
	flags := "-s -w -X main.version=" + cmp.Or(commit, "dev")
	_, err := output(ctx, source, "env", "CGO_ENABLED=0", "go", "build", "-buildvcs=false", "-trimpath", "-ldflags", flags, "-o", binary, "./cmd/gesta")
	return err
}

// output runs a command in dir and returns its trimmed standard output. An error includes its standard error.
func output(ctx context.Context, dir, program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s %s: %w: %s", filepath.Base(program), strings.Join(args, " "), err, bytes.TrimSpace(stderr.Bytes()))
	}
	return strings.TrimSpace(string(out)), nil
}
