package resource

// KindTypes is the kind of the internal resource that records the state and event types of a topic's started builds. It
// has the topic's name and one version, and is deleted with the topic. It is not among Kinds, so the Resources service
// can neither read nor change it.
const KindTypes = "types"
