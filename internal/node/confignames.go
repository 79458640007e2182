package node

func fileNames() []string { return names(func(f Field) string { return f.Name }) }
func envNames() []string  { return names(Field.Env) }
func flagNames() []string { return names(Field.Flag) }

func names(of func(Field) string) []string {
	fields := Fields()
	out := make([]string, len(fields))
	for i, f := range fields {
		out[i] = of(f)
	}
	return out
}
