package sqlite

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
)

// bind converts a value to a statement argument that the field's column stores without loss.
func bind(engine tabledef.Engine, f mirror.Field, v tabledef.Value) (any, error) {
	if v == nil {
		return nil, nil
	} else if f.Source == nil {
		return untag(v)
	}
	value := sqltable.Captured(engine, f.Source, v)
	arg, err := sqlitetable.TypeOf(f.Column).Encode(value)
	if errors.Is(err, sqlitetable.ErrInexact) {
		return nil, fmt.Errorf("a column of type %s would change the value %.40q; declare the column as text",
			f.Type, value.SQLText())
	}
	return arg, err
}

// valueOf is the inverse of bind.
func valueOf(engine tabledef.Engine, f mirror.Field, cell any) tabledef.Value {
	if cell == nil {
		return nil
	} else if f.Source == nil {
		return tag(cell)
	}
	return sqlitetable.Decode(engine, f.Source, cell)
}

// tag encodes a stored value as a letter for its storage class, followed by its text.
func tag(cell any) tabledef.Value {
	class := byte('b')
	switch cell.(type) {
	case int64:
		class = 'i'
	case float64:
		class = 'r'
	case string:
		class = 't'
	}
	return append([]byte{class}, sqlitetable.TextOf(cell)...)
}

// untag is the inverse of tag.
func untag(v tabledef.Value) (any, error) {
	switch {
	case bytes.HasPrefix(v, []byte("i")):
		return strconv.ParseInt(string(v[1:]), 10, 64)
	case bytes.HasPrefix(v, []byte("r")):
		return strconv.ParseFloat(string(v[1:]), 64)
	case bytes.HasPrefix(v, []byte("t")):
		return string(v[1:]), nil
	case bytes.HasPrefix(v, []byte("b")):
		return []byte(v[1:]), nil
	}
	return nil, errors.New("the value was not read from SQLite")
}
