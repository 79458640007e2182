package arch

// Package tabular reads CSV and TSV for the CLI, and is independent of events.
func init() {
	plan["internal/cli/tabular"] = rule{layer: layerTop}
	cli := plan["internal/cli"]
	cli.imports = append(cli.imports, "internal/cli/tabular")
	plan["internal/cli"] = cli
}
