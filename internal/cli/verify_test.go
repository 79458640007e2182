package cli

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

func TestVerifyIgnoresTheOrderOfProtobufMaps(t *testing.T) {
	b := newBlog(t)
	kind := &client.Entity[*gestav1.Error, article, article]{ // any message with a map
		Kind: "article", StateVersion: 1,
		Commands: client.Commands[article]{"Edit": {}}, Events: client.Events[article]{"Edited": {0: {}}},
		Decide: func(*gestav1.Error, article, *client.About) (d client.Decision[article], _ error) { return d, nil },
		Fold: func(*gestav1.Error, article) *gestav1.Error {
			return &gestav1.Error{Details: map[string]string{"a": "1", "b": "2"}}
		},
	}
	ctx := t.Context()
	service := client.Service{Name: "blog", Kinds: []client.Kind{kind}, Logger: slog.New(slog.DiscardHandler)}
	testcluster.Serve(t, b.db, service) // without it, the command fails
	b.apply(`{kind: descriptors, name: article,
			proto: 'syntax = "proto3"; package gesta.v1; message Error { map<string, string> details = 3; }'}`)

	for want, entries := range map[string][]string{"same": {"b2", "a1"}, "differs": {"b1", "a2"}} {
		state := client.EntityState{Version: 1}
		state.Type = "gesta.v1.Error"
		state.ContentType = "application/protobuf"
		for _, e := range entries {
			state.Data = protowire.AppendTag(state.Data, 3, protowire.BytesType)
			state.Data = protowire.AppendString(state.Data, fmt.Sprintf("\x0a\x01%c\x12\x01%c", e[0], e[1]))
		}
		events := []client.Event{{Type: "Edited", Data: []byte("{}")}}
		b.must(b.db.Append(ctx, client.Append{Topic: "article", Key: want, Events: events, States: []client.EntityState{state}}))
		var out strings.Builder
		b.run(ctx, &out, "verify", "article/"+want, "-o", "json")
		if !strings.Contains(out.String(), `"result":"`+want+`"`) {
			t.Errorf("want %s: %s", want, &out)
		}
	}
}
