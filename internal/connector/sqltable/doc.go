// Package sqltable holds the SQL types and values that sinks and mirrors share.
package sqltable
