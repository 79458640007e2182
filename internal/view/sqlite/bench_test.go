package sqlite

import "testing"

// BenchmarkScan compares SQLite's operators with the calls that replace them for captured columns.
func BenchmarkScan(b *testing.B) {
	c := openMemory(b, `create table t as with recursive r(n) as (select 1 union all select n + 1 from r where n < 10000)
		select 137 * n as n, 'Customer number ' || n as ascii, 'José Müller ' || n as accented from r`)
	for _, scan := range []struct{ name, expression string }{
		{"product/native", `sum(n * 0.35)`},
		{"product/summed", `"@plain"("@sum"("@*"(n, '0.35e-0')))`},
		{"product/compared", `sum("@plain"("@*"(n, '0.35e-0')) > 5)`},
		{"quotient/compared", `sum("@plain"("@/"(n, '100.0e-0')) > 5)`},
		{"like/native", `sum(ascii like '%ber 7%')`},
		{"like/ascii", `sum(ascii like "@check_like"('%ber 7%', ascii, '\', 0))`},
		{"like/accented", `sum(accented like "@check_like"('%ler 7%', accented, '\', 0))`},
	} {
		b.Run(scan.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				column(b, c, "select "+scan.expression+" from t")
			}
		})
	}
}

// BenchmarkShortPaths measures the operations of a typical report on 10,000 stored decimals and timestamps.
func BenchmarkShortPaths(b *testing.B) {
	c := openQueryConn(b, `create table t as with recursive r(n) as (select 1 union all select n + 1 from r where n < 10000)
		select printf('%.2f', n * 7919 % 100000 / 100.0) as amount,
			strftime('%Y-%m-%dT%H:%M:%S.000000000Z', 1767225600 + 3001 * n, 'unixepoch') as placed from r`)
	for _, scan := range []struct{ name, expression string }{
		{"sum", `"@sum"(amount)`},
		{"max", `max(amount collate decimal)`},
		{"date", `count(date(placed))`},
		{"strftime", `count(strftime('%Y-%m', placed))`},
	} {
		b.Run(scan.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				column(b, c, "select "+scan.expression+" from t")
			}
		})
	}
}
