package jq

import (
	"bytes"
	"encoding/gob"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"time"

	"github.com/itchyny/gojq"
)

// The exit codes of a worker whose program has exceeded a limit.
const (
	exitMemory  = 90
	exitTimeout = 91
)

// maxCachedPrograms limits the compiled programs that a worker keeps.
const maxCachedPrograms = 64

// Serve makes the process a worker until in is closed. It exits the process if a program exceeds a limit.
func Serve(in io.Reader, out io.Writer) error {
	debug.SetMemoryLimit(maxMemory / 2) // so that garbage does not reach the limit
	time.Local = time.UTC               // so that localtime has the same result on every node
	requests, responses, compiled := gob.NewDecoder(in), gob.NewEncoder(out), map[string]*gojq.Code{}
	for {
		var q request
		if err := requests.Decode(&q); errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
		if len(compiled) == maxCachedPrograms {
			clear(compiled)
		}
		done := make(chan response, 1)
		go func() { done <- evaluate(q, compiled) }()
		if err := responses.Encode(supervise(done)); err != nil {
			return err
		}
	}
}

// supervise waits for a program, and exits if it exceeds a limit first. A large allocation counts as soon as it is
// mapped, before its pages are used. The Runner enforces the time limit too, unless its process has crashed.
func supervise(done <-chan response) response {
	tick, timeout := time.NewTicker(2*time.Millisecond), time.After(Timeout)
	defer tick.Stop()
	memory := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	for {
		select {
		case r := <-done:
			return r
		case <-timeout:
			os.Exit(exitTimeout)
		case <-tick.C:
			if metrics.Read(memory); memory[0].Value.Uint64()-memory[1].Value.Uint64() > maxMemory {
				os.Exit(exitMemory)
			}
		}
	}
}

func evaluate(q request, compiled map[string]*gojq.Code) (r response) {
	fail := func(reason string, detail any) response {
		return response{Failure: &Failure{reason, fmt.Sprintf("%.500s", fmt.Sprint(detail))}}
	}
	defer func() {
		if p := recover(); p != nil {
			r = fail("fails", p)
		}
	}()
	if compiled[q.Program] == nil {
		code, err := compile(q.Program)
		if err != nil {
			return fail("is invalid", err)
		}
		compiled[q.Program] = code
	}
	if len(q.Input) == 0 {
		return response{}
	}
	var input any
	d := json.NewDecoder(bytes.NewReader(q.Input))
	d.UseNumber() // numbers keep their digits unless the program computes with them
	if err := d.Decode(&input); err != nil {
		return fail("got an input that is not JSON", err)
	}
	results := compiled[q.Program].Run(input)
	first, found := results.Next()
	if err, failed := first.(error); failed {
		return fail("fails", err)
	}
	if !found {
		return fail("gives no result, but must give exactly one", "")
	}
	if second, found := results.Next(); found {
		if err, failed := second.(error); failed {
			return fail("fails", err)
		}
		return fail("gives several results, but must give exactly one", "")
	}
	if r.Output, _ = gojq.Marshal(first); len(r.Output) > maxResultBytes { // every jq value encodes
		return fail(fmt.Sprintf("gives a result of more than %d bytes", maxResultBytes), "")
	}
	return r
}

// impure lists the builtins whose results do not depend on the input alone.
var impure = []string{
	"now", "env", "$ENV", "input", "inputs", "input_line_number", "input_filename", "modulemeta",
}

func compile(program string) (*gojq.Code, error) {
	query, err := gojq.Parse(program)
	if err != nil {
		return nil, err
	}
	if name := findImpure(reflect.ValueOf(query)); name != "" {
		return nil, fmt.Errorf("%s is not allowed, because a migration cannot use the clock, the environment or further input", name)
	}
	return gojq.Compile(query)
}

// findImpure returns the first impure builtin in a syntax tree, or "".
func findImpure(v reflect.Value) (name string) {
	switch v.Kind() {
	case reflect.Pointer:
		return findImpure(v.Elem())
	case reflect.Slice:
		for i := 0; i < v.Len() && name == ""; i++ {
			name = findImpure(v.Index(i))
		}
	case reflect.Struct:
		if f, is := v.Interface().(gojq.Func); is && slices.Contains(impure, f.Name) {
			return f.Name
		}
		if member, is := v.Interface().(gojq.ObjectKeyVal); is && member.Key == "$ENV" {
			return member.Key
		}
		for i := 0; i < v.NumField() && name == ""; i++ {
			name = findImpure(v.Field(i))
		}
	}
	return name
}
