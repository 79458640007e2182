package resource

import (
	"cmp"
	"strings"
)

// Language identifies the variables and functions that are available to an expression.
type Language int

const (
	// LanguagePrivate is defined by the component that runs the resource, which also validates the expression.
	LanguagePrivate Language = iota
	// LanguageFilter selects events, as the filter of a read does.
	LanguageFilter
	// LanguageValue computes a value from an event.
	LanguageValue
	// LanguageRule computes a value from an event and the current row of a view.
	LanguageRule
	// LanguageConstraint computes a value from an entity's key and state.
	LanguageConstraint
	// LanguageClaims computes a value from the claims of a token.
	LanguageClaims
)

// Environment describes how the expression in a field is compiled.
type Environment struct {
	Language Language
	// State and Item add the entity's state and the item of a list to LanguageValue.
	State, Item bool
	// IsCondition requires a boolean result in LanguageValue and LanguageRule.
	IsCondition bool
}

// allFields describes a kind whose expressions all have the same language.
func allFields(l Language) func(*Declaration, string) Environment {
	return func(*Declaration, string) Environment { return Environment{Language: l} }
}

func (s *Subscription) environment(field string) Environment {
	if field == "where" {
		return Environment{Language: LanguageFilter}
	}
	_, setting, _ := strings.Cut(strings.TrimPrefix(field, "to."), ".") // without the sink's type
	return Environment{
		Language:    LanguageValue,
		State:       s.WithState,
		Item:        cmp.Or(s.To.TableMapping(), &Table{}).Split != "" && setting != "split",
		IsCondition: setting == "delete",
	}
}

func (v *View) environment(field string) Environment {
	if len(v.Rules) > 0 {
		return Environment{Language: LanguageRule, IsCondition: !strings.Contains(field, ".set.")}
	}
	return Environment{
		Language:    LanguageValue,
		State:       v.WithState,
		Item:        v.Split != "" && field != "split" && field != "where",
		IsCondition: field == "where" || field == "delete",
	}
}
