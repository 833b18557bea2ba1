package containers

import (
	"os"
	"os/exec"
	"path/filepath"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

const witnessPod = "witness"

// clientIn starts a client in a pod, which knows only the name of the installation's Service.
func (s *spreading) clientIn(cluster string) *client {
	s.t.Helper()
	dir, err := os.MkdirTemp(filepath.Dir(s.fleet.kubeconfig), "client-") // nodes share the sandbox's directory, but have their own /tmp
	assert.NilError(s.t, err)
	c := &client{deployment: s.deployment, dir: dir}
	assert.NilError(s.t, os.WriteFile(c.log(), nil, 0o600))
	args := []string{"witness", "write", "--endpoints", s.scheme() + "://" + s.service + ":2379", "--log", c.log(), "--pause", "50ms"}
	if s.settings.Secure {
		s.certify(dir)
		args = append(args, "--certificates", dir)
	}
	logs := &corev1.HostPathVolumeSource{Path: dir, Type: new(corev1.HostPathDirectory)}
	_, err = s.fleet.clients[cluster].CoreV1().Pods(s.settings.Name).Create(s.t.Context(), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: witnessPod},
		Spec: corev1.PodSpec{
			RestartPolicy: corev1.RestartPolicyNever,
			Volumes:       []corev1.Volume{{Name: "log", VolumeSource: corev1.VolumeSource{HostPath: logs}}},
			Containers: []corev1.Container{{
				Name: witnessPod, Image: "quorate.test/sandbox:test", Env: []corev1.EnvVar{{Name: "HOME", Value: "/tmp"}},
				Args:         args,
				VolumeMounts: []corev1.VolumeMount{{Name: "log", MountPath: c.dir}},
			}},
		},
	}, metav1.CreateOptions{})
	assert.NilError(s.t, err)
	s.kubectl(cluster, "wait", "--for", "condition=Ready", "pod/"+witnessPod, "--timeout", patience.String())
	c.process = subprocess.Start(s.t, exec.CommandContext(s.t.Context(), tools.kubectl, "--kubeconfig", s.fleet.kubeconfig,
		"--context", cluster, "logs", "--follow", "-n", s.settings.Name, witnessPod))
	s.clients[c] = cluster
	return c
}

// dismiss deletes the pod, whose client then reads back all its writes, and returns the results.
func (s *spreading) dismiss(c *client) []phase {
	s.t.Helper()
	s.kubectl(s.clients[c], "delete", "pod", witnessPod)
	return c.saw()
}
