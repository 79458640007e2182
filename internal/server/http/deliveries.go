package http

import (
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsondata"
)

// deliveriesToJSON converts pulled events as reads do: Protobuf payloads that a schema describes become JSON.
func (c *call) readable(answer proto.Message) {
	pulled, _ := answer.(*gestav1.PullResponse)
	for _, d := range pulled.GetDeliveries() {
		if jsondata.IsType(d.GetEvent().GetEvent().GetContentType()) {
			continue
		}
		recorded, err := proto.Marshal(d.GetEvent())
		made := new(gestav1.RecordedEvent)
		if err == nil && proto.Unmarshal(c.gate.AsJSON(recorded), made) == nil {
			d.Event = made
		}
	}
}
