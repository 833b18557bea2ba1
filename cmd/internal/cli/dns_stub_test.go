package cli

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/cmd/internal/clusterdns"
	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/regions/kube"
)

func TestStubWords(t *testing.T) {
	t.Parallel()
	part := func(cluster string, flavour stub.Flavour, edit stub.Edit) *clusterdns.Part {
		return &clusterdns.Part{
			Part:   stub.Part{Cluster: cluster, Flavour: flavour, Edit: edit},
			Config: kube.ConfigMap{Namespace: "kube-system", Name: "coredns"},
		}
	}
	present := part("a", stub.Corefile, stub.Edit{State: stub.Present, Existed: true, Exists: true, Before: "x", After: "x"})
	absent := part("b", stub.Corefile, stub.Edit{State: stub.Absent, Exists: true, After: "x"})
	foreign := part("c", stub.Corefile, stub.Edit{State: stub.Foreign, Refusal: errors.New("taken")})
	addOn := part("d", stub.EKS, stub.Edit{State: stub.Absent, Exists: true, After: "x", Restart: true})
	operator := part("f", stub.DNSOperator, stub.Edit{State: stub.Absent, Exists: true, After: "x"})
	cloud := part("g", stub.CloudDNS, stub.Edit{State: stub.Unseen, Exists: true, After: "x"})
	cache := part("d", stub.Corefile, stub.Edit{State: stub.Absent, Exists: true, After: "x"})
	cache.Config.Name = "node-local-dns"
	silent := &clusterdns.Part{Part: stub.Part{Cluster: "e", Silent: errors.New("refused")}}
	var said strings.Builder
	for _, tt := range []struct {
		name  string
		parts []*clusterdns.Part
	}{
		{"all stand", []*clusterdns.Part{present}},
		{"one does not answer", []*clusterdns.Part{present, silent}},
		{"one is to be written", []*clusterdns.Part{present, absent}},
		{"one is taken", []*clusterdns.Part{absent, foreign}},
		{"an add-on", []*clusterdns.Part{addOn}},
		{"an add-on among others", []*clusterdns.Part{absent, addOn}},
		{"an add-on behind a cache", []*clusterdns.Part{addOn, cache}},
		{"an operator and a cloud", []*clusterdns.Part{operator, cloud}},
	} {
		s := stubParts{parts: tt.parts}
		fmt.Fprintf(&said, "# %s\n", tt.name)
		s.next(&app{process: &process{err: &said}}, stubOptions{})
		for _, of := range []struct {
			flags string
			err   error
		}{
			{"without flags", errors.Join(s.blocked(), s.silent())},
			{"--check", errors.Join(s.silent(), s.unsettled())},
			{"--apply", s.refused()},
		} {
			if of.err != nil {
				fmt.Fprintf(&said, "%s: exit %d: %v\n  Next: %s\n", of.flags, exitCode(of.err), of.err, nextStep(of.err))
			}
		}
	}
	fmt.Fprintf(&said, "# what was written\n%s%s", written(absent), written(addOn))
	golden.Assert(t, said.String(), "stub-words.golden")
}

// runWithOneSilent runs a command against two clusters, one of which is unreachable.
func runWithOneSilent(t *testing.T, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	kubeconfig := kubeconfigOf(t, map[string]string{
		"use1": serverOf(t, emptyAPI{"use1", "us-east1", "v1.35.0"}), "usw1": "http://127.0.0.1:1",
	})
	topology := strings.Replace(shopTopology, "[{name: paris, clusters: [{name: par1, replicas: 3}]}]",
		"[{name: us-east1, clusters: [{name: use1, replicas: 2}]}, {name: us-west1, clusters: [{name: usw1, replicas: 1}]}]", 1)
	cmd := exec.Command("quorate", append(args, "-f", fileOf(t, "topology.yaml", topology), "--kubeconfig", kubeconfig)...)
	cmd.Env = append(os.Environ(), "HOME="+t.TempDir())
	var out, told strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &told
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return out.String(), told.String(), cmd.ProcessState.ExitCode()
}

// Without the state ConfigMap, the replicas behind the seed DNS names are unknown.
func TestChainWantsTheRecord(t *testing.T) {
	t.Parallel()
	out, told, code := runWithOneSilent(t, "dns", "stub", "--chain", "--dns-address", "use1=192.0.2.1", "--dns-address", "usw1=192.0.2.2")
	if code != ExitUnreachable || out != "" {
		t.Errorf("exit %d, with an entry for the reachable cluster:\n%s%s", code, out, told)
	}
}

// The reason is printed next to the cluster, and is not repeated in the error.
func TestSilenceIsToldOnce(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"status"}, {"dns", "stub", "--to", "192.0.2.53"}} {
		out, told, _ := runWithOneSilent(t, args...)
		if strings.Count(out+told, "connection refused") != 1 || !strings.Contains(told, ": usw1\n") {
			t.Errorf("%s:\n%s%s", args, out, told)
		}
	}
}
