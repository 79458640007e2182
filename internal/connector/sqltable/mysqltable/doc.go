// Package mysqltable holds the MySQL types and values that sinks and mirrors share.
package mysqltable
