package client

import (
	"encoding/json"
	"testing"
)

type (
	// These types have the usual forms of UnmarshalJSON.
	namedStatus  int
	aliasedPrice struct {
		Amount int            `json:"amount"`
		Status namedStatus    `json:"status"`
		Rates  map[string]int `json:"rates"`
	}
	wrappedValue[T any] struct{ Value T }
	taggedPayment       struct {
		Kind string `json:"kind"`
		Ref  any    `json:"ref"`
		Days int    `json:"days"`
	}
)

func (*namedStatus) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, new(string)) }

func (p *aliasedPrice) UnmarshalJSON(data []byte) error {
	type plain aliasedPrice
	return json.Unmarshal(data, (*plain)(p))
}

func (w *wrappedValue[T]) UnmarshalJSON(data []byte) error { return json.Unmarshal(data, &w.Value) }

func (w wrappedValue[T]) MarshalJSON() ([]byte, error) { return json.Marshal(w.Value) }

// UnmarshalJSON expects a number in ref, or a string if the kind is iban.
func (p *taggedPayment) UnmarshalJSON(data []byte) error {
	type plain taggedPayment
	_ = json.Unmarshal(data, (*plain)(p))
	p.Ref = new(int)
	if p.Kind == "iban" {
		p.Ref = new(string)
	}
	return json.Unmarshal(data, (*plain)(p))
}

// The expected paths are those of a program that was built with Go 1.26.
func TestInvalidFieldNamesOnlyStructFields(t *testing.T) {
	type line struct {
		Weight   int `json:"kg/m"`
		Quantity int `json:"qty"`
	}
	type Audit struct {
		By string `json:"by"`
	}
	type place struct {
		*Audit
		Items  []line           `json:"items"`
		Sizes  map[string]*line `json:"sizes"`
		Grid   [][2]int         `json:"grid"`
		Dotted int              `json:"a.b"`
		Note   string
		Hosts  map[string][]line `json:"hosts"`
		Speed  int               `json:"km/h,string"`
		Lower  int               `json:"e"`
		Upper  int               `json:"E"`
		Status namedStatus       `json:"status"`
		Price  aliasedPrice      `json:"price"`

		Gift    wrappedValue[line]   `json:"gift"`
		Extras  wrappedValue[[]line] `json:"extras"`
		Payment taggedPayment        `json:"payment"`
	}
	kind := &Entity[int, any, any]{
		Kind:     "order",
		Commands: Commands[any]{"Place": place{}},
		Events:   Events[any]{"Placed": {0: line{}}},
		Decide:   func(int, any, *About) (d Decision[any], err error) { return d, nil },
		Fold:     func(s int, _ any) int { return s },
	}
	for data, want := range map[string]string{
		`{"items":[{},{"qty":"x"}]}`:        "data.items.qty",
		`{"sizes":{"xl":{"qty":"x"}}}`:      "data.sizes.qty",
		`{"sizes":{"1.5":{"qty":"x"}}}`:     "data.sizes.qty",
		`{"sizes":{"qty":1}}`:               "data.sizes",
		`{"grid":[[1,"x"]]}`:                "data.grid",
		`{"note":1}`:                        "data.Note",
		`{"ITEMS":1}`:                       "data.items",
		`{"by":1}`:                          "data.Audit.by",
		`{"a.b":"x"}`:                       "data.a.b",
		`{"hosts":{"a.com":[{"qty":"x"}]}}`: "data.hosts.qty",
		`{"km/h":"5","E":"x"}`:              "data.E",
		`{"status":1}`:                      "data.status",
		`{"price":{"amount":"x"}}`:          "data.price.amount",
		`{"items":{"qty":"x"}}`:             "data.items",
		`{"items":[["x"]]}`:                 "data.items",
		`{"items":`:                         "data",
		`[]`:                                "data",

		`{"price":{"status":1}}`:                            "data.price.status",
		`{"price":{"rates":{"eur":"x"}}}`:                   "data.price.rates",
		`{"gift":{"qty":"x"}}`:                              "data.gift.qty",
		`{"price":{"rates":{"eur/usd":"x"}}}`:               "data.price.rates",
		`{"gift":{"kg/m":"x"}}`:                             "data.gift.kg/m",
		`{"gift":1}`:                                        "data.gift",
		`{"extras":[{},{"qty":"x"}]}`:                       "data.extras.qty",
		`{"payment":{"kind":"iban","ref":"DE","days":"x"}}`: "data.payment.days",
		"\uFEFF" + `{"note":1}`:                             "data.Note",
	} {
		_, err := kind.ReadCommand("Place", Payload{Data: []byte(data)})
		if r := RejectionOf(err); r == nil || r.Details["field"] != want {
			t.Errorf("%s: got %#v, want a rejection with the field %s", data, r, want)
		}
	}
}
