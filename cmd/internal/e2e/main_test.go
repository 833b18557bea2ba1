package e2e

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"
)

// testEnvironment holds the binaries and sandboxes that all tests share.
type testEnvironment struct {
	quorate, sandbox string
	mu               sync.Mutex
	started          map[string]*sandboxHandle
}

var testEnv = &testEnvironment{started: map[string]*sandboxHandle{}}

func TestMain(m *testing.M) {
	testEnv.sandbox = os.Getenv("QUORATE_SANDBOX")
	if testEnv.sandbox == "" {
		os.Exit(m.Run()) // each test reports that it is skipped
	}
	os.Exit(buildAndRunTests(m))
}

func skipUnlessConfigured(t *testing.T) {
	t.Helper()
	if testEnv.sandbox == "" {
		t.Skip("QUORATE_SANDBOX is not set: run `make test-integration`")
	}
}

func buildAndRunTests(m *testing.M) int {
	dir, err := os.MkdirTemp("", "quorate-e2e-")
	if err != nil {
		fmt.Println(err)
		return 1
	}
	defer func() { _ = os.RemoveAll(dir) }()
	testEnv.quorate = filepath.Join(dir, "quorate")
	build := exec.Command("go", "build", "-ldflags=-s -w", "-o", testEnv.quorate, "quorate.dev/quorate/cmd/quorate")
	build.Env = append(os.Environ(), "CGO_ENABLED=0") // same as `make build`, to reuse its build cache
	if out, err := build.CombinedOutput(); err != nil {
		fmt.Printf("build quorate: %v\n%s", err, out)
		return 1
	}
	defer testEnv.stopAllSandboxes()
	stopWatchingArgs := watchProcessArgsForKeys()
	code := m.Run()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, location := range append(stopWatchingArgs(), testEnv.findLeakedPrivateKeys(ctx)...) {
		fmt.Println("--- FAIL: a private key leaked: " + location)
		code = 1
	}
	return code
}
