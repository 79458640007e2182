package mysql

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// faultByCode classifies server error numbers. All others are FaultUnknown.
var faultByCode = map[subscription.Fault][]uint16{
	subscription.FaultEvent: {
		1048, 1062, 1216, 1217, 1264, 1265, 1292, 1364, 1366, 1367, 1406, 1411, 1416, 1451, 1452, 1525, 1690,
		3140, 3141, 3157, 3158, 3819, 4025, 4038,
	},
	subscription.FaultTransient: {
		1205, 1213, 1412, 1615, 3572,
		1060, // another worker has added the column
	},
	subscription.FaultSize: {1153, 1317, 1969, 3024},
	subscription.FaultSink: {
		1021, 1030, 1036, 1040, 1041, 1044, 1045, 1046, 1049, 1053, 1054, 1064, 1114, 1129, 1130, 1136, 1142, 1143, 1146,
		1180, 1203, 1226, 1227,
		1290, 1305, 1370, 1419, 1665, 1698, 1792, 1836, 1927, 3100, 3159, 4031, 4161,
	},
}

// outageClasses lists the SQLSTATE classes that can describe the state of the server or the transaction. HY is the class
// of general errors, and a proxy may send none.
var outageClasses = []string{"08", "25", "40", "70", "HY", "XA", "\x00\x00"}

// rejections lists the errors in those classes that the event causes: it is too large, no partition accepts it, or a
// trigger signals an error.
var rejections = []uint16{1153, 1526, 1644}

// readOnly lists the errors of a read-only server. After a failover, an old connection may still lead to one.
var readOnly = []uint16{1290, 1792, 1836}

// sessionEnded lists the errors with which a server terminates a session, leaving the outcome unknown.
var sessionEnded = []uint16{1053, 1180, 1927, 4031}

var faultOf = func() map[uint16]subscription.Fault {
	all := map[uint16]subscription.Fault{}
	for fault, numbers := range faultByCode {
		for _, number := range numbers {
			all[number] = fault
		}
	}
	return all
}()

// Failure classifies an error.
func (d *Dialect) Failure(err error) error {
	if subscription.IsClassified(err) {
		return err
	}
	oneLine := strings.ReplaceAll(err.Error(), "\n", "; ")
	f := &subscription.Failure{Fault: subscription.FaultSink, Message: d.Pool.secrets.Redact(oneLine)}
	var dbErr *driver.MySQLError
	if !errors.As(err, &dbErr) {
		if errors.Is(err, driver.ErrPktTooLarge) {
			f.Fault = subscription.FaultSize
		}
		return f
	}
	f.Fault, f.Code = faultOf[dbErr.Number], strconv.Itoa(int(dbErr.Number))
	f.Message = d.Pool.secrets.Redact(dbErr.Message + d.hint(dbErr))
	if f.Fault != subscription.FaultEvent && !slices.Contains(rejections, dbErr.Number) {
		f.MayBeOutage = slices.Contains(outageClasses, string(dbErr.SQLState[:2]))
	}
	if dbErr.Number == 1054 && d.plan.DynamicColumns { // a single bad event may name an unknown column
		f.Fault = subscription.FaultUnknown
	}
	if slices.Contains(readOnly, dbErr.Number) {
		d.Pool.Renew()
	}
	return f
}

// hint returns the remedy for an error, if there is one.
func (d *Dialect) hint(e *driver.MySQLError) string {
	switch e.Number {
	case 1044, 1142:
		privileges := "SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER"
		if d.plan.AllowDrop || strings.Contains(e.Message, "DROP") { // the message names the missing privilege
			privileges += ", DROP"
		}
		return fmt.Sprintf("; to grant access, run: GRANT %s ON %s.* TO %s", privileges, mysqltable.Quote(d.Database), mysqltable.Text(d.Pool.User))
	case 1665:
		return "; set the server's binlog_format to ROW or MIXED"
	}
	return ""
}

// QuotedName matches the quoted names in a server message, in any language.
var QuotedName = regexp.MustCompile("['`]([^'`]+)['`]")

// Diagnose extracts the column name from an error message. The server does not report it in any other way.
func (*Dialect) Diagnose(_ context.Context, _ *Session, w *sqlsink.Work, f *subscription.Failure) {
	if f.Fault != subscription.FaultEvent || f.Code == "" {
		return
	}
	for _, at := range QuotedName.FindAllStringSubmatch(f.Message, -1) {
		if w.Table.Find(at[1]) != nil {
			f.Column = at[1]
		}
	}
}

// hasNumber reports whether err is a server error with one of the given numbers.
func hasNumber(err error, numbers ...uint16) bool {
	var dbErr *driver.MySQLError
	return errors.As(err, &dbErr) && slices.Contains(numbers, dbErr.Number)
}

// outcomeUnknown reports whether err leaves the outcome unknown, because the server did not respond or ended the
// session.
func outcomeUnknown(err error) bool {
	return !errors.As(err, new(*driver.MySQLError)) || hasNumber(err, sessionEnded...)
}
