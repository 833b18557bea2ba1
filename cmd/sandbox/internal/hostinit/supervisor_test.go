//go:build linux

package hostinit

import (
	"context"
	"encoding/pem"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/cmd/sandbox/internal/namespaces"
)

func TestHostConfigRoundTrip(t *testing.T) {
	file := filepath.Join(t.TempDir(), "place.json")
	written := HostConfig{
		HostName: "a-n0", StartedFile: "/s", LogDir: "/l", KeepVisible: []string{"/k"},
		Mounts:  []PrivateMount{{Target: "/run"}, {Target: "/tmp/x", Source: "/y", CreateTarget: true}},
		Sysctls: []string{"kernel/panic"}, SysctlDir: "/d", IPForward: true, Environment: []string{"A=b"},
		Components: []Component{{
			Name: "c", Args: []string{"/bin/c"}, WaitForSocket: "/sock", WaitForImages: true,
			WaitForAPIServer: &APIServer{URL: "https://x", CAFile: "/ca"},
		}},
		Images: &ImageImportConfig{
			Command: []string{"ctr"}, RequiredArchives: []string{"a"}, Archives: []string{"b"}, ExtraDir: "/e", MarkerDir: "/n",
			DoneFile: "/all",
			Socket:   "/sock",
		},
	}
	if err := written.WriteFile(file); err != nil {
		t.Fatal(err)
	}
	if read, err := ReadHostConfig(file); err != nil || !reflect.DeepEqual(read, written) {
		t.Errorf("%+v, %v", read, err)
	}
	if _, err := ReadHostConfig(file + "x"); err == nil {
		t.Error("expected an error for a missing description")
	}
}

func TestNextRestartBackoff(t *testing.T) {
	var waits []time.Duration
	for wait := time.Duration(0); len(waits) < 7; waits = append(waits, wait) {
		wait = nextRestartBackoff(wait, time.Second)
	}
	want := []time.Duration{
		200 * time.Millisecond, 400 * time.Millisecond, 800 * time.Millisecond, 1600 * time.Millisecond, 3200 * time.Millisecond,
		5 * time.Second, 5 * time.Second,
	}
	if !reflect.DeepEqual(waits, want) {
		t.Errorf("waits %v", waits)
	}
	if wait := nextRestartBackoff(maxRestartBackoff, backoffResetAfter); wait != initialRestartBackoff {
		t.Errorf("after a steady run it waits %s", wait)
	}
}

func TestHostDoesNotStartIfParentExits(t *testing.T) {
	file := filepath.Join(t.TempDir(), "place.json")
	if err := (HostConfig{HostName: "a"}).WriteFile(file); err != nil {
		t.Fatal(err)
	}
	for _, input := range []string{"", "proc", strings.ToUpper(namespaces.ProceedMessage)} {
		if err := waitForProceedMessage(strings.NewReader(input), "a"); err == nil {
			t.Errorf("startup continued after %q", input)
		}
	}
	if err := waitForProceedMessage(strings.NewReader(namespaces.ProceedMessage), "a"); err != nil {
		t.Error(err)
	}
}

func TestArchiveIsImportedOncePerVersion(t *testing.T) {
	dir := t.TempDir()
	archive := filepath.Join(dir, "x.tar")
	images := ImageImportConfig{MarkerDir: dir}
	seen := map[string]bool{}
	for i, content := range []string{"one", "three"} {
		if err := os.WriteFile(archive, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		marker, err := images.markerPath(archive)
		again, errAgain := images.markerPath(archive)
		if err != nil || errAgain != nil || marker != again || seen[marker] {
			t.Errorf("version %d: %s, %s, %v, %v", i, marker, again, err, errAgain)
		}
		seen[marker] = true
		if err := images.MarkImported(archive); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(marker); err != nil {
			t.Error(err)
		}
	}
}

func TestWaitForFileStopsWhenContextIsDone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		if (supervisor{}).waitForFile(ctx, "/nowhere/at/all") {
			t.Error("a nonexistent file was found")
		}
		if !(supervisor{}).waitForFile(t.Context(), "") || !(supervisor{}).waitForFile(t.Context(), "/") {
			t.Error("unexpected wait for an existing file, or for no file")
		}
	})
}

func TestWaitForAPIServerPollsUntilReady(t *testing.T) {
	requests := 0
	server := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests++
		if r.URL.Path != "/readyz" || requests < 3 {
			w.WriteHeader(http.StatusInternalServerError)
		}
	}))
	defer server.Close()
	caCert := filepath.Join(t.TempDir(), "ca.crt")
	block := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	if err := os.WriteFile(caCert, block, 0o600); err != nil {
		t.Fatal(err)
	}
	if !(supervisor{}).waitForAPIServer(t.Context(), &APIServer{URL: server.URL, CAFile: caCert}) || requests != 3 {
		t.Errorf("returned after %d requests", requests)
	}
	if !(supervisor{}).waitForAPIServer(t.Context(), nil) {
		t.Error("waits although there is nothing to wait for")
	}
}
