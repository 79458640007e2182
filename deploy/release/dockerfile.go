package main

import (
	"errors"
	"fmt"
	"os"
	"strconv"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/moby/buildkit/frontend/dockerfile/instructions"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/buildkit/frontend/dockerfile/shell"
)

// stage describes the Dockerfile's final stage: the files in the image and its runtime configuration.
type stage struct {
	copies []copyInstruction
	config v1.Config
}

// copyInstruction is a COPY instruction from the build stage.
type copyInstruction struct {
	from, to    string
	mode        int64
	user, group int
}

func readStage(file, version string) (*stage, error) {
	f, err := os.Open(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	parsed, err := parser.Parse(f)
	if err != nil {
		return nil, err
	}
	all, _, err := instructions.Parse(parsed.AST, nil)
	if err != nil {
		return nil, err
	}
	lex := shell.NewLex(parsed.EscapeToken)
	expand := func(word string) (string, error) {
		text, _, err := lex.ProcessWord(word, shell.EnvsFromSlice([]string{"VERSION=" + version}))
		return text, err
	}
	s := &stage{}
	return s, s.add(all, len(all)-1, expand)
}

// add applies the instructions of stage i, after those of its base stage.
func (s *stage) add(all []instructions.Stage, i int, expand instructions.SingleWordExpander) error {
	if base, ok := instructions.HasStage(all, all[i].BaseName); ok {
		if err := s.add(all, base, expand); err != nil {
			return err
		}
	}
	for _, c := range all[i].Commands {
		if e, ok := c.(instructions.SupportsSingleWordExpansion); ok {
			if err := e.Expand(expand); err != nil {
				return err
			}
		}
		if err := s.apply(c); err != nil {
			return fmt.Errorf("%s: %w", c.Name(), err)
		}
	}
	return nil
}

func (s *stage) apply(c instructions.Command) error {
	switch c := c.(type) {
	case *instructions.ArgCommand:
	case *instructions.CopyCommand:
		return s.copy(c)
	case *instructions.LabelCommand:
		for _, l := range c.Labels {
			s.config.Labels = setKey(s.config.Labels, l.Key, l.Value)
		}
	case *instructions.EnvCommand:
		for _, e := range c.Env {
			s.config.Env = append(s.config.Env, e.Key+"="+e.Value)
		}
	case *instructions.UserCommand:
		s.config.User = c.User
	case *instructions.VolumeCommand:
		for _, v := range c.Volumes {
			s.config.Volumes = setKey(s.config.Volumes, v, struct{}{})
		}
	case *instructions.ExposeCommand:
		for _, port := range c.Ports {
			s.config.ExposedPorts = setKey(s.config.ExposedPorts, port+"/tcp", struct{}{})
		}
	case *instructions.HealthCheckCommand:
		h := c.Health
		s.config.Healthcheck = &v1.HealthConfig{Test: h.Test, Interval: h.Interval, Timeout: h.Timeout, StartPeriod: h.StartPeriod, Retries: h.Retries}
	case *instructions.StopSignalCommand:
		s.config.StopSignal = c.Signal
	case *instructions.EntrypointCommand:
		s.config.Entrypoint = c.CmdLine
	case *instructions.CmdCommand:
		s.config.Cmd = c.CmdLine
	default:
		return errors.New("instruction is not supported by the release image builder")
	}
	return nil
}

func (s *stage) copy(c *instructions.CopyCommand) error {
	if len(c.SourcePaths) != 1 || c.From == "" {
		return errors.New("expected exactly one file from the build stage")
	}
	one := copyInstruction{from: c.SourcePaths[0], to: c.DestPath, mode: 0o644}
	var err error
	if one.user, one.group, err = owner(c.Chown); err == nil && c.Chmod != "" {
		one.mode, err = strconv.ParseInt(c.Chmod, 8, 64)
	}
	s.copies = append(s.copies, one)
	return err
}

func setKey[V any](m map[string]V, key string, value V) map[string]V {
	if m == nil {
		m = map[string]V{}
	}
	m[key] = value
	return m
}
