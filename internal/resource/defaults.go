package resource

import (
	"reflect"
	"strconv"
)

// fillDefaults sets each zero field to the value of its default tag.
func fillDefaults(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			fillDefaults(v.Elem())
		}
	case reflect.Struct:
		for i := range v.NumField() {
			f := v.Field(i)
			if fallback := v.Type().Field(i).Tag.Get("default"); fallback != "" && f.IsZero() {
				set(f, fallback)
			}
			fillDefaults(f)
		}
	}
}

// set parses the text of a default tag into a field.
func set(f reflect.Value, to string) {
	if _, is := f.Interface().(Duration); is {
		d, _ := ParseDuration(to)
		f.SetInt(int64(d))
		return
	}
	switch f.Kind() {
	case reflect.Pointer: // noFields
		f.Set(reflect.New(f.Type().Elem()))
	case reflect.Int:
		n, _ := strconv.Atoi(to)
		f.SetInt(int64(n))
	case reflect.String:
		f.SetString(to)
	}
}

func (t *Topic) setDefaults() {}

func (s *Subscription) setDefaults() {
	if s.To == nil {
		s.To = &To{}
	}
	if s.To.countSinks() == 0 {
		s.To.Consumers = &Consumers{}
	}
	strict := s.Order == OrderStrict
	if s.Concurrency == 0 {
		switch {
		case strict:
			s.Concurrency = 1
		case s.To.Consumers != nil:
			s.Concurrency = consumersConcurrency
		default:
			s.Concurrency = defaultConcurrency
		}
	}
	if s.OnError == "" {
		if s.OnError = OnErrorPark; strict || s.IsMirror() {
			s.OnError = OnErrorWait
		}
	}
}

// StartingPoint returns the starting point. By default, SQL, Redis and Kafka sinks and subscriptions with state need
// the full history. Others start at the end, so that a new webhook does not receive years of old events.
func (s *Subscription) StartingPoint() string {
	switch {
	case s.From != "":
		return s.From
	case s.WithState, s.To.TableMapping() != nil, s.To.Kafka != nil:
		return "start"
	}
	return "end"
}

// defaultConcurrency is high enough to hide a sink's latency and low enough not to overload it.
const defaultConcurrency = 8

// consumersConcurrency is high, because consumers limit their own in-flight events. maxConcurrency is the limit for a
// single sink.
const consumersConcurrency, maxConcurrency = 1000, 256

// The values of Order, OnError and Writers.
const (
	WritersAny       = "any"
	WritersHandler   = "handler"
	OrderStrict      = "strict"
	OnErrorPark      = "park"
	OnErrorParkEvent = "park_event"
	OnErrorSkip      = "skip"
	OnErrorStop      = "stop"
	OnErrorWait      = "wait"
	SchemaStored     = "stored"
)
