package mysql

import (
	"bytes"
	"compress/zlib"
	"context"
	"database/sql"
	"database/sql/driver"
	"encoding/binary"
	"encoding/json"
	"errors"
	"runtime/metrics"
	"slices"
	"strings"
	"testing"

	"github.com/go-mysql-org/go-mysql/mysql"
	"github.com/go-mysql-org/go-mysql/replication"
	"github.com/klauspost/compress/zstd"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// offlineConnector is a database connector that always fails.
type offlineConnector struct{}

func (offlineConnector) Connect(context.Context) (driver.Conn, error) {
	return nil, errors.New("offline")
}
func (offlineConnector) Driver() driver.Driver { return nil }

func binlogEvent(kind replication.EventType, body ...[]byte) []byte {
	raw := append(make([]byte, replication.EventHeaderSize), slices.Concat(body...)...)
	raw[kindAt] = byte(kind)
	binary.LittleEndian.PutUint32(raw[9:], uint32(len(raw)))
	return raw
}

// decodeEvents passes events without checksums to a listener for the table shop.t, and returns the events it produces.
// It fails the test if that allocates far more than a small input can justify.
func decodeEvents(t *testing.T, mariadb bool, events ...[]byte) ([]source.Event, error) {
	db := sql.OpenDB(offlineConnector{})
	defer func() { _ = db.Close() }()
	f := &feed{connector: &Connector{settings: settings{tables: []tableName{{"shop", "t"}}}}, server: &server{mariadb: mariadb}, sql: &pool{db}}
	position := gtids{mariadb, map[string]sequenceNumbers{}}
	f.catalog, f.merger = &catalog{newSelection(&f.connector.settings, false), db, f.server}, newMerger(position)
	f.checkpoint.Tables, f.tracked = map[string]*tableState{"shop.t": {Types: declaredTypes{"binary value"}}}, map[string]trackedTable{}
	into := (&newRows{merger: newMerger(position)}).transactions(position)
	into.Translator = translatorOf(&resource.Source{Topic: "shop", MySQL: &resource.MySQLSource{Tables: []string{"t"}}}, "shop")()
	l := newListener(t.Context(), &schemaTracker{feed: f, cascades: &cascadeGraph{catalog: f.catalog}}, into)
	l.charsets.byCollation[0] = collation{charset: verbatim}
	format := binlogEvent(replication.FORMAT_DESCRIPTION_EVENT, []byte("\x04\x008.4.0"), make([]byte, 45+4),
		[]byte{replication.EventHeaderSize}, bytes.Repeat([]byte{8}, 200), make([]byte, 5))
	begin := binlogEvent(replication.GTID_EVENT, make([]byte, 17), []byte{1, 0, 0, 0, 0, 0, 0, 0})
	if mariadb {
		begin = binlogEvent(replication.MARIADB_GTID_EVENT, []byte{1}, make([]byte, 18))
	}
	must(t, errors.Join(l.event(format), l.event(begin)))
	allocated := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(allocated)
	before := allocated[0].Value.Uint64()
	defer func() {
		if metrics.Read(allocated); allocated[0].Value.Uint64()-before > 512<<20 {
			t.Errorf("decoding allocated %d bytes", allocated[0].Value.Uint64()-before)
		}
	}()
	for _, raw := range events {
		if err := l.event(raw); err != nil {
			return nil, err
		}
	}
	return into.events, nil
}

const tableMapPrefix = "\x01\x00\x00\x00\x00\x00\x00\x00\x04shop\x00\x01t\x00"

// tableMap describes shop.t with a single column, which is called value and is the primary key.
func tableMap(typ byte, meta uint16) []byte {
	return binlogEvent(replication.TABLE_MAP_EVENT, []byte(tableMapPrefix), tableMapColumns(typ, meta))
}

func tableMapColumns(typ byte, meta uint16) []byte {
	return append([]byte{1, typ, 2, byte(meta), byte(meta >> 8), 0},
		"\x04\x06\x05value"+"\x05\x03\x01\x01a"+"\x06\x03\x01\x01a"+"\x08\x01\x00"...) // name, SET, ENUM and key
}

const rowsPrefix = "\x01\x00\x00\x00\x00\x00\x00\x00\x02\x00\x01\x01"

func insertOf(value []byte) []byte {
	return binlogEvent(replication.WRITE_ROWS_EVENTv2, []byte(rowsPrefix+"\x00"), value)
}

func jsonValue(document []byte) []byte {
	return append(binary.LittleEndian.AppendUint32(nil, uint32(len(document))), document...)
}

// checkDecoded requires valid JSON, or an error that names the table.
func checkDecoded(t *testing.T, events []source.Event, err error) {
	t.Helper()
	if err != nil && !strings.Contains(err.Error(), "shop.t") {
		t.Fatalf("the error does not name the table: %v", err)
	}
	for _, e := range events {
		if !json.Valid(e.Data) {
			t.Fatalf("invalid JSON: %q", e.Data)
		}
	}
}

func FuzzRowValue(f *testing.F) {
	for typ := range 256 {
		if typ <= int(mysql.MYSQL_TYPE_TIME2) || typ >= int(mysql.MYSQL_TYPE_VECTOR) {
			for _, meta := range []uint16{0, 2, 0x020a, 0x01f7, 0x01f8, 0x04fe} {
				f.Add(byte(typ), meta, []byte("\x02\x00\x81\x02\x03\x04\x05\x06"))
			}
		}
	}
	f.Fuzz(func(t *testing.T, typ byte, meta uint16, value []byte) {
		events, err := decodeEvents(t, false, tableMap(typ, meta), insertOf(value))
		checkDecoded(t, events, err)
	})
}

// overlappingArrays returns nested arrays in which both elements of each level are the same array.
func overlappingArrays(depth int) []byte {
	array := []byte{0, 0, 4, 0}
	for range depth {
		header := binary.LittleEndian.AppendUint16([]byte{2, 0}, uint16(10+len(array)))
		array = slices.Concat(header, []byte{2, 10, 0, 2, 10, 0}, array)
	}
	return append([]byte{2}, array...)
}

var malformedDocuments = map[string][]byte{
	"contains itself": []byte("\x02\x01\x00\x07\x00\x02\x00\x00"),
	"exponential":     overlappingArrays(60),
	"huge count":      []byte("\x03\xff\xff\xff\xff\x08\x00\x00\x00"),
	"short string":    []byte("\x0c\x7fsecret"),
	"short decimal":   []byte("\x0f\xf6\x02\x41\x1e"),
}

func TestMalformedJSONStopsWithTableAndColumn(t *testing.T) {
	for name, document := range malformedDocuments {
		_, err := decodeEvents(t, false, tableMap(mysql.MYSQL_TYPE_JSON, 4), insertOf(jsonValue(document)))
		var stopped *source.StopError
		if !errors.As(err, &stopped) || !strings.Contains(err.Error(), "shop.t: column value") ||
			strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func FuzzBinaryJSON(f *testing.F) {
	for _, document := range malformedDocuments {
		f.Add(document)
	}
	for _, document := range []string{"", "\x04\x01", "\x0c\x01a", "\x0b\x00\x00\x00\x00\x00\x00\xf0\x3f",
		"\x00\x01\x00\x0c\x00\x0b\x00\x01\x00\x05\x01\x00a", "\x0f\xf6\x04\x04\x02\x81\x02", "\x00\x01$\x02\x04\x01"} {
		f.Add([]byte(document))
	}
	f.Fuzz(func(t *testing.T, document []byte) {
		events, err := decodeEvents(t, false, tableMap(mysql.MYSQL_TYPE_JSON, 4), insertOf(jsonValue(document)))
		checkDecoded(t, events, err)
		update := binlogEvent(replication.PARTIAL_UPDATE_ROWS_EVENT, []byte(rowsPrefix+"\x01\x01\x01\x01\x00"), jsonValue(document))
		events, err = decodeEvents(t, false, tableMap(mysql.MYSQL_TYPE_JSON, 4), update)
		checkDecoded(t, events, err)
	})
}

func FuzzTableMap(f *testing.F) {
	f.Add(false, tableMapColumns(mysql.MYSQL_TYPE_LONG, 0))
	f.Add(true, tableMapColumns(mysql.MYSQL_TYPE_STRING, 0x01f7))
	for _, field := range []string{
		"\x06\x09\xfe\xff\xff\xff\xff\x0f\x00\x00\x00", // an ENUM with 2^36 labels
		"\x08\x01\x09", // a key column that does not exist
		"\x02\x03\x3f\x00\x08", "\x03\x00", "\x01\x01\x80",
	} {
		f.Add(false, append(tableMapColumns(mysql.MYSQL_TYPE_VARCHAR, 9), field...))
	}
	f.Fuzz(func(t *testing.T, mariadb bool, columns []byte) {
		described := binlogEvent(replication.TABLE_MAP_EVENT, []byte(tableMapPrefix), columns)
		events, err := decodeEvents(t, mariadb, described, insertOf([]byte("\x01abc")))
		checkDecoded(t, events, err)
	})
}

func FuzzEvent(f *testing.F) {
	var deflated bytes.Buffer
	w := zlib.NewWriter(&deflated)
	_, err := w.Write([]byte("\x00\x01\x00\x00\x00"))
	encoder, zstdErr := zstd.NewWriter(nil)
	must(f, errors.Join(err, w.Close(), zstdErr))
	const rowsV1, payload = "\x01\x00\x00\x00\x00\x00\x00\x00\x01\x01", "\x02\x01\x00\x00"
	oversized := binlogEvent(replication.QUERY_EVENT)
	oversized[12] = 0x3f
	for kind, bodies := range map[replication.EventType][]string{
		replication.WRITE_ROWS_EVENTv2:                     {rowsPrefix + "\x00abcd", rowsPrefix[:11] + "\x00x"},
		replication.UPDATE_ROWS_EVENTv2:                    {rowsPrefix + "\x01\x00abcd\x00efgh"},
		replication.DELETE_ROWS_EVENTv1:                    {rowsV1 + "\x00abcd"},
		replication.MARIADB_WRITE_ROWS_COMPRESSED_EVENT_V1: {rowsV1 + "\x81\x05" + deflated.String(), rowsV1 + "\x85\x7f\x00\x00\x00\x00"},
		replication.MARIADB_QUERY_COMPRESSED_EVENT:         {strings.Repeat("\x00", 14) + "\x85\x7f\x00\x00\x00\x00"},
		replication.QUERY_EVENT:                            {strings.Repeat("\x00", 14) + "XA COMMIT 'a'", strings.Repeat("\x00", 14) + "SAVEPOINT a"},
		replication.EXECUTE_LOAD_QUERY_EVENT:               {strings.Repeat("\x00", 27) + "load data", strings.Repeat("\xff", 27)},
		replication.MARIADB_GTID_LIST_EVENT:                {"\xff\xff\xff\x0f"},
		replication.GTID_EVENT:                             {strings.Repeat("\x01", 56)},
		replication.GTID_TAGGED_LOG_EVENT:                  {strings.Repeat("\x02", 56)},
		replication.MARIADB_GTID_EVENT:                     {strings.Repeat("\x41", 21)},
		replication.FORMAT_DESCRIPTION_EVENT:               {""},
		replication.XA_PREPARE_LOG_EVENT:                   {"\x01"},
		replication.TRANSACTION_PAYLOAD_EVENT: {
			"\x02", payload + string(encoder.EncodeAll(oversized, nil)),
			payload + string(encoder.EncodeAll(append(tableMap(mysql.MYSQL_TYPE_LONG, 0), insertOf([]byte("abcd"))...), nil)),
		},
	} {
		for _, body := range bodies {
			f.Add(strings.HasPrefix(kind.String(), "Mariadb"), byte(kind), []byte(body))
		}
	}
	f.Fuzz(func(t *testing.T, mariadb bool, kind byte, body []byte) {
		events, _ := decodeEvents(t, mariadb, tableMap(mysql.MYSQL_TYPE_LONG, 0), binlogEvent(replication.EventType(kind), body),
			insertOf([]byte("abcd")), binlogEvent(replication.XID_EVENT, make([]byte, 8)))
		checkDecoded(t, events, nil)
	})
}

func FuzzStatement(f *testing.F) {
	for _, text := range []string{
		"alter table `a`.t nowait change column if exists t.a b int, rename column c to d, drop e, add f enum('x,','y')",
		"/*!40000 rename table a to b, c to a */", "set statement a=1 for truncate t -- x\n", "drop table if exists a, \"b\"",
		"load data infile 'a\\'' into table t", "with a as (select 1) update t set a = 1 # x", "enum('a','",
	} {
		f.Add(text)
	}
	f.Fuzz(func(_ *testing.T, text string) {
		for _, e := range effects("shop", text) {
			(&lineage{Entries: []string{"a"}, Columns: []string{"a", "b"}}).alter(e.renames)
		}
		labelsOf(text)
	})
}
