//go:build unix

package queries

import (
	"math/rand/v2"
	"regexp"
)

// A grammar has the alternatives for each symbol, such as <D>. Leaves end the nesting. The statements mean the same in
// both dialects: /*wide*/ makes PostgreSQL divide to more digits than are then kept.
var grammar = map[string]struct{ leaves, nested []string }{
	"<D>": { // a decimal
		leaves: []string{"o.total", "o.discount", "total", ":decimal"},
		nested: []string{
			"(<D> + <N>)", "(<N> - <D>)", "(<D> * <N>)", "(<D> % nullif(<D>, 0))", "(- <D>)", "abs(<D>)", "round(<D>)",
			"round(<D>, 1)", "round(<D>, -1)", "floor(<D>)", "ceil(<D>)", "trunc(<D>)", "cast(<N> as decimal(900, 1))",
			"cast(<D> as numeric)", "round(o.total/*wide*/ / nullif(coalesce(o.discount, <I>), 0), 4)",
			"coalesce(<D>, <N>)", "coalesce(<I>, <D>)", "nullif(<D>, <N>)", "case when <B> then <D> else <N> end",
			"case <D> when <N> then <N> else <D> end", "(select <D>)",
			"(select max(o.total + <N>) from orders o where <B>)",
			"(select sum(i.total) from orders i where i.customer = o.customer)",
		},
	},
	"<N>": { // any number
		leaves: []string{"<D>", "<D>", "<I>", "9.5", "9.50", "-0.05", "(1 - 0.07)", "1234567890123456789.01", ":real"},
	},
	"<X>": {leaves: []string{"<D>", "<I>"}}, // a number that is exact even outside a decimal expression
	"<I>": {
		leaves: []string{"o.quantity", "o.customer", "0", "10", "100", ":integer"},
		nested: []string{"(<I> + <I>)", "case when <B> then <I> else 9 end", "nullif(<I>, 0)", "(date(<T>) - cast(<T> as date))"},
	},
	"<T>": { // a timestamp
		leaves: []string{"o.placed", "o.shipped", ":time"},
		nested: []string{
			"coalesce(<T>, <T>)", "coalesce(<T>, <W>)", "case when <B> then <T> else <W> end", "nullif(<T>, <W>)",
			"from_zone(at_zone(<T>, <Z>), <Z>)", "cast(<W> as timestamptz)", "cast(cast(<T> as date) as timestamptz)",
			"(select min(coalesce(o.shipped, <T>)) from orders o where <B>)",
		},
	},
	"<W>": {leaves: []string{"'2026-03-08'", "'2026-03-08 07:00:00'", "'2026-03-08T02:00:00-05:00'", "'2026-11-01T11:00:00+05:30'"}},
	"<Z>": {leaves: []string{"'UTC'", "'America/New_York'", "'Europe/Berlin'", "'Australia/Lord_Howe'"}},
	"<S>": { // text
		leaves: []string{"o.key"},
		nested: []string{"case when <B> then '10' when <B> then '10.0' else '9' end", "(<S> || '0')", "nullif(<S>, '10')"},
	},
	"<B>": {
		leaves: []string{"o.paid", "(<D> <C> <N>)", "(<T> <C> <W>)"},
		nested: []string{
			"(<D> <C> <N>)", "(<N> <C> <D>)", "(<D> between <N> and <N>)", "(<I> not between <D> and <D>)",
			"(<D> in (<N>, <N>, 9.5))", "(<I> in (<D>, 10))", "(<D> not in (select <X> from orders o where <B>))",
			"(<I> in (select <D> from orders o))", "((<D>, <T>) <C> (<N>, <T>))", "(<V> is null)",
			"((<I>, <D>) in (select <D>, <X> from orders o))",
			"((<D>, <T>) < (select <X>, <T> from orders o where key = '3'))",
			"(<T> <C> <T>)", "(<W> <C> <T>)", "(<T> in (<W>, <T>))", "(date(<T>) <C> <T>)",
			"(at_zone(<T>, <Z>) <C> '2026-03-08T03:00:00')", "(<S> <C> <S>)", "(<B> = 'true')",
			"(<B> and <B>)", "(<B> or <B>)", "(not <B>)", "exists (select 1 from orders i where i.total > <D>)",
		},
	},
	"<C>": {leaves: []string{"=", "<>", "<", "<=", ">", ">=", "is distinct from"}},
	"<V>": {leaves: []string{"<D>", "<D>", "<T>", "<B>", "<S>"}},
	"<A>": {leaves: []string{"sum(<D>)", "min(<D>)", "max(<D>)", "sum(<D>) filter (where <B>)"}},
	"<O>": {leaves: []string{"nulls first", "desc nulls last"}},
	"<U>": {leaves: []string{"union", "union all", "intersect", "except"}},
	"<J>": {leaves: []string{"join", "left join", "right join", "full join"}},
	"<Q>": {leaves: []string{
		"select key, <V>, <V> from orders o where <B> order by <V> <O>, o.key",
		"select distinct <V> as v from orders o order by v <O> limit 9",
		"select <V>, <A>, count(distinct <V>), max(<T>) from orders o group by 1 having <A> <C> 10 order by 2 <O>, 1 <O>",
		"select min(key), sum(distinct <D>), round(avg(total/*wide*/), 4) from orders o group by <V> order by <A> <O>, 1",
		"select key, <A> over (partition by <V> order by <V> <O>), rank() over (order by <V> <O>) from orders o order by 1",
		"select key, lag(<D>, 1, 0) over w > 9, first_value(<T>) over w, <A> over (w rows 2 preceding) from orders o " +
			"window w as (order by <V> <O>, key) order by 1",
		"select <N>, <T> from orders o <U> select <D>, <T> from orders o where <B> order by 1 <O>, 2 <O>",
		"select * from (select <I> as v from orders o) a <U> select * from (select <D> from orders o) b order by v <O>",
		"select v, count(*) from (select <D> as v from orders o <U> values (9.5), (10)) s where v <C> 9.50 group by v order by 1 <O>",
		"with c(k, v) as (select key, <D> from orders o) select key, count(k) from orders o left join c on v <C> <N> group by 1 order by 1",
		"select * from (select <D> as v, key as a from orders o) a <J> (select <X> as v, key as b from orders o) b using (v) " +
			"order by v <O>, a <O>, b <O>",
		"select v, count(*) from (select <T> as v from orders o) a natural <J> (select <T> as v from orders o) b group by 1 order by 1 <O>",
		"with recursive r(n, v) as (select 0, 1/*numeric*/ union all select n + 1, v + <D> from r join orders o on key = cast(n as text)) " +
			"select n, v from r order by v <O>, n",
	}},
}

var symbolPattern = regexp.MustCompile(`<[A-Z]>`)

// generate expands the symbols of a text at random.
func generate(random *rand.Rand, text string, depth int) string {
	return symbolPattern.ReplaceAllStringFunc(text, func(symbol string) string {
		rule := grammar[symbol]
		if depth > 0 && len(rule.nested) > 0 && random.IntN(4) > 0 {
			return generate(random, pick(random, rule.nested...), depth-1)
		}
		return generate(random, pick(random, rule.leaves...), depth)
	})
}

func pick[T any](random *rand.Rand, items ...T) T { return items[random.IntN(len(items))] }
