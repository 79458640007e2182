package importcmd

import (
	"encoding/json"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// foreignFormat describes the JSON event format of another system.
type foreignFormat struct {
	name    string
	members []string // JSON members that identify the format
	jq      string   // jq program that converts an event to a CloudEvent
}

// foreignFormats lists the formats that import recognizes. The first match wins.
var foreignFormats = []foreignFormat{
	{"KurrentDB (EventStoreDB)", []string{"eventId", "eventType", "data"},
		`{specversion:"1.0",id:.eventId,source:"/kurrentdb",type:.eventType,subject:(.streamId // .eventStreamId),data}`},
	{"Azure Event Grid", []string{"eventType", "eventTime", "subject", "data"},
		`{specversion:"1.0",id,source:(.topic // "/eventgrid"),type:.eventType,subject,time:.eventTime,data}`},
	{"kcat (kafkacat -J)", []string{"topic", "partition", "offset", "payload"},
		`{specversion:"1.0",id:"\(.partition)-\(.offset)",source:"/kafka/\(.topic)",type:.topic,subject:.key,data:(.payload|fromjson? // .payload)}`},
	{"Debezium", []string{"payload", "schema"}, `.payload|` + fromDebezium},
	{"Debezium", []string{"before", "after", "op"}, fromDebezium},
	{"Amazon EventBridge", []string{"detail-type", "source", "detail"},
		`{specversion:"1.0",id,source,type:."detail-type",time,data:.detail}`},
	{"Amazon SNS", []string{"MessageId", "TopicArn", "Message"},
		`{specversion:"1.0",id:.MessageId,source:.TopicArn,type:(.Subject // "Notification"),time:.Timestamp,data:(.Message|fromjson? // .Message)}`},
	{"Message DB", []string{"stream_name", "type", "position", "data"},
		`{specversion:"1.0",id,source:"/message-db",type,subject:.stream_name,data}`},
	{"Axon", []string{"aggregateIdentifier", "sequenceNumber", "payloadType"},
		`{specversion:"1.0",id:.eventIdentifier,source:"/axon",type:.payloadType,subject:.aggregateIdentifier,data:.payload}`},
	{"Gesta's HTTP API (which returns CloudEvents with ?envelope=cloudevents)", []string{"type", "revision", "offset", "recorded"},
		`{specversion:"1.0",id,source:(.source // "urn:gesta:unstated"),type,subject:.key,time,data}`},
}

// fromDebezium converts a Debezium change event. It assumes that the primary key column is named id.
const fromDebezium = `{specversion:"1.0",source:"/debezium/\(.source.table)",type:{c:"Created",u:"Updated",d:"Deleted",r:"Read"}[.op],subject:((.after // .before).id|tostring),data:.}`

// explainForeign improves the error for a line that is not a CloudEvent, by naming its likely format and suggesting a
// conversion. Other errors are returned unchanged.
func (im *importer) explainForeign(text []byte, err error) error {
	var object map[string]json.RawMessage
	switch {
	case json.Unmarshal(text, &object) != nil:
		return im.explainCSV(text, err)
	case object["specversion"] != nil || im.typ != "":
		return err
	}
	each := ""
	if im.source.inArray {
		each = ".[]|"
	}
	for _, f := range foreignFormats {
		if f.matches(object) {
			return command.WithHint(errs.New(errs.Invalid, "missing specversion: the line is not a CloudEvent, but looks like an event from %s", f.name).With("field", "specversion"),
				"convert the lines to CloudEvents, for example: "+im.jqPipeline(each+f.jq))
		}
	}
	for name, value := range object {
		if len(object) < 4 && startsArray(value) {
			return command.WithHint(errs.New(errs.Invalid, "missing specversion: the line is not a CloudEvent; it is an object with an array in %q", name).With("field", "specversion"),
				"extract the array: "+im.jqPipeline("."+jqName(name)+"[]"))
		}
	}
	return command.WithHint(err, "if the lines are plain JSON data, add --type TYPE to set the event type and --key-from data.FIELD to set the key")
}

// explainCSV suggests --format csv if the first line is not JSON.
func (im *importer) explainCSV(text []byte, err error) error {
	if im.source.line > 1 || text[0] == '{' {
		return err
	}
	return command.WithHint(err, "if the file is CSV or TSV, pass --format csv; otherwise, fix the line or pass --on-error skip")
}

// matches reports whether object has all members that identify the format.
func (f foreignFormat) matches(object map[string]json.RawMessage) bool {
	for _, name := range f.members {
		if object[name] == nil {
			return false
		}
	}
	return true
}

// jqName quotes a member name for jq.
func jqName(name string) string {
	quoted, _ := json.Marshal(name) // marshaling a string cannot fail
	return string(quoted)
}

// jqPipeline returns a shell command that converts the input with a jq program and imports the result.
func (im *importer) jqPipeline(program string) string {
	pipeline := "jq -c " + usertext.ShellWord(program)
	switch name := im.source.name; {
	case im.source.zipped:
		pipeline = decompressCommand("gunzip -c", name) + " | " + pipeline
	case name == command.StandardInput:
		pipeline = "… | " + pipeline
	default:
		pipeline += " " + usertext.ShellWord(name)
	}
	return pipeline + " | gesta import - --topic " + usertext.ShellWord(im.topic)
}
