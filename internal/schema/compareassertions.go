package schema

import (
	"math"
	"math/big"
	"slices"
	"strings"
)

// implies reports whether all values of was satisfy a keyword of k. It returns true for the keywords that
// compareKeywords compares by other means. before describes the keyword's old value.
func (c *comparison) implies(was term, k *class, keyword string) (before string, implied bool) {
	const numbers = isInteger | isNumber
	var applies kinds
	switch keyword {
	case "minimum", "exclusiveMinimum", "maximum", "exclusiveMaximum", "multipleOf":
		applies, implied = numbers, c.impliesNumber(was, k, keyword)
	case "minLength", "maxLength":
		applies, implied = isString, was.size(stringLength).implies(k, stringLength, keyword)
	case "pattern":
		applies, implied = isString, was.has(func(o *class) bool { return o.Pattern != nil && o.Pattern.String() == k.Pattern.String() })
	case "format":
		applies, implied = isString, was.has(func(o *class) bool { return o.Format != nil && o.Format.Name == k.Format.Name })
	case "minItems", "maxItems":
		applies, implied = isArray, was.size(arrayLength).implies(k, arrayLength, keyword)
	case "uniqueItems":
		applies, implied = isArray, was.size(arrayLength).max < 2 || was.has(func(o *class) bool { return o.UniqueItems })
	case "contains":
		applies, implied = isArray, c.impliesContains(was, k)
	case "minProperties", "maxProperties":
		size := was.size(objectSize)
		size.min = max(size.min, len(c.required(was)))
		applies, implied = isObject, size.implies(k, objectSize, keyword)
	case "propertyNames":
		names := term{kinds: isString}
		for _, o := range was.classes {
			names = c.and(names, o.PropertyNames)
		}
		applies, implied = isObject, c.within(names, c.termOf(k.PropertyNames))
	case "not":
		applies, implied = allKinds, c.disjoint(was, c.classOf(k.Not))
	case "const", "enum", "$dynamicRef", "$recursiveRef":
		applies = allKinds
	}
	if implied || was.kinds&applies == 0 {
		return "", true
	}
	for _, o := range was.classes {
		if i := slices.IndexFunc(o.constraints, func(one constraint) bool { return one.keyword == keyword }); i >= 0 {
			return o.constraints[i].describe(o, "present"), false
		}
	}
	return keyword + " none", false
}

// numberKeyword returns the value of a keyword that constrains numbers, or nil.
func (n *node) numberKeyword(keyword string) *big.Rat {
	switch keyword {
	case "minimum":
		return n.Minimum
	case "maximum":
		return n.Maximum
	case "exclusiveMinimum":
		return n.ExclusiveMinimum
	case "exclusiveMaximum":
		return n.ExclusiveMaximum
	case "multipleOf":
		return n.MultipleOf
	}
	return nil
}

func (c *comparison) impliesNumber(was term, k *class, keyword string) bool {
	value := k.numberKeyword(keyword)
	c.spend(rationalSteps(value) * len(was.classes))
	switch keyword {
	case "minimum", "exclusiveMinimum":
		return lowerBound(was).implies(bound{value, keyword != "minimum"})
	case "maximum", "exclusiveMaximum":
		return upperBound(was).implies(bound{new(big.Rat).Neg(value), keyword != "maximum"})
	}
	return was.kinds&isNumber == 0 && new(big.Rat).Inv(value).IsInt() ||
		was.has(func(o *class) bool { return o.MultipleOf != nil && new(big.Rat).Quo(o.MultipleOf, value).IsInt() })
}

// bound is a lower bound of a number. An upper bound is stored as a lower bound of the negated number. A nil value
// means that there is no bound.
type bound struct {
	value     *big.Rat
	exclusive bool
}

// implies reports whether b is at least as strict as other.
func (b bound) implies(other bound) bool {
	if b.value == nil || other.value == nil {
		return other.value == nil
	}
	order := b.value.Cmp(other.value)
	return order > 0 || order == 0 && (b.exclusive || !other.exclusive)
}

// excludes reports whether no number satisfies both the lower bound b and an upper bound.
func (b bound) excludes(upper bound) bool {
	return upper.value != nil && b.implies(bound{new(big.Rat).Neg(upper.value), !upper.exclusive})
}

func lowerBound(t term) bound { return t.strictestBound("minimum", "exclusiveMinimum", 1) }

func upperBound(t term) bound { return t.strictestBound("maximum", "exclusiveMaximum", -1) }

// strictestBound returns the strictest value of two keywords, multiplied by sign. It is rounded if t has only integers.
func (t term) strictestBound(inclusive, exclusive string, sign int64) (strictest bound) {
	for _, k := range t.classes {
		for _, keyword := range []string{inclusive, exclusive} {
			if value := k.numberKeyword(keyword); value != nil {
				if b := (bound{new(big.Rat).Mul(value, big.NewRat(sign, 1)), keyword == exclusive}); b.implies(strictest) {
					strictest = b
				}
			}
		}
	}
	if value := strictest.value; value != nil && t.kinds&isNumber == 0 && (strictest.exclusive || !value.IsInt()) {
		floor := new(big.Int).Div(value.Num(), value.Denom())
		return bound{value: new(big.Rat).SetInt(floor.Add(floor, big.NewInt(1)))}
	}
	return strictest
}

// sizeKeywords selects a pair of keywords that limit a size.
type sizeKeywords func(*class) (minimum, maximum *int)

func stringLength(k *class) (minimum, maximum *int) { return k.MinLength, k.MaxLength }
func objectSize(k *class) (minimum, maximum *int)   { return k.MinProperties, k.MaxProperties }
func matchCount(k *class) (minimum, maximum *int)   { return k.MinContains, k.MaxContains }

// arrayLength also accounts for a tuple that allows no further items.
func arrayLength(k *class) (minimum, maximum *int) {
	if prefix, rest := k.tuple(); rest != nil && rest.Bool != nil && !*rest.Bool && (k.MaxItems == nil || len(prefix) < *k.MaxItems) {
		return k.MinItems, new(len(prefix))
	}
	return k.MinItems, k.MaxItems
}

// sizeRange is an inclusive range of sizes.
type sizeRange struct{ min, max int }

// size returns the sizes that all classes of t allow.
func (t term) size(keywords sizeKeywords) sizeRange {
	r := sizeRange{0, math.MaxInt}
	for _, k := range t.classes {
		low, high := keywords(k)
		if low != nil {
			r.min = max(r.min, *low)
		}
		if high != nil {
			r.max = min(r.max, *high)
		}
	}
	return r
}

func (r sizeRange) isEmpty() bool { return r.min > r.max }

// implies reports whether all sizes in r satisfy one of the two keywords of k.
func (r sizeRange) implies(k *class, keywords sizeKeywords, keyword string) bool {
	low, high := keywords(k)
	if strings.HasPrefix(keyword, "min") {
		return r.min >= *low
	}
	return r.max <= *high
}

// impliesContains compares contains, minContains and maxContains.
func (c *comparison) impliesContains(was term, k *class) bool {
	count := func(k *class) sizeRange {
		r := term{classes: []*class{k}}.size(matchCount)
		if k.MinContains == nil {
			r.min = 1
		}
		return r
	}
	now, want := c.termOf(k.Contains), count(k)
	enough := want.min == 0 || was.has(func(o *class) bool {
		return o.Contains != nil && count(o).min >= want.min && c.within(c.termOf(o.Contains), now)
	})
	return enough && (was.size(arrayLength).max <= want.max || was.has(func(o *class) bool {
		return o.Contains != nil && count(o).max <= want.max && c.within(now, c.termOf(o.Contains))
	}))
}
