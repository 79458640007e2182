package writehandler

import (
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/anypb"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
)

// commandType is the type of a payload that contains a command's entire Any message.
const commandType = "google.protobuf.Any"

// NewCall returns a call that executes a command on an entity and requests the resulting state.
func NewCall(id string, command *anypb.Any, headers *Headers) (*entity.Call, error) {
	data, err := proto.Marshal(command)
	if err != nil {
		return nil, err
	}
	encoded, err := headers.encode()
	return &entity.Call{
		Request: entity.Request{
			Kind: chiefofstate.Topic, Key: id, Command: codec.EventType(command), ReturnState: true,
			Payload: event.Payload{ContentType: codec.Protobuf, Type: commandType, Data: data},
		},
		RequestContext: encoded,
	}, err
}

// commandOf extracts the command from c. The payload is either an Any built by NewCall, or a bare message sent by a
// native Gesta client.
func commandOf(c *entity.Command) (*anypb.Any, error) {
	command := &anypb.Any{}
	switch {
	case c.Payload == nil:
		command.TypeUrl = codec.TypeURL(c.Name)
	case c.Payload.Type == commandType:
		return command, proto.Unmarshal(c.Payload.Data, command)
	case c.Payload.Type == "":
		command.TypeUrl, command.Value = codec.TypeURL(c.Name), c.Payload.Data
	default:
		command.TypeUrl, command.Value = codec.TypeURL(c.Payload.Type), c.Payload.Data
	}
	return command, nil
}
