package discovery

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestParse(t *testing.T) {
	for _, c := range []struct{ setting, want string }{
		{"static:a:7090,b:7090", "*static.Addresses"},
		{"static:[::1]:7090", "*static.Addresses"},
		{"dns:gesta-peers:7090", "*dns.Host"},
		{"dns:gesta-peers.prod.svc.cluster.local.:7090", "*dns.Host"},
		{"srv:gesta-peers", "*dns.Service"},
		{"kubernetes:app=gesta", "*kubernetes.Pods"},
		{"kubernetes:app.kubernetes.io/name=gesta,namespace=prod,port=7090", "*kubernetes.Pods"},
	} {
		f, err := Parse(c.setting)
		if got := fmt.Sprintf("%T", f); err != nil || got != c.want {
			t.Errorf("%s: %s, %v", c.setting, got, err)
		}
	}
}

// Each error names its cause.
func TestParseErrors(t *testing.T) {
	for _, c := range []struct{ setting, want string }{
		{"", "invalid peer discovery setting"},
		{"a:7090", `unknown peer discovery method "a"`},
		{"static:", "invalid peer discovery setting"},
		{"consul:gesta", "use static:HOST:PORT"},
		{"static:a", `"a"`},
		{"static:a:7090,,b:7090", `""`},
		{"static:a:7090,a:7090", "duplicate"},
		{"static:a:0", "65535"},
		{"static::7090", "invalid host"},
		{"dns:gesta-peers", "NAME:PORT"},
		{"dns:gesta peers:7090", "invalid DNS name"},
		{"dns:gesta-peers:http", "65535"},
		{"srv:gesta-peers:7090", "must not include a port"},
		{"kubernetes:namespace=prod", "label"},
		{"kubernetes:app", "LABEL=VALUE"},
		{"kubernetes:app=ge sta", `"ge sta"`},
		{"kubernetes:=gesta", `""`},
		{"kubernetes:app=gesta,namespace=A/B", `"A/B"`},
		{"kubernetes:app=gesta,port=0", "port"},
		{"kubernetes:app=gesta,app=other", "duplicate"},
	} {
		f, err := Parse(c.setting)
		if f != nil || errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%q: %v, %v; want an error that contains %q", c.setting, f, err, c.want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, s := range []string{"static:a:1,b:2", "dns:x:7090", "srv:x", "kubernetes:a=b,port=peer"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, setting string) {
		if finder, err := Parse(setting); (finder == nil) == (err == nil) {
			t.Fatalf("%q: %v, %v", setting, finder, err)
		}
	})
}
