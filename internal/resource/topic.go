package resource

import "encoding/json"

// Topic is a named set of streams. Applying the resource creates the topic if it does not exist. Its placement
// (partitions, shards or colocate) is fixed at creation; the other fields can be changed.
type Topic struct {
	// Partitions is the number of shards over which keys are distributed. If it is set, the cluster chooses the
	// shards with the fewest topics. Set at most one of partitions, shards and colocate. Default: 1.
	Partitions int `json:"partitions,omitempty" min:"1" max:"64"`
	// Shards lists the numbers of the shards that store the topic. Default: shard 1, unless partitions or colocate
	// is set.
	Shards []uint32 `json:"shards,omitempty" min:"1"`
	// Colocate names another topic whose shards this topic uses. Streams that have the same key in both topics are then
	// stored on the same shard.
	Colocate string `json:"colocate,omitempty"`
	// Writers controls who can append. With `any`, any client can. With `handler`, only the handler of the topic's
	// entities can.
	Writers string `json:"writers,omitempty" enum:"any,handler" default:"any"`
	// Schemas controls whether every event type needs a schema. With `required`, an event is rejected if its type has
	// no schema.
	Schemas string `json:"schemas,omitempty" enum:"optional,required" default:"optional"`
	// Kafka makes this a Kafka-backed topic. Every record in the Kafka topic becomes an event, and appends are written
	// to Kafka first. Such a topic is limited to one shard and to one event per append.
	Kafka *KafkaTopic `json:"kafka,omitempty"`
	// Keep is the retention and compaction policy. `keep: newest` is short for `keep: {newest: true}`. Default: retain
	// all events.
	Keep *RetentionPolicy `json:"keep,omitempty"`
}

// requiresSchemas reports whether a topic rejects the events whose type has no schema.
func requiresSchemas(r *Resource) bool {
	var t Topic
	err := json.Unmarshal(r.Version().Spec, &t) // Parse depends on kinds, which refers to this function
	return err == nil && t.Schemas == Required
}
