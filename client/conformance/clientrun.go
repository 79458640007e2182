package conformance

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

const (
	// clientTimers is added to the timeout of a step. A client needs 15 seconds to detect a dead connection.
	clientTimers = 20 * time.Second
	// pollInterval is the pause between the calls that eventually and steadily make.
	pollInterval = 200 * time.Millisecond
	// floodLimit is the most that a client may receive while its application is not reading. It allows for large flow
	// control windows.
	floodLimit = 128 << 20
	// floodPause is how long the server must be unable to send for flood to succeed.
	floodPause = time.Second
	// failoverDelay is how long a client must have waited for a server before it may skip that server.
	failoverDelay = time.Second
)

var errStepTimeout = errors.New("timed out")

// clientRun is the state of a client script in progress.
type clientRun struct {
	driver  *Driver
	client  string // the client's name in the driver
	dir     string // holds the token and certificate files
	pki     *testPKI
	cluster *scriptedCluster
	vars    variables
	ctx     context.Context // of the current step

	connected    bool
	features     []any  // as the driver reported them in the result of connect
	missing      string // a feature that the script requires and the driver lacks
	lastCall     map[string]any
	open         []*Call // calls that have not ended, oldest first
	request      *request
	lastResponse clientStep
}

// Play runs a client script with its own client and servers, so scripts can run concurrently. An error includes the
// line number of the failed step.
func (d *Driver) Play(ctx context.Context, script ClientScript) error {
	r, err := d.newRun(script)
	if err != nil {
		return fmt.Errorf("%s: %w", script.Name, err)
	}
	defer os.RemoveAll(r.dir)
	defer r.cluster.close()
	for _, st := range script.steps {
		if err = r.withTimeout(ctx, func() error { return clientKeywords[st.keyword].do(r, st) }); err != nil {
			err = fmt.Errorf("%s:%d: %w", script.Name, st.line, err)
			break
		}
		if r.missing != "" {
			d.skipped(script, r.missing)
			break
		}
	}
	if closeErr := r.withTimeout(ctx, r.close); err == nil && closeErr != nil {
		return fmt.Errorf("%s: closing the client: %w", script.Name, closeErr)
	}
	return err
}

// newRun creates the files and servers of a script.
func (d *Driver) newRun(script ClientScript) (_ *clientRun, err error) {
	r := &clientRun{driver: d, vars: variables{}}
	if r.dir, err = os.MkdirTemp("", "gesta-conform-"); err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			os.RemoveAll(r.dir)
		}
	}()
	r.client = script.Name + "/" + filepath.Base(r.dir)
	r.vars["$token_file"] = filepath.Join(r.dir, "token")
	var secure *tls.Config
	if slices.ContainsFunc(script.steps, func(st clientStep) bool { return st.keyword == "certificate" }) {
		if r.pki, err = newTestPKI(r.dir); err != nil {
			return nil, err
		}
		secure = r.pki.server
		for _, name := range []string{"ca", "other_ca", "cert", "key"} {
			r.vars["$"+name] = filepath.Join(r.dir, name+".pem")
		}
	}
	listen := d.Listen
	if listen == nil {
		listen = listenLoopback
	}
	if r.cluster, err = startCluster(listen, secure); err != nil {
		return nil, err
	}
	for name, s := range r.cluster.servers {
		r.vars["$"+name] = s.addr()
	}
	return r, nil
}

func listenLoopback() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }

// withTimeout runs one step.
func (r *clientRun) withTimeout(ctx context.Context, step func() error) error {
	var cancel context.CancelFunc
	r.ctx, cancel = context.WithTimeoutCause(ctx, cmp.Or(r.driver.Timeout, defaultStepTimeout)+clientTimers, errStepTimeout)
	defer cancel()
	return step()
}

func (r *clientRun) close() error {
	if !r.connected {
		return nil
	}
	_, err := r.driver.Do(r.ctx, r.client, map[string]any{"op": "close"})
	return err
}

func (r *clientRun) connect(st clientStep) error {
	fields := map[string]any{"op": "connect", "addrs": []any{"$a"}, "timeout_ms": 300_000}
	maps.Copy(fields, st.object)
	maps.DeleteFunc(fields, func(_ string, v any) bool { return v == nil })
	expanded, err := r.vars.expand(fields)
	if err != nil {
		return err
	}
	result, err := r.driver.Do(r.ctx, r.client, expanded.(map[string]any))
	r.features, _ = result["features"].([]any)
	r.connected = r.connected || err == nil
	return err
}

func (r *clientRun) requires(st clientStep) error {
	if !r.connected {
		return errors.New("requires must follow connect, which reports the features")
	}
	if !slices.Contains(r.features, any(st.words[0])) {
		r.missing = st.words[0]
	}
	return nil
}

func (r *clientRun) older(st clientStep) error {
	r.cluster.servers[st.words[0]].older.Store(true)
	return nil
}

func (r *clientRun) call(st clientStep) error {
	expanded, err := r.vars.expand(st.object)
	if err != nil {
		return err
	}
	r.lastCall = expanded.(map[string]any)
	c, err := r.driver.Start(r.client, r.lastCall)
	r.open = append(r.open, c)
	return err
}

func (r *clientRun) release(clientStep) error {
	_, err := r.driver.Do(r.ctx, r.client, map[string]any{"op": "release"})
	return err
}

// cancel cancels the current call, which must then fail.
func (r *clientRun) cancel(clientStep) error {
	c, err := r.current()
	if err != nil {
		return err
	}
	if _, err := r.driver.Do(r.ctx, r.client, map[string]any{"op": "cancel", "call": c.id}); err != nil {
		return err
	}
	r.open = r.open[:len(r.open)-1]
	m, err := c.Next(r.ctx)
	if err == nil && m.Error == nil {
		return fmt.Errorf("the driver printed %v, want an error for the canceled call", m)
	}
	return err
}

// current returns the newest call that has not ended.
func (r *clientRun) current() (*Call, error) {
	if len(r.open) == 0 {
		return nil, errors.New("no call is in progress")
	}
	return r.open[len(r.open)-1], nil
}

// output checks the current call's next message. A call must end without further requests.
func (r *clientRun) output(st clientStep) error {
	c, err := r.current()
	if err != nil {
		return err
	}
	if st.keyword != "item" {
		r.open = r.open[:len(r.open)-1]
		if q, err := r.nextRequest(c); err != nil {
			return fmt.Errorf("the call did not end: %w", err)
		} else if q != nil {
			return fmt.Errorf("the call must end, but the client sent %v", q)
		}
	}
	m, err := c.Next(r.ctx)
	if err != nil {
		return err
	}
	got := map[string]map[string]any{"item": m.Item, "result": m.Result, "error": m.Error}[st.keyword]
	if got == nil || m.Error["code"] == "driver" {
		return fmt.Errorf("the driver printed %v, want the %s %s", m, st.keyword, abbreviate(st.object))
	}
	if err := r.vars.match(st.keyword, st.object, got); err != nil {
		return fmt.Errorf("%w; the driver printed %v", err, m)
	}
	return nil
}

// nextRequest waits for a request. It returns nil if c ends first.
func (r *clientRun) nextRequest(c *Call) (*request, error) {
	select {
	case q := <-r.cluster.requests:
		return q, nil
	case <-c.ended:
		return nil, nil
	case <-r.ctx.Done():
		return nil, context.Cause(r.ctx)
	}
}

// receive makes the next request of the call c the current one.
func (r *clientRun) receive(c *Call) error {
	q, err := r.nextRequest(c)
	if err != nil {
		return fmt.Errorf("the client sent no request: %w", err)
	}
	for q == nil {
		m, err := c.Next(r.ctx)
		if err != nil {
			return err
		}
		if m.Item == nil {
			return fmt.Errorf("the client sent no request; the driver printed %v", m)
		}
	}
	r.request = q
	return nil
}

// check compares the current request with the server, method and pattern of a step.
func (r *clientRun) check(st clientStep) error {
	q := r.request
	if q.server.name != st.words[0] || q.name != st.words[1] {
		return fmt.Errorf("want %s on server %s, but the client sent %v", st.words[1], st.words[0], q)
	}
	if err := r.vars.match("request", st.object, q.view()); err != nil {
		return fmt.Errorf("%w; the client sent %v", err, q)
	}
	return nil
}

func (r *clientRun) expect(st clientStep) error {
	c, err := r.current()
	if err != nil {
		return err
	}
	began := time.Now()
	if err := r.receive(c); err != nil {
		return err
	}
	// Suppose that a is down, and the script expects b. If a busy machine pauses the client for three seconds while it
	// connects to b, it rightly gives up and tries c. So c refuses the request, and the client must come back to b.
	for r.request.server.name != st.words[0] && time.Since(began) >= failoverDelay {
		mismatch := r.check(st)
		if err := r.redirect(c); err != nil {
			return errors.Join(mismatch, err)
		}
	}
	return r.check(st)
}

// redirect fails the current request as unavailable, and receives the next attempt of the call c.
func (r *clientRun) redirect(c *Call) error {
	refusal, err := r.request.fail("unavailable", nil)
	if err != nil {
		return err
	}
	if err := r.request.perform(r.ctx, refusal); err != nil {
		return err
	}
	return r.receive(c)
}

func (r *clientRun) repeat(st clientStep) error {
	previous := r.request
	if previous == nil {
		return errors.New("there is no request to repeat")
	}
	if err := r.expect(clientStep{words: []string{st.words[0], previous.name}}); err != nil {
		return err
	}
	return sameRequest(previous, r.request)
}

func sameRequest(previous, q *request) error {
	if !proto.Equal(previous.message, q.message) {
		return fmt.Errorf("the client changed the request from %v to %v", previous, q)
	}
	return nil
}

// respond answers the current request.
func (r *clientRun) respond(st clientStep) error {
	q := r.request
	if q == nil {
		return errors.New("there is no request to respond to")
	}
	r.lastResponse = st
	var a action
	var err error
	switch st.keyword {
	case "hang":
		return nil
	case "cut":
		q.server.listener.cut()
		return nil
	case "finish":
		a.end = true
	case "status":
		code, _ := parseStatus(st.words[0]) // validated by ParseClient
		a = action{end: true, err: status.Error(code, "scripted status without ErrorInfo")}
	case "fail":
		details := map[string]string{}
		for name, value := range st.object {
			details[name] = fmt.Sprint(value)
		}
		a, err = q.fail(st.words[0], details)
	default:
		a, err = r.reply(st)
	}
	if err != nil {
		return err
	}
	return q.perform(r.ctx, a)
}

func (r *clientRun) reply(st clientStep) (action, error) {
	object, err := r.vars.expand(st.object)
	if err != nil {
		return action{}, err
	}
	return r.request.reply(object)
}

// respondAlways repeats the last response for each further attempt, until the current call ends.
func (r *clientRun) respondAlways(st clientStep) error {
	c, err := r.current()
	if err != nil || r.lastResponse.keyword == "" {
		return errors.New("always requires a call in progress and a response to repeat")
	}
	limit, _ := strconv.Atoi(st.words[0]) // validated by ParseClient
	for attempts := 1; ; attempts++ {
		q, err := r.nextRequest(c)
		switch {
		case err != nil:
			return fmt.Errorf("the call did not end: %w", err)
		case q == nil:
			for len(r.cluster.requests) > 0 { // attempts that the client has abandoned
				<-r.cluster.requests
			}
			return nil
		case attempts > limit:
			return fmt.Errorf("the client made more than %d further attempts; it must back off", limit)
		}
		if err := sameRequest(r.request, q); err != nil {
			return err
		}
		r.request = q
		if err := r.respond(r.lastResponse); err != nil {
			return err
		}
	}
}

// poll makes the last call again, answers it with the last response, and waits for pollInterval.
func (r *clientRun) poll() error {
	if r.lastCall == nil || r.lastResponse.keyword != "reply" {
		return errors.New("there is no call with a reply to repeat")
	}
	c, err := r.driver.Start(r.client, r.lastCall)
	if err != nil {
		return err
	}
	if err := r.receive(c); err != nil {
		return err
	}
	for q := r.request; q != nil; { // a client that changes servers may resend the request
		r.request = q
		if err := r.respond(r.lastResponse); err != nil {
			return err
		}
		if q, err = r.nextRequest(c); err != nil {
			return fmt.Errorf("the call did not end: %w", err)
		}
	}
	if m, err := c.Next(r.ctx); err != nil || m.Result == nil {
		return cmp.Or(err, fmt.Errorf("the driver printed %v, want a result", m))
	}
	return r.pause(pollInterval)
}

func (r *clientRun) pause(d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-r.ctx.Done():
		return context.Cause(r.ctx)
	}
}

func (r *clientRun) eventually(st clientStep) error {
	var mismatch error
	for {
		if err := r.poll(); err != nil {
			return errors.Join(mismatch, err)
		}
		if mismatch = r.check(st); mismatch == nil {
			return nil
		}
	}
}

func (r *clientRun) steadily(st clientStep) error {
	d, _ := time.ParseDuration(st.words[2]) // validated by ParseClient
	for began := time.Now(); time.Since(began) < d; {
		if err := r.poll(); err != nil {
			return err
		}
		if err := r.check(st); err != nil {
			return err
		}
	}
	return nil
}

// quiet checks that the client does nothing for a while: it sends no request, and the current call prints nothing.
func (r *clientRun) quiet(st clientStep) error {
	d, _ := time.ParseDuration(st.words[0]) // validated by ParseClient
	if err := r.pause(d); err != nil {
		return err
	}
	if len(r.cluster.requests) > 0 {
		return fmt.Errorf("the client must wait, but it sent %v", <-r.cluster.requests)
	}
	if c, err := r.current(); err == nil {
		if m, ok := c.take(); ok {
			return fmt.Errorf("the client must wait, but the driver printed %v", m)
		}
	}
	return nil
}

// flood sends a response repeatedly, until flow control stops the server.
func (r *clientRun) flood(st clientStep) error {
	if r.request == nil {
		return errors.New("there is no request to respond to")
	}
	a, err := r.reply(st)
	if err != nil {
		return err
	}
	for sent := 0; sent < floodLimit; sent += max(proto.Size(a.message), 1) {
		select {
		case r.request.actions <- a:
		case <-time.After(floodPause):
			return nil
		case <-r.request.ended:
			return errors.New("the client ended the call")
		case <-r.ctx.Done():
			return context.Cause(r.ctx)
		}
	}
	return fmt.Errorf("the client received %d MiB while its application was not reading", floodLimit>>20)
}

func (r *clientRun) canceled(clientStep) error {
	if r.request == nil {
		return errors.New("there is no request to cancel")
	}
	select {
	case <-r.request.ended:
		return nil
	case id := <-r.request.cancels:
		if id != r.request.id {
			return fmt.Errorf("the client canceled call %d, want %d", id, r.request.id)
		}
		return nil
	case <-r.ctx.Done():
		return fmt.Errorf("the client did not cancel its %s call: %w", r.request.name, context.Cause(r.ctx))
	}
}

func (r *clientRun) members(st clientStep) error {
	var members []*gestav1.ClusterNode
	for _, word := range st.words {
		name, at, _ := strings.Cut(word, "@")
		members = append(members, &gestav1.ClusterNode{NodeId: name, GrpcAddress: r.cluster.servers[cmp.Or(at, name)].addr()})
	}
	r.cluster.members.Store(&members)
	return nil
}

// network changes how a server treats its current and future connections.
func (r *clientRun) network(st clientStep) error {
	l := r.cluster.servers[st.words[0]].listener
	l.setMode(st.keyword == "down", st.keyword == "freeze")
	l.setRefusal(0)
	switch st.keyword {
	case "down":
		l.cut()
	case "drop", "freeze":
		l.drop()
	}
	return nil
}

func (r *clientRun) token(st clientStep) error {
	return replaceFile(filepath.Join(r.dir, "token"), []byte(st.words[0]+"\n"))
}

func (r *clientRun) certificate(st clientStep) error { return r.pki.renewClient(st.words[0]) }
