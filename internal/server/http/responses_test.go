package http

import "time"

// Admin API responses, as a client program would declare them.

type topic struct {
	Name       string    `json:"name"`
	Created    time.Time `json:"created"`
	Shard      uint32    `json:"shard"`
	Partitions []uint32  `json:"partitions"`
	Events     uint64    `json:"events"`
}

type topicList struct {
	Topics []topic `json:"topics"`
	Next   string  `json:"next"`
}

type cursor struct {
	Name     string    `json:"name"`
	Position string    `json:"position"`
	Updated  time.Time `json:"updated"`
}

type cursorList struct {
	Cursors []cursor `json:"cursors"`
	Next    string   `json:"next"`
}

type counts struct {
	From         time.Time `json:"from"`
	To           time.Time `json:"to"`
	WidthSeconds float64   `json:"width_seconds"`
	Counts       []uint64  `json:"counts"`
}
