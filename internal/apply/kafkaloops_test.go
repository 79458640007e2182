package apply

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/resource"
)

// singleResourceStore is a Store with one resource.
type singleResourceStore struct {
	Store
	resource resource.Resource
}

func (o singleResourceStore) Resources(kind string) (all []resource.Resource, change uint64, changed <-chan struct{}) {
	if kind == o.resource.Kind {
		all = []resource.Resource{o.resource}
	}
	return all, 0, nil
}

func TestKafkaLoopsAreNoted(t *testing.T) {
	made := func(kind, name, spec string) resource.Resource {
		return resource.Resource{Kind: kind, Name: name, Versions: []resource.Version{{Spec: []byte(spec)}}}
	}
	in := made(resource.KindSource, "in", `{"topic":"orders","kafka":{"brokers":["a:1","k:9092"],"topic":"shop"}}`)
	store := singleResourceStore{resource: in}
	var checker subscriptionChecker
	for spec, noted := range map[string]bool{
		`{"topic":"orders","to":{"kafka":{"brokers":["k:9092"],"topic":"shop"}}}`:                                       true,
		`{"topic":"*","to":{"kafka":{"brokers":["k:9092"],"topic":"shop"}}}`:                                            true,
		`{"topic":"orders","where":"!has(metadata.kafka_offset)","to":{"kafka":{"brokers":["k:9092"],"topic":"shop"}}}`: false,
		`{"topic":"orders","to":{"kafka":{"brokers":["k:9092"],"topic":"other"}}}`:                                      false,
		`{"topic":"orders","to":{"kafka":{"brokers":["other:9092"],"topic":"shop"}}}`:                                   false,
		`{"topic":"invoices","to":{"kafka":{"brokers":["k:9092"],"topic":"shop"}}}`:                                     false,
	} {
		p := planOf(t, store, resource.Effect{Action: resource.Created, New: made(resource.KindSubscription, "out", spec)})
		checker.noteKafkaLoops(t.Context(), p)
		resp := p.results()
		if got := strings.Join(resp[0].GetNotes(), "\n"); strings.HasPrefix(got, "source in reads Kafka topic shop, which subscription out writes to") != noted {
			t.Errorf("%s: %q", spec, got)
		}
	}
}
