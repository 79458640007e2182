package http

import (
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsondata"
)

// deliveriesToJSON converts the events in the response to a subscription pull as reads do: Protobuf payloads that a
// schema describes become JSON. Other responses are left unchanged.
func (c *call) deliveriesToJSON(response proto.Message) {
	pulled, _ := response.(*gestav1.PullResponse)
	for _, delivery := range pulled.GetDeliveries() {
		if jsondata.IsType(delivery.GetEvent().GetEvent().GetContentType()) {
			continue
		}
		recorded, err := proto.Marshal(delivery.GetEvent())
		converted := new(gestav1.RecordedEvent)
		if err == nil && proto.Unmarshal(c.gw.AsJSON(recorded), converted) == nil {
			delivery.Event = converted
		}
	}
}
