package server

import (
	"os"
	"time"
)

// TimeLimitsEnforced reports whether the benchmark tests/bench/limits runs the test. Limits of wall-clock time hold only
// on an idle machine.
func TimeLimitsEnforced() bool { return os.Getenv("REGENT_TIME_LIMITS") == "1" }

// Allowed returns the limit in the benchmark, and a generous deadline against hangs in all other runs. A test that calls
// it belongs in the list of tests/bench/limits.
func Allowed(limit time.Duration) time.Duration {
	if TimeLimitsEnforced() {
		return limit
	}
	return max(time.Minute, 3*limit)
}
