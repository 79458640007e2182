package kafka

import (
	"context"
	wire "encoding/binary"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/test/testkit"
)

// fakeBroker is a minimal broker that serves only API versions and metadata with the given addresses. It does not
// support transactions.
type fakeBroker struct {
	addresses []string
	topics    []string
	// handlers handles version 1 of further requests.
	handlers map[kmsg.Key]func(body []byte) kmsg.Response
}

func (a *fakeBroker) serve(conn net.Conn) {
	defer conn.Close()
	for {
		var size [4]byte
		if _, err := io.ReadFull(conn, size[:]); err != nil {
			return
		}
		request := make([]byte, wire.BigEndian.Uint32(size[:]))
		if _, err := io.ReadFull(conn, request); err != nil {
			return
		}
		key, version := int16(wire.BigEndian.Uint16(request)), int16(wire.BigEndian.Uint16(request[2:]))
		answer := a.respond(key, version)
		if handle := a.handlers[kmsg.Key(key)]; handle != nil {
			answer = handle(request[10+wire.BigEndian.Uint16(request[8:]):]) // the body follows the client ID
			answer.SetVersion(version)
		}
		if answer == nil {
			return
		}
		out := kbin.AppendInt32(nil, 0)
		out = append(out, request[4:8]...) // the correlation ID
		out = answer.AppendTo(out)
		wire.BigEndian.PutUint32(out, uint32(len(out)-4))
		if _, err := conn.Write(out); err != nil {
			return
		}
	}
}

func (a *fakeBroker) respond(key, version int16) kmsg.Response {
	switch key {
	case int16(kmsg.ApiVersions):
		resp := kmsg.NewPtrApiVersionsResponse()
		if version > 0 {
			resp.ErrorCode = kerr.UnsupportedVersion.Code // the client retries with version 0
		}
		for key, maxVersion := range map[kmsg.Key]int16{kmsg.ApiVersions: 0, kmsg.Metadata: 1, kmsg.FindCoordinator: 0, kmsg.Produce: 3} {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MaxVersion: maxVersion})
		}
		for key := range a.handlers {
			resp.ApiKeys = append(resp.ApiKeys, kmsg.ApiVersionsResponseApiKey{ApiKey: int16(key), MinVersion: 1, MaxVersion: 1})
		}
		return resp
	case int16(kmsg.Metadata):
		resp := kmsg.NewPtrMetadataResponse()
		resp.SetVersion(version)
		for i, address := range a.addresses {
			host, port, _ := net.SplitHostPort(address)
			number, _ := strconv.Atoi(port)
			resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{NodeID: int32(i), Host: host, Port: int32(number)})
		}
		for _, name := range a.topics {
			resp.Topics = append(resp.Topics, kmsg.MetadataResponseTopic{Topic: &name, Partitions: make([]kmsg.MetadataResponseTopicPartition, 1)})
		}
		return resp
	}
	return nil
}

// startFakeBroker starts a broker that advertises itself and the other addresses.
func startFakeBroker(t *testing.T, others ...string) *Cluster {
	t.Helper()
	return (&fakeBroker{addresses: others}).start(t, nil)
}

// start serves on a loopback port, which it advertises before the other addresses.
func (a *fakeBroker) start(t *testing.T, login *resource.KafkaSASL) *Cluster {
	t.Helper()
	at, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { at.Close() })
	address := at.Addr().String()
	a.addresses = append([]string{address}, a.addresses...)
	go func() {
		for conn, err := at.Accept(); err == nil; conn, err = at.Accept() {
			go a.serve(conn)
		}
	}()
	c, err := New(&resource.KafkaCluster{Brokers: []string{address}, SASL: login}, func(of resource.Text) (string, error) { return of.Value, nil }, nil)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestUnreachableAdvertisedAddress checks the error if the bootstrap connection works but an advertised address does
// not.
func TestUnreachableAdvertisedAddress(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	closed := testkit.FreeAddr(t)
	c := startFakeBroker(t)
	if err := c.Reach(ctx); err != nil {
		t.Errorf("broker with a valid advertised address: %v", err)
	}
	if _, _, err := c.Acquire(ctx, "id", nil); err == nil {
		t.Error("acquired an ID from a broker without transactions")
	}
	c = startFakeBroker(t, closed)
	err := c.Reach(ctx)
	if err == nil || !strings.Contains(err.Error(), "broker 1 at its advertised address "+closed) ||
		!strings.Contains(err.Error(), "advertised.listeners") {
		t.Errorf("%v", err)
	}
}
