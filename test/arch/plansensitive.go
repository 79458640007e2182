package arch

// Package sensitive marks the parts of messages that may quote event data.
func init() { foundation["internal/sensitive"] = rule{layer: layerFoundation} }
