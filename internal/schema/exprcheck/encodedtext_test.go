package exprcheck

import "testing"

func TestZonedTimesAreTimestamps(t *testing.T) {
	c := deployment{candidate: "Saved: {a: zoned-date-time|null}"}.catalog(t)
	expectColumns(t, c, map[string]string{`view columns: [a]`: "timestamp", `table columns: [a]`: "timestamptz"})
	expect(t, c, UntypedColumn+"?", `view columns: {a: data.a}`)
	expect(t, c, OperandType, `value data.a < "2026-03-01T09:00:00Z"`)
	expect(t, c, "", `value timestamp(data.a) < recorded`)
}

func TestEncodedTextNeedsAnExplicitType(t *testing.T) {
	for format, inSink := range map[string]string{"duration": "refused", "period": "refused", "time": "refused", "byte": "text"} {
		t.Run(format, func(t *testing.T) {
			c := deployment{candidate: "Saved: {a: " + format + "|null}"}.catalog(t)
			expectColumns(t, c, map[string]string{
				`view columns: [a]`: "refused", `view columns: [a: {type: text}]`: "text", `table columns: [a]`: inSink,
			})
			expect(t, c, UntypedColumn+"?", `view columns: {a: data.a}`)
			expect(t, c, "", `view columns: [a: {type: text}]`, `view columns: {a: base64Decode(data.a)}`)
		})
	}
}

func TestDecodedBytesNeedNoType(t *testing.T) {
	c := deployment{candidate: "Saved: {a: byte|null}"}.catalog(t)
	expectColumns(t, c, map[string]string{`view columns: [a: base64Decode(data.a)]`: "", `table columns: [a: data.a.base64Decode()]`: ""})
}

func TestDurationsAreNotOrderedAsText(t *testing.T) {
	c := deployment{candidate: "Saved: {a: duration}"}.catalog(t)
	expect(t, c, OperandType, `value data.a < "PT5M"`, `value "PT5M" >= data.a`)
	expect(t, c, "", `value data.a == "PT5M"`, `value duration(data.a) < duration("5m")`)
}
