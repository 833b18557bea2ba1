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

func TestStubMessagesAndExitCodes(t *testing.T) {
	t.Parallel()
	part := func(cluster string, flavour stub.Flavour, edit stub.Edit) *clusterdns.ConfigMapEdit {
		return &clusterdns.ConfigMapEdit{
			ClusterEdit: stub.ClusterEdit{Cluster: cluster, Flavour: flavour, Edit: edit},
			Config:      kube.ConfigMap{Namespace: "kube-system", Name: "coredns"},
		}
	}
	present := part("a", stub.Corefile, stub.Edit{State: stub.Present, Existed: true, Exists: true, Before: "x", After: "x"})
	absent := part("b", stub.Corefile, stub.Edit{State: stub.Absent, Exists: true, After: "x"})
	foreign := part("c", stub.Corefile, stub.Edit{State: stub.Foreign, Refusal: errors.New("taken")})
	addOn := part("d", stub.EKS, stub.Edit{State: stub.Absent, Exists: true, After: "x", Restart: true})
	operator := part("f", stub.DNSOperator, stub.Edit{State: stub.Absent, Exists: true, After: "x"})
	cloud := part("g", stub.CloudDNS, stub.Edit{State: stub.Unobservable, Exists: true, After: "x"})
	cache := part("d", stub.Corefile, stub.Edit{State: stub.Absent, Exists: true, After: "x"})
	cache.Config.Name = "node-local-dns"
	unreachable := &clusterdns.ConfigMapEdit{ClusterEdit: stub.ClusterEdit{Cluster: "e", Unreachable: errors.New("refused")}}
	var output strings.Builder
	for _, tt := range []struct {
		name  string
		parts []*clusterdns.ConfigMapEdit
	}{
		{"all stand", []*clusterdns.ConfigMapEdit{present}},
		{"one does not answer", []*clusterdns.ConfigMapEdit{present, unreachable}},
		{"one is to be written", []*clusterdns.ConfigMapEdit{present, absent}},
		{"one is taken", []*clusterdns.ConfigMapEdit{absent, foreign}},
		{"an add-on", []*clusterdns.ConfigMapEdit{addOn}},
		{"an add-on among others", []*clusterdns.ConfigMapEdit{absent, addOn}},
		{"an add-on behind a cache", []*clusterdns.ConfigMapEdit{addOn, cache}},
		{"an operator and a cloud", []*clusterdns.ConfigMapEdit{operator, cloud}},
	} {
		s := stubEdits{parts: tt.parts}
		fmt.Fprintf(&output, "# %s\n", tt.name)
		s.printNextStep(&app{process: &process{err: &output}}, dnsStubOptions{})
		for _, mode := range []struct {
			flags string
			err   error
		}{
			{"without flags", errors.Join(s.refusedEditsError(), s.unreachableError())},
			{"--check", errors.Join(s.unreachableError(), s.incorrectEntriesError())},
			{"--apply", s.cannotApplyError()},
		} {
			if mode.err != nil {
				fmt.Fprintf(&output, "%s: exit %d: %v\n  Next: %s\n", mode.flags, exitCode(mode.err), mode.err, nextStepHint(mode.err))
			}
		}
	}
	fmt.Fprintf(&output, "# what was written\n%s%s", describeWrittenEdit(absent), describeWrittenEdit(addOn))
	golden.Assert(t, output.String(), "stub-words.golden")
}

// runWithUnreachableCluster runs a command against two clusters, one of which is unreachable.
func runWithUnreachableCluster(t *testing.T, args ...string) (stdout, stderr string, code int) {
	t.Helper()
	kubeconfig := writeKubeconfig(t, map[string]string{
		"use1": startAPIServer(t, emptyAPIServer{"use1", "us-east1", "v1.35.0"}), "usw1": "http://127.0.0.1:1",
	})
	topology := strings.Replace(shopTopology, "[{name: paris, clusters: [{name: par1, replicas: 3}]}]",
		"[{name: us-east1, clusters: [{name: use1, replicas: 2}]}, {name: us-west1, clusters: [{name: usw1, replicas: 1}]}]", 1)
	cmd := exec.Command("quorate", append(args, "-f", writeTempFile(t, "topology.yaml", topology), "--kubeconfig", kubeconfig)...)
	cmd.Env = append(os.Environ(), "HOME="+t.TempDir())
	var out, errOut strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &errOut
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return out.String(), errOut.String(), cmd.ProcessState.ExitCode()
}

// Without the state ConfigMap, the replicas behind the seed DNS names are unknown.
func TestStubChainRequiresStateConfigMap(t *testing.T) {
	t.Parallel()
	out, stderr, code := runWithUnreachableCluster(t, "dns", "stub", "--chain", "--dns-address", "use1=192.0.2.1", "--dns-address",
		"usw1=192.0.2.2")
	if code != ExitUnreachable || out != "" {
		t.Errorf("exit %d, with an entry for the reachable cluster:\n%s%s", code, out, stderr)
	}
}

// The reason is printed next to the cluster, and is not repeated in the error.
func TestUnreachableReasonPrintedOnce(t *testing.T) {
	t.Parallel()
	for _, args := range [][]string{{"status"}, {"dns", "stub", "--to", "192.0.2.53"}} {
		out, stderr, _ := runWithUnreachableCluster(t, args...)
		if strings.Count(out+stderr, "connection refused") != 1 || !strings.Contains(stderr, ": usw1\n") {
			t.Errorf("%s:\n%s%s", args, out, stderr)
		}
	}
}
