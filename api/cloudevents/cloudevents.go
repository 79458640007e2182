// Package cloudevents converts events to and from CloudEvents 1.0 in structured JSON mode, one event per line. This is
// the format of import and export.
//
// # Guarantees
//
// Parsing the output of MarshalJSON yields the same event, with the same ID, content type, data and metadata, so
// importing an export into the same topic changes nothing. JSON data is embedded as its producer wrote it, without
// surrounding whitespace, and is compacted only if it contains line breaks. Other data is preserved exactly, as text or
// base64.
//
// The output is a valid CloudEvent, even if a number exceeds the CloudEvents integer range, and its source and id
// identify it uniquely.
//
// # Mapping
//
//	key             subject; omitted if empty
//	id, type, time  the same; time is RFC 3339 in UTC, with as many fractional digits as needed
//	source          source; by default "urn:gesta:unstated:" with the topic and key, within which the ID is unique
//	content type    datacontenttype
//	data            data for JSON, and for text of another content type; otherwise data_base64
//	metadata        attributes of the same name, except correlationid for correlation_id and causationid for
//	                causation_id; entries with invalid attribute names go in gestametadata, a JSON object in a string
//	schema version  gestaschemaversion; like all numbers, it is a string above 2147483647
//	tags            gestatags, a JSON array in a string
//	topic, revision, offset, recorded time
//	                gestatopic, gestarevision, gestaoffset, gestarecorded; ParseJSON ignores them, because the
//	                destination log assigns its own
//	begins, state   gestabegins is true if the stream starts above revision 1; gestastate is the state after the
//	                event, a JSON object in a string with base64 data; only ParseRecorded reads them, with
//	                gestarevision
//	commit end      gestacommitend is true for the last event of a commit, if that is known; parsing ignores it
//	caller          gestacaller and gestacallervia, only from AppendJSONWithCaller; elsewhere they are metadata
//
// When parsing, any other attribute becomes a metadata entry with a string value. The entry attribute_types lists those
// that were integers or booleans, so that they are written with the same types again.
//
// The package does not check limits or naming rules; the server does.
package cloudevents

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/api/jsondata"
)

// placeholderSource is the prefix of the placeholder source for events that have none.
const placeholderSource = "urn:gesta:unstated"

// isPlaceholderSource reports whether source is the placeholder, with or without a stream suffix.
func isPlaceholderSource(source string) bool {
	return source == placeholderSource || strings.HasPrefix(source, placeholderSource+":")
}

// The reserved attributes.
const (
	attrSpecVersion   = "specversion"
	attrID            = "id"
	attrSource        = "source"
	attrType          = "type"
	attrSubject       = "subject"
	attrTime          = "time"
	attrContentType   = "datacontenttype"
	attrData          = "data"
	attrDataBase64    = "data_base64"
	attrSchemaVersion = "gestaschemaversion"
	attrTags          = "gestatags"
	attrMetadata      = "gestametadata"
	attrTopic         = "gestatopic"
	attrRevision      = "gestarevision"
	attrOffset        = "gestaoffset"
	attrRecorded      = "gestarecorded"
	attrBegins        = "gestabegins"
	attrState         = "gestastate"
	attrCommitEnd     = "gestacommitend"
)

var reserved = []string{
	attrSpecVersion, attrID, attrSource, attrType, attrSubject, attrTime, attrContentType, attrData, attrDataBase64,
	attrSchemaVersion, attrTags, attrMetadata, attrTopic, attrRevision, attrOffset, attrRecorded,
	attrBegins, attrState, attrCommitEnd,
}

// The attributes that only AppendJSONWithCaller reserves.
const (
	attrCaller    = "gestacaller"
	attrCallerVia = "gestacallervia"
)

// attribute returns the attribute name for a metadata entry. ok is false if the entry cannot be an attribute.
func attribute(name string) (attr string, ok bool) {
	switch name {
	case "correlation_id":
		return "correlationid", true
	case "causation_id":
		return "causationid", true
	case "correlationid", "causationid", "":
		return "", false
	}
	for i := range len(name) {
		if c := name[i]; (c < 'a' || c > 'z') && (c < '0' || c > '9') {
			return "", false
		}
	}
	return name, !slices.Contains(reserved, name)
}

// metadataName is the inverse of attribute.
func metadataName(attr string) string {
	switch attr {
	case "correlationid":
		return "correlation_id"
	case "causationid":
		return "causation_id"
	}
	return attr
}

// isJSON reports whether a content type is JSON, which is the default.
func isJSON(contentType string) bool { return contentType == "" || jsondata.IsType(contentType) }
