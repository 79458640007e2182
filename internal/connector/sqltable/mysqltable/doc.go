// Package mysqltable is the table layer for MySQL and MariaDB; see package sqltable.
//
// Values are SQL literals. Those of captured values require a session in which backslashes are escape characters.
package mysqltable
