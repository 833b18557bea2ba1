package kube

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
)

// mountedKubeconfig returns a kubeconfig for euw1 as apply writes it, plus an exec plugin that must be ignored.
func mountedKubeconfig(server string) string {
	return `apiVersion: v1
kind: Config
clusters:
- {name: euw1, cluster: {server: "` + server + `"}}
users:
- {name: euw1, user: {tokenFile: /etc/quorate/credentials/euw1.token, exec: {apiVersion: client.authentication.k8s.io/v1, command: /bin/false, interactiveMode: Never}}}
contexts:
- {name: euw1, context: {cluster: euw1, user: euw1}}
`
}

func writeMountedFile(t *testing.T, dir, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// New or changed credentials are loaded within seconds, and invalid files leave the current ones in use.
func TestMountedCredentialsReload(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		m := OpenMountedCredentials(filepath.Join(dir, "credentials"), []string{"euw1", "ase1"}, Options{})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { m.Run(ctx); close(done) }()
		_, first, err := m.Cluster("euw1")
		output := fmt.Sprintln("without a directory:", err)
		dir = filepath.Join(dir, "credentials")
		if err := os.Mkdir(dir, 0o700); err != nil {
			t.Fatal(err)
		}
		writeMountedFile(t, dir, regions.CredentialsKubeconfigKey, mountedKubeconfig("https://10.0.0.1:6443"))
		time.Sleep(2 * time.Second)
		_, _, err = m.Cluster("euw1")
		output += fmt.Sprintln("without a token:", err)
		writeMountedFile(t, dir, "euw1.token", "secret-token")
		waitForReload(t, first)
		current, second, err := m.Cluster("euw1")
		if err != nil || current.config.Host != "https://10.0.0.1:6443" ||
			current.config.BearerTokenFile != filepath.Join(dir, "euw1.token") || current.config.ExecProvider != nil {
			t.Fatalf("%v, %+v", err, current)
		}
		_, _, err = m.Cluster("ase1")
		output += fmt.Sprintln("without a context:", err)
		golden.Assert(t, strings.ReplaceAll(output, dir, "DIR"), "errors-mounted.golden")
		writeMountedFile(t, dir, "euw1.token", "another-token") // client-go rereads the token itself
		writeMountedFile(t, dir, regions.CredentialsKubeconfigKey, "not: [a, kubeconfig")
		time.Sleep(3 * time.Second)
		if again, _, err := m.Cluster("euw1"); err != nil || again != current {
			t.Errorf("a corrupt file replaced the working credentials: %v", err)
		}
		writeMountedFile(t, dir, regions.CredentialsKubeconfigKey, mountedKubeconfig("https://10.0.0.2:6443"))
		waitForReload(t, second)
		if moved, _, err := m.Cluster("euw1"); err != nil || moved.config.Host != "https://10.0.0.2:6443" {
			t.Errorf("after a change: %v, %+v", err, moved)
		}
		cancel()
		<-done
	})
}

// waitForReload waits up to two reload intervals for the channel to be closed.
func waitForReload(t *testing.T, replaced <-chan struct{}) {
	t.Helper()
	select {
	case <-replaced:
	case <-time.After(2 * credentialsReloadInterval):
		t.Fatal("the change was not reloaded")
	}
}

func TestMountedCredentialsRejectUnknownCluster(t *testing.T) {
	m := OpenMountedCredentials(t.TempDir(), nil, Options{})
	if _, _, err := m.Cluster("mars"); err == nil || !strings.Contains(err.Error(), "mars") {
		t.Errorf("got %v", err)
	}
}

func TestInClusterOutsidePodSuggestsKubeconfig(t *testing.T) {
	t.Setenv("KUBERNETES_SERVICE_HOST", "")
	if _, err := InCluster("use1", Options{}); err == nil || !strings.Contains(err.Error(), "cluster use1") ||
		!strings.Contains(err.Error(), "--kubeconfig") {
		t.Errorf("got %v", err)
	}
}
