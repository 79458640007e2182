package resource

import (
	"fmt"
	"slices"
)

// Limits on an ownership, whose definition is stored with each checkpoint of an erasure.
const (
	maxOwnedTopics = 64
	maxOwnerFields = 8
	maxOwnerBytes  = 16 << 10
)

// Ownership declares which streams belong to a person, so that `gesta erase --owner NAME/ID` can erase them all. A
// stream belongs to every owner that any of its retained events names.
type Ownership struct {
	// Topics lists up to 64 topics, in the order in which they are erased. List the person's own entity first.
	Topics []OwnedTopic `json:"topics"`
}

// OwnedTopic describes how the events of a topic name their owners. It needs owners, tag_prefix or both.
type OwnedTopic struct {
	// Topic is the topic's name.
	Topic string `json:"topic"`
	// Owners lists up to 8 expressions, such as `key` or `data.author`. Each returns an owner's ID as a string or a
	// number, or a list of IDs. A missing field or null names no owner.
	Owners []Expression `json:"owners,omitempty"`
	// TagPrefix selects the events with a tag that consists of this prefix and the owner's ID.
	TagPrefix string `json:"tag_prefix,omitempty"`
}

// IsKeyOnly reports whether a stream's key is its only owner.
func (t *OwnedTopic) IsKeyOnly() bool {
	return len(t.Owners) == 1 && t.Owners[0] == "key" && t.TagPrefix == ""
}

// Parts describes each expression, followed by the tag prefix if there is one.
func (t *OwnedTopic) Parts() (parts []string) {
	for _, x := range t.Owners {
		parts = append(parts, string(x))
	}
	if t.TagPrefix != "" {
		parts = append(parts, fmt.Sprintf("tag_prefix %q", t.TagPrefix))
	}
	return parts
}

func (o *Ownership) setDefaults() {}

func (o *Ownership) check(report reportFunc) {
	if len(o.Topics) == 0 || len(o.Topics) > maxOwnedTopics {
		report("topics", "has %d entries; list 1 to %d, for example {topic: user, owners: [key]}",
			len(o.Topics), maxOwnedTopics)
	}
	seen := map[string]bool{}
	size := 0
	for i, t := range o.Topics {
		field := fmt.Sprintf("topics[%d]", i)
		checkTopic(report, field+".topic", t.Topic)
		switch {
		case seen[t.Topic]:
			report(field+".topic", "is listed twice; put all of its expressions in one entry")
		case len(t.Owners) == 0 && t.TagPrefix == "":
			report(field, "names no owner; set owners, for example [key] or [data.author], or tag_prefix")
		case len(t.Owners) > maxOwnerFields:
			report(field+".owners", "has %d expressions, and the limit is %d; return a list from one of them",
				len(t.Owners), maxOwnerFields)
		}
		seen[t.Topic] = true
		size += len(t.TagPrefix)
		for _, x := range t.Owners {
			size += len(x)
		}
	}
	if size > maxOwnerBytes {
		report("topics", "has %d bytes of expressions and prefixes, and the limit is %d; shorten them", size, maxOwnerBytes)
	}
}

// reads reports whether an erasure searches a topic for the streams of an owner.
func (o *Ownership) reads(topic string) bool {
	return slices.ContainsFunc(o.Topics, func(t OwnedTopic) bool { return t.Topic == topic })
}
