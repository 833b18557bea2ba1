package containers

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// natsNamespace is the name of the example's deployment, and therefore its namespace.
const natsNamespace = "events"

// natsDeployment is a copy of docs/examples/profiles/nats.
type natsDeployment struct{ workspace }

// newNATSDeployment copies the example, adapts it to the sandbox, and creates the Secret that its README asks for.
func newNATSDeployment(t *testing.T) *natsDeployment {
	t.Helper()
	return newNATSDeploymentIn(t, sharedSandbox(t))
}

func newNATSDeploymentIn(t *testing.T, sandbox *containerSandbox) *natsDeployment {
	t.Helper()
	d := &natsDeployment{newWorkspaceIn(t, sandbox)}
	d.copyExample("nats", natsNamespace)
	for _, cluster := range clusterNames {
		d.mustKubectl(cluster, "create", "secret", "generic", "nats-users", "--from-literal=SYS_PASSWORD=1e5sys",
			"--from-literal=APP_PASSWORD=2k app")
	}
	return d
}

func (d *natsDeployment) mustKubectl(cluster string, args ...string) string {
	d.t.Helper()
	r := d.sandbox.kubectl(d.t, cluster, append([]string{"--namespace", natsNamespace}, args...)...)
	assert.Assert(d.t, r.Code == 0, "kubectl %q: %s%s", args, r.Stdout, r.Stderr)
	return r.Stdout
}

// nats runs the NATS CLI with `quorate client`, and retries while the command fails, as it does during an election.
func (d *natsDeployment) nats(args ...string) string {
	d.t.Helper()
	var r subprocess.Result
	eventually(d.t, "nats "+strings.Join(args, " ")+" succeeds", func() string {
		cmd := d.quorateCommand("client")
		cmd.Args = append(append(cmd.Args, "--"), args...)
		if r = subprocess.Run(d.t, cmd); r.Code != 0 {
			return fmt.Sprintf("exit %d: %s%s", r.Code, r.Stdout, r.Stderr)
		}
		return ""
	})
	return r.Stdout
}

// natsGroup is a Raft group as its leader reports it. Replicas does not include the leader.
type natsGroup struct {
	Leader   string
	Replicas []struct{ Name string }
}

// serverNames returns each member's name, such as events-0.eu1.0, by replica, such as eu1/events-0.
func (g natsGroup) serverNames() map[string]string {
	names := map[string]string{}
	for _, member := range append(g.Replicas, struct{ Name string }{g.Leader}) {
		replica := member.Name
		if parts := strings.Split(member.Name, "."); len(parts) == 3 {
			replica = parts[1] + "/" + parts[0]
		}
		names[replica] = member.Name
	}
	return names
}

func (g natsGroup) replicas() []string { return slices.Sorted(maps.Keys(g.serverNames())) }

func (d *natsDeployment) metaGroup() natsGroup {
	d.t.Helper()
	var response struct {
		Data struct {
			Group natsGroup `json:"meta_cluster"`
		}
	}
	out := d.nats("--context=sys", "request", "--raw", "$SYS.REQ.SERVER.PING.JSZ", `{"leader_only":true}`)
	assert.NilError(d.t, json.Unmarshal([]byte(out), &response), out)
	return response.Data.Group
}

func (d *natsDeployment) streamGroup(stream string) natsGroup {
	d.t.Helper()
	var info struct{ Cluster natsGroup }
	out := d.nats("stream", "info", stream, "--json")
	assert.NilError(d.t, json.Unmarshal([]byte(out), &info), out)
	return info.Cluster
}

// moveStreamLeader makes a server the leader of a stream.
func (d *natsDeployment) moveStreamLeader(stream, server string) {
	d.t.Helper()
	eventually(d.t, server+" leads "+stream, func() string {
		if d.streamGroup(stream).Leader == server {
			return ""
		}
		request := `{"placement":{"preferred":"` + server + `"}}`
		return "response: " + d.nats("request", "--raw", "$JS.API.STREAM.LEADER.STEPDOWN."+stream, request)
	})
}

// scale changes the number of replicas in eu1 and us1, and checks the members of the meta group.
func (d *natsDeployment) scale(from, to int, want ...string) {
	d.t.Helper()
	for _, cluster := range []string{"eu1", "us1"} {
		d.editFile("topology.yaml", fmt.Sprintf("%s, replicas: %d", cluster, from), fmt.Sprintf("%s, replicas: %d", cluster, to))
	}
	d.mustRunAndLog("apply", "--auto-approve", "--allow-removal=eu1", "--allow-removal=us1")
	assert.DeepEqual(d.t, d.metaGroup().replicas(), want)
}

// natsPublisherScript publishes about four messages a second, each with its own subject. The CLI exits at the first error, and only
// logs acknowledgements for small counts.
const natsPublisherScript = `n=0
while true; do
  n=$((n+1))
  nats publish --jetstream --count=20 --sleep=250ms --timeout=2s "orders.$n.{{Count}}" order || sleep 1
done`

// startPublisher creates the stream ORDERS and starts a client pod in eu1 that connects by DNS name.
func (d *natsDeployment) startPublisher() {
	d.t.Helper()
	d.nats("stream", "add", "ORDERS", "--subjects=orders.>", "--replicas=3", "--defaults")
	d.startPublisherPod(natsPublisherScript)
}

func (d *natsDeployment) startPublisherPod(script string) {
	d.t.Helper()
	pods := d.sandbox.clients["eu1"].CoreV1().Pods(natsNamespace)
	server, err := pods.Get(d.t.Context(), "events-0", metav1.GetOptions{})
	assert.NilError(d.t, err)
	box := server.Spec.Containers[slices.IndexFunc(server.Spec.Containers, func(c corev1.Container) bool { return c.Name == "nats-box" })]
	_, err = pods.Create(d.t.Context(), &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: "publisher"},
		Spec: corev1.PodSpec{
			RestartPolicy: corev1.RestartPolicyNever, TerminationGracePeriodSeconds: new(int64),
			DNSPolicy: server.Spec.DNSPolicy, DNSConfig: server.Spec.DNSConfig,
			Volumes: slices.DeleteFunc(server.Spec.Volumes, func(v corev1.Volume) bool { return !isNATSClientVolume(v.Name) }),
			Containers: []corev1.Container{{
				Name: "publisher", Image: box.Image, Command: []string{"sh", "-c", script}, EnvFrom: box.EnvFrom,
				Env: []corev1.EnvVar{
					{Name: "XDG_CONFIG_HOME", Value: "/etc/nats-box"},
					{Name: "NATS_CONTEXT", Value: "app"},
					{Name: "NATS_URL", Value: "events-0.eu1.events.db.example.com,events-0.us1.events.db.example.com"},
				},
				VolumeMounts: slices.DeleteFunc(box.VolumeMounts, func(m corev1.VolumeMount) bool { return !isNATSClientVolume(m.Name) }),
			}},
		},
	}, metav1.CreateOptions{})
	assert.NilError(d.t, err)
	d.waitForAcknowledgements()
}

func isNATSClientVolume(name string) bool {
	return name == "contexts" || name == "quorate-certificates"
}

// acknowledgedSubjects reads the publisher's log. It returns nothing until the publisher has started.
func (d *natsDeployment) acknowledgedSubjects() []string {
	log, _ := d.sandbox.clients["eu1"].CoreV1().Pods(natsNamespace).GetLogs("publisher", &corev1.PodLogOptions{}).DoRaw(d.t.Context())
	var subjects []string
	for _, match := range regexp.MustCompile(`"(orders\.[\d.]+)"\s+\S+ Stored in Stream`).FindAllSubmatch(log, -1) {
		subjects = append(subjects, string(match[1]))
	}
	return subjects
}

func (d *natsDeployment) waitForAcknowledgements() {
	d.t.Helper()
	want := len(d.acknowledgedSubjects()) + 3
	eventually(d.t, "more messages are acknowledged", func() string {
		if got := len(d.acknowledgedSubjects()); got < want {
			return fmt.Sprintf("%d of %d", got, want)
		}
		return ""
	})
}

// expectNoMessageLost checks that the given server has every message that has been acknowledged so far.
func (d *natsDeployment) expectNoMessageLost(server string) {
	d.t.Helper()
	d.waitForAcknowledgements()
	acknowledged := d.acknowledgedSubjects()
	d.moveStreamLeader("ORDERS", server) // only the leader responds to queries
	var stored map[string]int
	out := d.nats("stream", "subjects", "ORDERS", "--json")
	assert.NilError(d.t, json.Unmarshal([]byte(out), &stored), out)
	lost := slices.DeleteFunc(slices.Clone(acknowledged), func(subject string) bool { return stored[subject] > 0 })
	assert.Assert(d.t, len(acknowledged) > 0 && len(lost) == 0, "%s lacks acknowledged messages: %v", server, lost)
	d.t.Logf("%s has all %d acknowledged messages", server, len(acknowledged))
}
