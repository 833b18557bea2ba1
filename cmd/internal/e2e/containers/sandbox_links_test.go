//go:build soak

package containers

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// sizedStorageClass has volumes of the requested size, but at least 300Mi, and expands them online.
const sizedStorageClass = "sized"

// setLink sets the round-trip time and the bandwidth between two clusters or client hosts until the test ends. bandwidth is a rate such as
// "100mbit", or "unlimited". The link affects every deployment in the sandbox, so a parallel test must not set one.
func (f *containerSandbox) setLink(t *testing.T, a, b string, rtt time.Duration, bandwidth string) {
	t.Helper()
	t.Cleanup(func() { f.mustRunSandboxCLI(t, "link", "reset", a, b) })
	f.mustRunSandboxCLI(t, "link", "set", a, b, "--rtt", rtt.String(), "--bandwidth", bandwidth)
}

// fileServerManifest serves a sized volume over HTTP as a non-root user. The verb is the type of the Service.
const fileServerManifest = `
apiVersion: v1
kind: Service
metadata: {name: files}
spec: {type: %s, selector: {app: files}, ports: [{port: 8080}]}
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: files}
spec:
  selector: {matchLabels: {app: files}}
  template:
    metadata: {labels: {app: files}}
    spec:
      terminationGracePeriodSeconds: 1
      securityContext: {runAsUser: 999, runAsGroup: 999, fsGroup: 999}
      containers:
      - name: busybox
        image: quorate.test/busybox:test
        imagePullPolicy: Never
        args: [httpd, -f, -p, "8080", -h, /data]
        volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
  - metadata: {name: data}
    spec: {storageClassName: ` + sizedStorageClass + `, accessModes: [ReadWriteOnce], resources: {requests: {storage: 400Mi}}}
`

// fileServers is a sandbox of its own, with a file server in eu1 and in us1.
type fileServers struct {
	*containerSandbox
	t *testing.T
}

func newFileServers(t *testing.T, serviceType string, upFlags ...string) fileServers {
	t.Helper()
	skipUnlessConfigured(t)
	stopSharedSandbox() // two sandboxes overload a small machine
	s := fileServers{newContainerSandbox("files"), t}
	t.Cleanup(s.stop)
	assert.NilError(t, s.startClusters(upFlags...))
	busybox, err := exec.LookPath("busybox")
	assert.NilError(t, err)
	s.mustRunSandboxCLI(t, "load-image", "quorate.test/busybox:test", busybox)
	manifest := filepath.Join(t.TempDir(), "files.yaml")
	assert.NilError(t, os.WriteFile(manifest, fmt.Appendf(nil, fileServerManifest, serviceType), 0o600))
	for _, cluster := range []string{"eu1", "us1"} {
		s.mustKubectl(cluster, "apply", "-f", manifest)
	}
	for _, cluster := range []string{"eu1", "us1"} {
		s.waitForScript(cluster, "echo hello > /data/small && dd if=/dev/zero of=/data/large bs=1000000 count=5")
	}
	return s
}

func (s fileServers) mustKubectl(cluster string, args ...string) string {
	s.t.Helper()
	r := s.kubectl(s.t, cluster, args...)
	assert.Equal(s.t, r.Code, 0, r.Stderr)
	return r.Stdout
}

func (s fileServers) runScript(cluster, script string) subprocess.Result {
	s.t.Helper()
	return s.kubectl(s.t, cluster, "exec", "files-0", "--", "busybox", "sh", "-c", script)
}

// waitForScript retries a script in the cluster's pod until it succeeds, and returns its output.
func (s fileServers) waitForScript(cluster, script string) string {
	s.t.Helper()
	var r subprocess.Result
	eventually(s.t, cluster+" runs "+script, func() string {
		if r = s.runScript(cluster, script); r.Code != 0 {
			return fmt.Sprintf("exit code %d: %s%s", r.Code, r.Stdout, r.Stderr)
		}
		return ""
	})
	return r.Stdout
}

var elapsedPattern = regexp.MustCompile(`real ([0-9.]+)`)

// assertDownloadTakes downloads a file into the cluster's pod. The time is measured there, because `kubectl exec` alone is slow.
func (s fileServers) assertDownloadTakes(atLeast time.Duration, cluster, address, file string) {
	s.t.Helper()
	url := "http://" + net.JoinHostPort(address, "8080") + "/" + file
	out := s.waitForScript(cluster, "busybox time -p busybox timeout 30 busybox wget -q -O /dev/null "+url+" 2>&1")
	match := elapsedPattern.FindStringSubmatch(out)
	assert.Assert(s.t, match != nil, out)
	elapsed, err := time.ParseDuration(match[1] + "s")
	assert.NilError(s.t, err)
	s.t.Logf("%s downloads %s in %s", cluster, url, elapsed)
	assert.Check(s.t, elapsed >= atLeast, "%s downloads %s in %s, want at least %s", cluster, url, elapsed, atLeast)
}

// assertLinkApplies requires a link with an RTT of 200 ms and 10 Mbit/s. The handshake and the request take one round trip each.
func (s fileServers) assertLinkApplies(cluster, address string) {
	s.t.Helper()
	s.assertDownloadTakes(400*time.Millisecond, cluster, address, "small")
	s.assertDownloadTakes(4400*time.Millisecond, cluster, address, "large")
}

// assertConnectionSurvivesSetAndReset connects without a link, starts a slow download with one, and finishes the download without it.
func (s fileServers) assertConnectionSurvivesSetAndReset() {
	s.t.Helper()
	const request = `{ until [ -e go ]; do sleep 1; done; printf 'GET /large HTTP/1.0\r\n\r\n'; sleep 600; }`
	// The background job must not keep the streams of `kubectl exec` open.
	s.waitForScript("eu1", "cd /data; exec > copy 2> errors; "+request+" | busybox nc "+s.podIPs("us1")[0]+" 8080 &")
	s.waitForScript("eu1", "busybox netstat -tn | grep ':8080 *ESTABLISHED'")
	s.mustRunSandboxCLI(s.t, "link", "set", "eu1", "us1", "--rtt", "200ms", "--bandwidth", "500kbit")
	s.waitForScript("eu1", "touch /data/go; test -s /data/copy")
	s.mustRunSandboxCLI(s.t, "link", "reset")
	s.waitForScript("eu1", "tail -c 5000000 /data/copy | cmp - /data/large")
}

func (s fileServers) podIPs(cluster string) []string {
	s.t.Helper()
	return strings.Fields(s.mustKubectl(cluster, "get", "pod", "files-0", "-o", "jsonpath={.status.podIPs[*].ip}"))
}

// assertVolumeIsFullAt fills the volume in eu1. The XFS log takes 64Mi of the size.
func (s fileServers) assertVolumeIsFullAt(sizeMi int) {
	s.t.Helper()
	r := s.runScript("eu1", "dd if=/dev/zero bs=1M count=1024 >> /data/filler")
	assert.Assert(s.t, cmp.Contains(r.Stderr, "No space left on device"))
	out := s.waitForScript("eu1", "df -Pm /data")
	fields := strings.Fields(out)
	assert.Equal(s.t, fields[len(fields)-5], strconv.Itoa(sizeMi-64), out)
}

// countLoopDevices counts the loop devices of sized volumes with the given PV name.
func countLoopDevices(t *testing.T, volume string) (count int) {
	t.Helper()
	files, err := filepath.Glob("/sys/block/loop*/loop/backing_file")
	assert.NilError(t, err)
	for _, file := range files {
		if path, err := os.ReadFile(file); err == nil && strings.Contains(string(path), volume) {
			count++
		}
	}
	return count
}

func waitForLoopDeviceRelease(t *testing.T, volume string) {
	t.Helper()
	eventually(t, "the loop device of "+volume+" is detached", func() string {
		if count := countLoopDevices(t, volume); count > 0 {
			return fmt.Sprintf("%d attached", count)
		}
		return ""
	})
}

func TestSandboxLinksAndSizedVolumes(t *testing.T) {
	s := newFileServers(t, "ClusterIP", "--dual-stack")
	volumes := map[string]string{}
	for _, cluster := range []string{"eu1", "us1"} {
		volumes[cluster] = s.mustKubectl(cluster, "get", "pvc", "data-files-0", "-o", "jsonpath={.spec.volumeName}")
		assert.Equal(t, countLoopDevices(t, volumes[cluster]), 1)
	}

	t.Run("links", func(t *testing.T) {
		s := fileServers{s.containerSandbox, t}
		s.setLink(t, "eu1", "us1", 200*time.Millisecond, "10mbit")
		assert.Assert(t, cmp.Contains(s.mustRunSandboxCLI(t, "status"), "link: eu1 and us1, RTT 200ms, bandwidth 10mbit"))
		assert.Assert(t, cmp.Contains(s.mustRunSandboxCLI(t, "status", "--output", "json"), `"rtt_ns": 200000000`))
		addresses := s.podIPs("eu1")
		assert.Equal(t, len(addresses), 2)
		for _, address := range addresses {
			s.assertLinkApplies("us1", address)
		}

		s.mustRunSandboxCLI(t, "partition", "eu1", "us1")
		r := s.runScript("us1", "busybox timeout 2 busybox wget -q -O - http://"+addresses[0]+":8080/small")
		assert.Assert(t, r.Code != 0 && r.Stdout == "", "the link bypasses the partition: %+v", r)
		s.mustRunSandboxCLI(t, "heal")
		s.assertLinkApplies("us1", addresses[0])

		s.mustRunSandboxCLI(t, "stop", "eu1")
		waitForLoopDeviceRelease(t, volumes["eu1"])
		s.mustRunSandboxCLI(t, "start", "eu1")
		assert.Equal(t, s.waitForScript("eu1", "cat /data/small"), "hello\n")
		s.assertLinkApplies("eu1", s.podIPs("us1")[0])
	})
	assert.Assert(t, !strings.Contains(s.mustRunSandboxCLI(t, "status"), "link:"))
	s.assertConnectionSurvivesSetAndReset()

	s.assertVolumeIsFullAt(400)
	s.mustKubectl("eu1", "patch", "pvc", "data-files-0", "-p", `{"spec":{"resources":{"requests":{"storage":"500Mi"}}}}`)
	s.mustKubectl("eu1", "wait", "pvc/data-files-0", "--for=jsonpath={.status.capacity.storage}=500Mi", "--timeout="+waitTimeout.String())
	s.waitForScript("eu1", "dd if=/dev/zero of=/data/more bs=1M count=50")
	s.assertVolumeIsFullAt(500)
	s.mustKubectl("eu1", "delete", "pod", "files-0")
	assert.Equal(t, s.waitForScript("eu1", "cat /data/small"), "hello\n")

	s.mustKubectl("us1", "delete", "statefulset/files", "pvc/data-files-0")
	waitForLoopDeviceRelease(t, volumes["us1"])
	s.mustRunSandboxCLI(t, "down")
	waitForLoopDeviceRelease(t, volumes["eu1"])
}

func TestSandboxLinkAppliesToLoadBalancers(t *testing.T) {
	s := newFileServers(t, "LoadBalancer", "--pod-network", "isolated", "--load-balancer", "simulated")
	const address = "jsonpath={.status.loadBalancer.ingress[0].ip}"
	s.mustKubectl("eu1", "wait", "service/files", "--for="+address, "--timeout="+waitTimeout.String())
	s.setLink(t, "eu1", "us1", 200*time.Millisecond, "10mbit")
	s.assertLinkApplies("us1", s.mustKubectl("eu1", "get", "service/files", "-o", address))
}
