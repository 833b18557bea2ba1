package containers

import (
	"cmp"
	"encoding/base64"
	"maps"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// checkSwitchover moves the leader from the preferred region to the canary. That is reported, but is not drift.
func (d *etcdDeployment) checkSwitchover(c *workloadClient) {
	d.t.Helper()
	assert.Equal(d.t, d.leaderCluster(), "ap1")
	c.beginPhase("switchover")
	d.expectExit(0, subprocess.RunbookArgs(d.t, "slow-writes", "switchover", "us-east1", "eu-central", "$", "--auto-approve")...)
	assert.Equal(d.t, d.leaderCluster(), "eu1")
	status := d.readStatus().Leadership
	assert.Assert(d.t, status.Leader.Cluster == "eu1" && !*status.InPreferredRegion && len(status.Replicas) == len(clusterNames), status)
	for _, r := range status.Replicas {
		assert.Check(d.t, r.Lag != nil && (r.Role == "follower") == (r.ID != status.Leader), r)
	}
	d.expectEmptyPlan()
}

// plantedVariable is a patch with a literal environment value, which etcd repeats in a warning.
const plantedVariable = "{op: add, path: /spec/template/spec/containers/0/env/-, value: {name: ETCD_UNUSED, value: planted-variable}}"

// checkSupportBundle plants secrets in a Secret, an annotation and a kubeconfig. The pods already have plantedVariable.
func (d *etcdDeployment) checkSupportBundle() {
	t, name := d.t, d.settings.Name
	t.Helper()
	assert.Equal(t, failureOf(d.sandbox.kubectl(t, "us1", "-n", name, "annotate", "pod", d.firstPodName(),
		`kubectl.kubernetes.io/last-applied-configuration={"a":"planted-annotation"}`)), "")
	config, err := clientcmd.LoadFromFile(d.sandbox.kubeconfig)
	assert.NilError(t, err)
	assert.NilError(t, clientcmdapi.FlattenConfig(config))
	user := config.AuthInfos[config.Contexts["us1"].AuthInfo]
	user.Token = cmp.Or(user.Token, "planted-token")
	kubeconfig, archive := filepath.Join(t.TempDir(), "kubeconfig"), filepath.Join(t.TempDir(), "bundle.tar.gz")
	assert.NilError(t, clientcmd.WriteToFile(*config, kubeconfig))
	secrets := [][]byte{[]byte("planted"), []byte("PRIVATE KEY"), []byte(user.Token), user.ClientKeyData}
	list, err := d.sandbox.clients["us1"].CoreV1().Secrets(name).List(t.Context(), metav1.ListOptions{})
	assert.Assert(t, err == nil && len(list.Items) > 0, err)
	for _, secret := range list.Items {
		secrets = slices.AppendSeq(secrets, maps.Values(secret.Data))
	}

	assert.Assert(t, strings.Contains(d.expectExit(0, "logs", "us-east").Stdout, "planted-variable"))
	cmd := d.quorateCommand("support-bundle", archive, "--logs")
	cmd.Args[slices.Index(cmd.Args, "--kubeconfig")+1] = kubeconfig
	assert.Equal(t, failureOf(subprocess.Run(t, cmd)), "")
	content := subprocess.Run(t, exec.CommandContext(t.Context(), "gzip", "-dc", archive)).Stdout
	for _, want := range []string{
		"ETCD_UNUSED=REDACTED", "last-applied-configuration", `"kind": "Secret"`, `"kind": "Event"`,
		"switchover",
	} {
		assert.Check(t, strings.Contains(content, want), want)
	}
	for _, secret := range secrets {
		found := strings.Contains(content, string(secret)) || strings.Contains(content, base64.StdEncoding.EncodeToString(secret))
		assert.Check(t, len(secret) == 0 || !found, "the bundle contains %.20q", secret)
	}
}
