// tools/released_tests.py adds this file to test/testkit. It has the removed helpers that the newest release's tests call.

package testkit

import "testing/synctest"

// Bubble runs a test in a synctest bubble.
var Bubble = synctest.Test
