//go:build soak

package containers

import (
	"crypto/rand"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/kube"
)

const exitStepsDeferred = 17

func (d *etcdDeployment) waitForReadiness(cluster, want string) {
	d.t.Helper()
	eventually(d.t, "the first pod in "+cluster+" has Ready="+want, func() string {
		return strings.TrimPrefix("is "+d.mustKubectl(cluster, "-n", d.settings.Name, "get", "pod", d.firstPodName(), "-o",
			`jsonpath={.status.conditions[?(@.type=="Ready")].status}`), "is "+want)
	})
}

// The old template reads an invalid log level, so any member that starts with it crashes. The one with the higher ordinal still runs.
func TestCrashLoopAtLowOrdinalIsCorrected(t *testing.T) {
	d := newEtcdDeployment(t, "lowest")
	d.writeTopology(func(s *topologySettings) {
		s.Crowded, s.Clusters[0].Replicas, s.Clusters[1].Replicas = true, 2, 2
		s.Patch = "{op: add, path: /spec/template/spec/containers/0/env/-, value: " +
			"{name: ETCD_LOG_LEVEL, valueFrom: {configMapKeyRef: {name: logging, key: level, optional: true}}}}"
	})
	d.mustApply()
	d.putKeys("before", 3)
	cluster, data := d.settings.Clusters[0].Name, d.readData("ap1")
	d.mustKubectl(cluster, "-n", "lowest", "create", "configmap", "logging", "--from-literal=level=invalid")
	d.mustKubectl(cluster, "-n", "lowest", "delete", "pod", "lowest-0")
	eventually(t, "the member crash-loops", func() string {
		state := d.sandbox.kubectl(t, cluster, "-n", "lowest", "get", "pod", "lowest-0", "-o", "jsonpath={.status.containerStatuses[0]}")
		if strings.Contains(state.Stdout, "CrashLoopBackOff") {
			return ""
		}
		return "it is " + state.Stdout
	})

	d.writeTopology(func(s *topologySettings) { s.Patch = "" })
	steps := slices.DeleteFunc(d.mustPlan().Steps, func(s planner.Step) bool { return !s.Disruptive() })
	assert.Assert(t, steps[0].Disrupts[0].String() == cluster+"/lowest-0" && steps[0].Payload.OutOfOrder, "%+v", steps[0])
	before := d.containerIDsByReplica()
	d.killAtStep("Check database health", "apply", "--auto-approve")
	d.expectOnlyTheseTerminated(before, cluster+"/lowest-0")

	// This is the state of a run that was killed between the switch to OnDelete and its end.
	d.mustKubectl(cluster, "-n", "lowest", "patch", "statefulset", "lowest", "--type=merge", "--field-manager=quorate-repair", "-p",
		`{"spec":{"updateStrategy":{"type":"OnDelete","rollingUpdate":null}}}`)
	d.mustRunAndLog("apply", "--auto-approve")
	assert.Equal(t, d.mustKubectl(cluster, "-n", "lowest", "get", "statefulset", "lowest", "-o",
		"jsonpath={.spec.updateStrategy.type} {.spec.updateStrategy.rollingUpdate.partition}"), "RollingUpdate 2")
	d.expectEmptyPlan()
	d.expectData(data, clusterNames...)
}

// shortenCertificates gives the replicas certificates from their own CA that expire at a given time, and waits until they serve them.
func (d *postgresDeployment) shortenCertificates(expiry time.Time) {
	t := d.t
	read := func(key string) []byte {
		content, err := os.ReadFile(d.saveCAFile(key))
		assert.NilError(t, err)
		return content
	}
	ca, err := certificates.ReadCA(read("tls.crt"), read("tls.key"))
	assert.NilError(t, err)
	for _, cluster := range clusterNames {
		chain, err := regions.ParseCertificates([]byte(d.mustRunInPod(cluster, "cat /etc/quorate/certificates/member.crt")))
		assert.NilError(t, err)
		want := certificates.Requirement{
			File: "member", User: chain[0].Subject.CommonName, Server: true, Client: true, Names: chain[0].DNSNames,
			Addresses: chain[0].IPAddresses,
		}
		pair, err := ca.Issue(want, expiry.Add(-certificates.Lifetime), rand.Reader)
		assert.NilError(t, err)
		clients, err := kube.Open(d.sandbox.kubeconfig, map[string]string{cluster: cluster}, kube.Options{})
		assert.NilError(t, err)
		scope := kube.Scope{Deployment: d.settings.Name, Namespace: d.settings.Name}
		assert.NilError(t, clients[cluster].StoreCertificates(t.Context(), scope,
			0, ca.Certificate(), []kube.Certificate{{File: want.File, Chain: pair.Certificate, Key: pair.Key()}}))
		d.mustKubectl(cluster, "-n", d.settings.Name, "annotate", "pod", d.firstPodName(), "test=sync") // the kubelet then syncs at once
		eventually(t, "the certificate is mounted in "+cluster, func() string {
			return failureOf(d.inPod(cluster, fmt.Sprintf("grep -qF -- %s /etc/quorate/certificates/member.crt",
				strings.Split(string(pair.Certificate), "\n")[1])))
		})
	}
	for _, cluster := range clusterNames {
		d.mustRunInPod(cluster, "python3 /scripts/admin.py reload")
	}
}

func TestPostgresCertificatesExpireAndAreRenewed(t *testing.T) {
	d := newPostgresDeployment(t, "expired")
	d.install()
	pods := d.podUIDs()
	d.shortenCertificates(time.Now().Add(20 * time.Second))
	for _, cluster := range clusterNames {
		eventually(t, "Patroni in "+cluster+" serves an expired certificate", func() string {
			if r := d.inPod(cluster, "python3 /scripts/admin.py member"); !strings.Contains(r.Stderr, "certificate has expired") {
				return "the health check printed " + r.Stdout + r.Stderr
			}
			return ""
		})
	}
	// The configuration cannot be compared until the certificates work, so the first run may defer that.
	r := d.run("apply", "--auto-approve")
	t.Log(r.Stdout, r.Stderr)
	assert.Assert(t, r.Code == 0 || r.Code == exitStepsDeferred)
	d.waitUntilHealthy()
	d.expectExit(0, "certs", "check")
	d.expectEmptyPlan()
	d.mustRunInPod(d.primaryCluster(), `python3 /scripts/admin.py quorum-read`)
	assert.DeepEqual(t, d.podUIDs(), pods)
}

func TestPostgresRestartKeepsANeededStandby(t *testing.T) {
	d := newPostgresDeployment(t, "needed")
	d.writeTopology(func(s *topologySettings) {
		s.Patch = `{op: add, path: /spec/template/spec/containers/-, value: {name: exporter, image: "quorate.test/postgres-patroni:17", ` +
			`imagePullPolicy: IfNotPresent, volumeMounts: [{name: tmp, mountPath: /tmp}], ` +
			`command: [bash, -c, "trap exit TERM; until test -e /tmp/crash; do sleep 1; done; exit 1"]}}`
	})
	d.install()
	waitForCommit := func() {
		eventually(t, "a standby acknowledges a commit", func() string {
			return failureOf(d.inPod("eu1", "python3 /scripts/admin.py quorum-read"))
		})
	}
	uid := func() string {
		return d.mustKubectl("us1", "-n", "needed", "get", "pod", "needed-0", "-o", "jsonpath={.metadata.uid}")
	}
	d.mustRunInPod("us1", "touch /tmp/crash")
	d.waitForReadiness("us1", "False")
	before := uid()
	d.stopClusters("ap1")
	waitForCommit()
	r := d.expectExit(exitStepsDeferred, "restart", "us1/needed-0", "--auto-approve", "--output", "json")
	assert.Assert(t, strings.Contains(r.Stdout, `"check":"needed-replica"`), r.Stdout)
	assert.Equal(t, uid(), before)
	d.mustRunInPod("eu1", "python3 /scripts/admin.py quorum-read")

	d.startClusters("ap1")
	eventually(t, "the other standby streams", func() string {
		return strings.TrimPrefix("rows: "+d.query("eu1", "select count(*) from pg_stat_replication where state = 'streaming'"), "rows: 2")
	})
	d.waitForReadiness("ap1", "True")
	d.mustRunAndLog("restart", "us1/needed-0", "--auto-approve")
	assert.Assert(t, uid() != before)
	d.waitUntilHealthy()
}
