package chiefofstate

import (
	"encoding/json"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
)

// TopicSpec returns a topic's definition from a list of topics, or an empty one if the list lacks it. An apply resets
// omitted fields, so the write side and the read sides both start from this definition.
func TopicSpec(topics *gestav1.ListResourcesResponse, name string) (*resource.Topic, error) {
	for _, r := range topics.GetResources() {
		if r.GetName() != name {
			continue
		}
		body, err := resource.Parse(resource.KindTopic, r.GetSpecJson())
		if err != nil {
			return nil, err
		}
		return body.(*resource.Topic), nil
	}
	return &resource.Topic{}, nil
}

// AddTopic adds a topic's definition to q.
func AddTopic(q *gestav1.ApplyResourcesRequest, name string, spec *resource.Topic) error {
	text, err := json.Marshal(struct {
		Kind string `json:"kind"`
		Name string `json:"name"`
		*resource.Topic
	}{resource.KindTopic, name, spec})
	q.Files = append(q.Files, &gestav1.ResourceFile{Name: "topic " + name, Text: text})
	return err
}
