package simulator

import (
	"os"
	"runtime"
	"testing"
)

func TestMain(m *testing.M) {
	// Test binaries sample allocations by default, which slows down every garbage collection. -memprofilerate turns that back on.
	runtime.MemProfileRate = 0
	os.Exit(m.Run())
}
