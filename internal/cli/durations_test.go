package cli

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/alecthomas/kong"

	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/node"
)

func TestEveryDurationAcceptsDays(t *testing.T) {
	// Flags, environment variables and the configuration file all pass a setting's text to Set.
	parsedLater := []string{"since", "expires", "overlap"} // by resource.ParseDuration, when their command runs
	for _, s := range node.Fields() {
		if s.Kind != node.Duration {
			continue
		}
		parsedLater = append(parsedLater, s.Flag())
		if c := node.DefaultConfig(); s.Set(&c, "1d12h") != nil || s.Get(&c) != "36h0m0s" || s.Set(&c, "-1d") == nil {
			t.Errorf("setting %s does not accept exactly the positive durations in days", s.Name)
		}
	}
	parser, err := newParser(&command.App{})
	if err != nil {
		t.Fatal(err)
	}
	found := 0
	err = kong.Visit(parser.Model, func(n kong.Visitable, next kong.Next) error {
		v, ok := n.(*kong.Value)
		switch {
		case !ok:
		case strings.TrimPrefix(v.Target.Type().String(), "*") == "time.Duration":
			found++
			for text, want := range map[string]time.Duration{"7d": 168 * time.Hour, "1d12h": 36 * time.Hour, "-1s": -time.Second, "0": 0, "1.5h": 90 * time.Minute, "7 days": 0} {
				target := reflect.New(v.Target.Type()).Elem()
				err := v.Parse(kong.ScanFromTokens(kong.Token{Type: kong.FlagValueToken, Value: text}), target)
				if text == "7 days" {
					if err == nil || !strings.Contains(err.Error(), "use 7d") {
						t.Errorf("%s=%s: %v", v.Name, text, err)
					}
				} else if err != nil || reflect.Indirect(target).Int() != int64(want) {
					t.Errorf("%s=%s: got %v: %v", v.Name, text, target, err)
				}
			}
		case v.Flag != nil && !v.Flag.Hidden && v.Flag.PlaceHolder == "DURATION" && !slices.Contains(parsedLater, v.Name):
			t.Errorf("--%s is a duration, but does not have the type time.Duration", v.Name)
		}
		return next(nil)
	})
	if err != nil || found < 100 {
		t.Errorf("found %d durations: %v", found, err)
	}
}
