package compat

import (
	"log/slog"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestLevel10Session replays the commands and requests that concern a started build.
func TestLevel10Session(t *testing.T) {
	testkit.Slow(t, "runs dozens of commands")
	t.Parallel()
	replay(t, "level10.json", newStartedSession, inProcess)
}

// TestLevel10SessionWithOldClient replays the same session with the previous release's command line.
func TestLevel10SessionWithOldClient(t *testing.T) {
	t.Parallel()
	replay(t, "level10.json", newStartedSession, previous.binary(t))
}

// buildResources are the resources of the started build. The server completes each view: sums gets a column type and a
// state version, additions gets event_versions, and parts gets keep_unchanged.
const buildResources = `
{kind: view, name: sums, topic: tally, with_state: true, history: true, columns: [Sum]}
---
{kind: view, name: additions, topic: tally, columns: {latest: data.N}}
---
{kind: view, name: parts, topic: tally, history: true, split: "[7, data.N]", columns: {part: {value: item, type: integer}}}
---
{kind: unique, name: sums, topic: tally, value: state.Sum}
---
{kind: ownership, name: customer, topics: [{topic: tally, owners: [key]}]}
`

func newStartedSession(t *testing.T, server, program string) *session {
	s := openSession(t, server, program, t.TempDir())
	_, err := s.startBuild(tally, buildResources)
	must(t, err)
	return s
}

// startBuild starts a build of the service tallies, which runs until the test ends.
func (s *session) startBuild(kind client.Kind, resources string) (*client.Client, error) {
	options := client.Options{Addrs: []string{s.p.grpc}, Timeout: testTimeout, Logger: slog.New(slog.DiscardHandler)}
	service := client.Service{Name: "tallies", Build: "v1", Kinds: []client.Kind{kind}}
	c, err := client.Start(s.t.Context(), options, service, client.WithResources(resources))
	if err == nil {
		s.t.Cleanup(func() { _ = c.Close() }) // always returns nil
	}
	return c, err
}

// level10Events leaves the sums 11 for ann and 2 for bob, and erases cid.
var level10Events = slices.Concat([]exchange{
	command(`send tally/ann Add {"N":1}`),
	command(`send tally/bob Add {"N":2}`),
	command(`send tally/cid Add {"N":3}`),
	command(`send tally/ann Add {"N":10}`),
}, eraseCustomer("cid"))

// readLevel10 does not depend on the time that has passed since the recording.
var readLevel10 = []exchange{
	command("unique wait sums"),
	jsonCommand("get"),
	jsonCommand("read tally"),
	jsonCommand("erasures --owner customer/cid").until(`"state": ?"erased"`),
	jsonCommand("erasures --owner customer/cid").ignoring("position"),
	sqlCommand("select key, Sum from sums_history order by _from", "--typed"),
	sqlCommand("select key, latest from additions order by key", "--typed"),
	sqlCommand("select key, part, revision from parts_history order by _from, item_index"),
}

// level10Script is recorded as level10.json. A recorded release keeps the script that it was recorded with.
var level10Script = withCheckpoints(slices.Concat(level10Events, readLevel10, []exchange{
	// The views of a started build.
	command("views wait sums"),
	jsonCommand("views list").shapeOnly(),
	jsonCommand("views describe sums").shapeOnly(),
	jsonCommand("get view sums"),
	command("delete view sums"),
	post("POST /v1/query", `{"sql":"select sum(Sum) from sums"}`),

	// The topic, the constraint and the declared types.
	command(`append tally/ann Added {"N":1}`),
	jsonCommand(`send tally/dan Add {"N":11}`),
	apply("{kind: view, name: mistyped, topic: tally, with_state: true, columns: {total: state.Total}}", "--dry-run"),

	// The new fields in a plain view.
	apply(`{kind: view, name: plain, topic: tally, history: true, split: "[data.N]", keep_unchanged: true,
  event_versions: {Added: 1, "*": 0}, columns: {part: item}}`, ""),
	jsonCommand("get view plain"),
}))
