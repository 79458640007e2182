package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/encoding/protowire"
)

// umaDB is a client of the service umadb.v1.DCB. It has several connections, so that no caller waits for a free HTTP/2
// stream. A position is the encoded AppendResponse.
type umaDB [4]*grpc.ClientConn

// dialUmaDB connects, and waits until the server responds.
func dialUmaDB(ctx context.Context, addr string) (u umaDB, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	for i := 0; i < len(u) && err == nil; i++ {
		u[i], err = grpc.NewClient(addr, grpc.WithTransportCredentials(insecure.NewCredentials()), grpc.WithDefaultCallOptions(grpc.ForceCodec(bytesCodec{})))
		if err == nil {
			err = u[i].Invoke(ctx, "/umadb.v1.DCB/Head", []byte{}, new(string), grpc.WaitForReady(true))
		}
	}
	return u, err
}

func (u umaDB) append(ctx context.Context, tags []string, absent, after string) (position string, err error) {
	event := field(nil, 1, eventType)
	for _, tag := range tags {
		event = field(event, 2, tag)
	}
	request := field(nil, 1, field(event, 3, payload))
	if absent != "" {
		condition := field(nil, 1, field(nil, 1, field(nil, 2, absent))) // fail_if_events_match.items.tags
		if after != "" {
			condition = append(protowire.AppendTag(condition, 2, protowire.VarintType), after[1:]...)
		}
		request = field(request, 2, condition)
	}
	err = u[rand.IntN(len(u))].Invoke(ctx, "/umadb.v1.DCB/Append", request, &position)
	// UmaDB's error details are not a google.rpc.Status, so gRPC reports the status only in the message.
	if err != nil && strings.Contains(err.Error(), "integrity error") {
		return "", errConflict
	}
	if _, _, n := protowire.ConsumeField([]byte(position)); err == nil && n != len(position) {
		err = fmt.Errorf("unexpected AppendResponse %x; this version of UmaDB is not supported", position)
	}
	return position, err
}

// field appends a length-delimited Protobuf field to dst.
func field[T string | []byte](dst []byte, number protowire.Number, value T) []byte {
	dst = protowire.AppendTag(dst, number, protowire.BytesType)
	return append(protowire.AppendVarint(dst, uint64(len(value))), value...)
}

// bytesCodec sends a []byte and receives a *string without conversion.
type bytesCodec struct{}

func (bytesCodec) Name() string { return "proto" }

func (bytesCodec) Marshal(v any) ([]byte, error) { return v.([]byte), nil }

func (bytesCodec) Unmarshal(data []byte, v any) error {
	*v.(*string) = string(data)
	return nil
}
