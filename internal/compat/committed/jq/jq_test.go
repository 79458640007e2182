package jq

import (
	"context"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestMain(m *testing.M) {
	if slices.Contains(os.Args, "worker") {
		_ = Serve(os.Stdin, os.Stdout) // the runner reports a failure
		return
	}
	os.Exit(m.Run())
}

func TestRun(t *testing.T) {
	t.Setenv("TZ", "Asia/Tokyo")
	r := NewRunner([]string{os.Args[0], "worker"})
	defer r.Close()
	for _, c := range []struct{ program, input, want string }{
		{`{b: .a, env: .env}`, `{"a": 12345678901234567890.10}`, `{"b":12345678901234567890.10,"env":null}`},
		{`.a |`, ``, `is invalid`},
		{`undefined`, ``, `is invalid`},
		{`{a: "\([now])"}`, ``, `is invalid: now is not allowed`},
		{`{$ENV}`, ``, `is invalid: $ENV is not allowed`},
		{`def f: now; f`, ``, `is invalid: now is not allowed`},
		{`.at |= todate`, `{"at": 86400}`, `{"at":"1970-01-02T00:00:00Z"}`},
		{`{todate: .todate}`, `{}`, `{"todate":null}`},
		{`[fromdate, (strptime("%FT%TZ") | mktime)]`, `"1970-01-02T00:00:00Z"`, `[86400,86400]`},
		{`[strflocaltime("%H"), localtime == gmtime]`, `86400`, `["00",true]`},
		{`error`, `"private"`, `fails: error: private`},
		{`empty`, `1`, `gives no result`},
		{`repeat(.)`, `1`, `gives several results`},
		{`. * 17000000`, `"x"`, `gives a result of more than`},
		{`(. * 600000000) as $s | {a: last(range(1e18)), b: $s}`, `"x"`, `needs more than 512 MiB`},
		{`. + 1`, `1`, `2`},
		// Stored migrations can use these forms, which gojq refuses since 0.12.21.
		{`def f($a): a; f(.)`, `1`, `1`},
		{`@base64d`, `"YQ==x"`, `"a"`},
	} {
		out, err := r.Run(t.Context(), c.program, []byte(c.input))
		if f, is := errors.AsType[*Failure](err); is {
			out, err = []byte(f.Error()), nil
		}
		if err != nil || !strings.HasPrefix(string(out), c.want) {
			t.Errorf("%s gave %.100s, %v; want %s", c.program, out, err, c.want)
		}
	}

	// The comparison is a single operation that visits 2^100 values.
	const endless = `reduce range(100) as $i (0; [., .]) | . == .`
	r.timeout = 100 * time.Millisecond
	if _, err := r.Run(t.Context(), endless, []byte("1")); err == nil || !strings.HasPrefix(err.Error(), "does not finish") {
		t.Errorf("an endless program gave %v", err)
	}
	r.timeout = Timeout
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if _, err := r.Run(ctx, endless, []byte("1")); err == nil || errors.As(err, new(*Failure)) {
		t.Errorf("a canceled program gave %v, but it is not at fault", err)
	}
}
