package client

import "strings"

// explainUnknownField replaces the messages with which an older node rejects conditions and queries. They name neither
// the feature nor the node.
func explainUnknownField(addr, message string) string {
	switch {
	case strings.HasPrefix(message, "request has unknown field 6 "):
		return "node " + addr + " does not support append conditions; upgrade it"
	case strings.HasPrefix(message, "filter has a field that"):
		return "node " + addr + " does not support reads with a query; upgrade it"
	}
	return message
}
