package e2e

import (
	"crypto/rand"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// renewalSpec declares a schedule. The simulated nodes do not run its Jobs.
const renewalSpec = "  helperImage: quorate.test/quorate:1\n  schedules: {renewal: {cron: '@hourly'}}\n"

// runRenewalJob runs a cluster's Job as a local process, with the arguments, the ServiceAccount and the Secret of its pod.
func (d *testDeployment) runRenewalJob(cluster string) subprocess.Result {
	d.t.Helper()
	const name = "quorate-renewal"
	client, namespace, dir := d.sandbox.clients[cluster], "quorate-"+d.settings.Name+"-jobs", d.t.TempDir()
	secret, err := client.CoreV1().Secrets(namespace).Get(d.t.Context(), name, metav1.GetOptions{})
	assert.NilError(d.t, err)
	mount := filepath.Join(dir, "credentials", "renewal")
	assert.NilError(d.t, os.MkdirAll(mount, 0o700))
	for key, data := range secret.Data {
		assert.NilError(d.t, os.WriteFile(filepath.Join(mount, key), data, 0o600))
	}

	config, err := clientcmd.Load([]byte(d.sandbox.kubectl(d.t, "", "config", "view", "--minify", "--flatten", "--context", cluster)))
	assert.NilError(d.t, err)
	token := d.sandbox.kubectl(d.t, "", "--context", cluster, "-n", namespace, "create", "token", name)
	config.AuthInfos[config.Contexts[cluster].AuthInfo] = &clientcmdapi.AuthInfo{Token: strings.TrimSpace(token)}
	kubeconfig := filepath.Join(dir, "kubeconfig")
	assert.NilError(d.t, clientcmd.WriteToFile(*config, kubeconfig))

	cronJob, err := client.BatchV1().CronJobs(namespace).Get(d.t.Context(), name, metav1.GetOptions{})
	assert.NilError(d.t, err)
	own, task, _ := strings.Cut(strings.Join(cronJob.Spec.JobTemplate.Spec.Template.Spec.Containers[0].Args, " "), " -- ")
	args := append(strings.Fields(own), "--kubeconfig", kubeconfig, "--credentials", filepath.Dir(mount), "--state-dir", dir, "--")
	cmd := exec.CommandContext(d.t.Context(), testEnv.quorate, append(args, strings.Fields(task)...)...)
	cmd.Env = []string{"QUORATE_JOB_NAME=" + rand.Text()}
	return subprocess.Run(d.t, cmd)
}

// writeKubeconfigAs impersonates a user without the plain HTTP proxy of impersonateUser, which the tokens of schedules do not allow.
func (d *testDeployment) writeKubeconfigAs(user string) string {
	d.t.Helper()
	config, err := clientcmd.Load([]byte(d.sandbox.kubectl(d.t, "", "config", "view", "--flatten")))
	assert.NilError(d.t, err)
	for _, auth := range config.AuthInfos {
		auth.Impersonate = user
	}
	file := filepath.Join(d.t.TempDir(), "kubeconfig")
	assert.NilError(d.t, clientcmd.WriteToFile(*config, file))
	return file
}
