package adopt_test

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/regions"
)

// startupCase is one way to start a database.
type startupCase struct {
	name, profile, advertised string
	command, args             []any
	env                       map[string]any
}

const (
	podNameFieldRef = "fieldRef metadata.name"
	fqdnTemplate    = "{pod}.db.{namespace}.svc.cluster.local"
)

func startupCases() []startupCase {
	shell := func(script string) []any { return []any{"/bin/bash", "-ecx", script} }
	insecure := []any{"--insecure", "--cluster-name=bank", "--locality=region=r,zone=z"}
	return []startupCase{
		{
			name: "words", profile: "cockroachdb", advertised: fqdnTemplate, command: append([]any{
				"/cockroach/cockroach", "start", "--advertise-host=$(POD).db.$(NS).svc.cluster.local",
			}, insecure...), env: map[string]any{"POD": podNameFieldRef, "NS": "fieldRef metadata.namespace"},
		},
		{
			name: "values behind flags", profile: "cockroachdb", advertised: "{pod}.db", command: []any{"cockroach"}, args: append([]any{
				"start", "--advertise-addr", "$(POD).db:26257", "--listen-addr", ":26257",
			}, insecure...), env: map[string]any{"POD": podNameFieldRef},
		},
		{
			name: "entry point", profile: "cockroachdb", advertised: "{pod}.db.{namespace}",
			args: append([]any{"start", "--join=db-0.db", "--advertise-host=$(POD).db.bank"}, insecure...),
			env:  map[string]any{"POD": podNameFieldRef},
		},
		{
			name: "shell", profile: "cockroachdb", advertised: fqdnTemplate, command: shell("exec /cockroach/cockroach start --insecure " +
				"--cluster-name bank --advertise-host $(hostname -f) --http-addr 0.0.0.0"),
		},
		{
			name: "quotes", profile: "cockroachdb", advertised: fqdnTemplate, command: shell("exec /cockroach/cockroach start \\\n  " +
				"--insecure " +
				"\\\n  --cluster-name='my bank' \\\n  --advertise-host=\"$(hostname).${FQDN}\"\n"),
			env: map[string]any{"FQDN": "db.bank.svc.cluster.local"},
		},
		{
			name: "own variables", profile: "cockroachdb", advertised: "{pod}.db",
			command: shell("HOST=$(hostname)\nif [ -n \"$X\" ]; then sleep 1; fi\nexec cockroach start " +
				"--insecure --advertise-host=$HOST.db"),
		},
		{
			name: "image's shell", profile: "cockroachdb", advertised: fqdnTemplate, args: []any{
				"shell", "-ecx", "exec /cockroach/cockroach start --join=a --insecure --advertise-host=$(hostname).${FQDN} --port=26257",
			}, env: map[string]any{"FQDN": "db.bank.svc.cluster.local"},
		},
		{
			name: "insecure turned off", profile: "generic", command: []any{
				"cockroach", "start", "--insecure=false", "--advertise-host=$(POD).db",
			}, env: map[string]any{"POD": podNameFieldRef},
		},
		{
			name: "certificates", profile: "cockroachdb", advertised: "{pod}.db", command: []any{
				"cockroach", "start", "--certs-dir=/certs", "--advertise-host=$(POD).db",
			}, env: map[string]any{"POD": podNameFieldRef},
		},
		{
			name: "another port", profile: "generic", command: []any{
				"cockroach", "start", "--insecure", "--listen-addr=0.0.0.0:26357", "--advertise-host=$(POD).db",
			}, env: map[string]any{"POD": podNameFieldRef},
		},
		{
			name: "another port for others", profile: "generic", command: []any{
				"cockroach", "start", "--insecure", "--advertise-addr=$(POD).db:26357",
			}, env: map[string]any{"POD": podNameFieldRef},
		},
		{name: "no name", profile: "generic", command: []any{"cockroach", "start", "--insecure", "--join=db-0.db"}},
		{
			name: "an address", profile: "generic", command: []any{"cockroach", "start", "--insecure", "--advertise-host=$(IP)"},
			env: map[string]any{"IP": "fieldRef status.podIP"},
		},
		{name: "part of a name", profile: "generic", command: shell("cockroach start --insecure --advertise-host=db-${HOSTNAME##*-}.db")},
		{name: "a name from a file", profile: "generic", command: shell("cockroach start --insecure --advertise-host=$(cat /etc/name)")},
		{
			name: "etcd", profile: "generic", command: []any{
				"/usr/local/bin/etcd", "--name=$(POD)", "--initial-cluster-token", "bank",
			}, env: map[string]any{"POD": podNameFieldRef},
		},
		{
			name: "etcd in a shell", profile: "generic", command: shell("echo \"starting etcd now\"\nexec etcd --name ${HOSTNAME} \\\n  " +
				"--initial-cluster-token bank"),
		},
		{name: "neither", profile: "generic", command: shell("echo cockroach; exec zkServer.sh start-foreground")},
	}
}

func TestStartupCommandsAreDetectedAndPreserved(t *testing.T) {
	var output strings.Builder
	for _, s := range startupCases() {
		cs := newLiveClusters(t)
		for i := range cs {
			main := firstContainer(t, cs[i].Objects[0])
			delete(main, "args")
			for key, words := range map[string][]any{"command": s.command, "args": s.args} {
				if words != nil {
					main[key] = words
				}
			}
			var env []any
			for name, value := range s.env {
				if field, ok := strings.CutPrefix(value.(string), "fieldRef "); ok {
					env = append(env, map[string]any{
						"name": name, "valueFrom": map[string]any{"fieldRef": map[string]any{"fieldPath": field}},
					})
				} else {
					env = append(env, map[string]any{"name": name, "value": value})
				}
			}
			main["env"] = env
			cs[i].Domain = "cluster.local"
		}
		a := mustAdopt(t, cs, adopt.Options{Zone: "db.example.com"})
		if got := a.topology.Spec; got.Profile != s.profile || got.Advertised != s.advertised {
			t.Errorf("%s: profile %s, advertised %q, want %s, %q", s.name, got.Profile, got.Advertised, s.profile, s.advertised)
		}
		for _, c := range cs {
			live, rendered := firstContainer(t, c.Objects[0]), firstContainer(t, a.statefulSets[c.Name])
			for _, key := range []string{"command", "args", "env", "image"} {
				if fmt.Sprint(live[key]) != fmt.Sprint(rendered[key]) && (live[key] != nil || rendered[key] != nil) {
					t.Errorf("%s: %s of %s would become %q, and is %q", s.name, key, c.Name, rendered[key], live[key])
				}
			}
		}
		if s.profile == "generic" {
			fmt.Fprintf(&output, "%s: %s, %s\n", s.name, a.topology.Spec.Survive.Model, a.notes[len(a.notes)-1])
		}
	}
	golden.Assert(t, output.String(), "notes-starts.golden")
}

func TestCustomClusterDomains(t *testing.T) {
	start := []any{"/bin/sh", "-c", "exec cockroach start --insecure --advertise-host $(hostname -f)"}
	for _, test := range []struct {
		name       string
		domains    [2]string // as read from cluster DNS; empty if unreadable
		join       string
		advertised string
		hosts      [2]string
	}{
		{
			"usual",
			[2]string{"cluster.local", "cluster.local"},
			"", "{pod}.db.{namespace}.svc.cluster.local",
			[2]string{"db-0.db.bank.svc.cluster.local", "db-0.db.bank.svc.cluster.local"},
		},
		{
			"another", [2]string{"k8s.corp.example", "k8s.corp.example"}, "", "{pod}.db.{namespace}.svc.k8s.corp.example", [2]string{
				"db-0.db.bank.svc.k8s.corp.example", "db-0.db.bank.svc.k8s.corp.example",
			},
		},
		{
			"one each",
			[2]string{"a.example", "b.example"},
			"", "{pod}.db.{namespace}.svc.{domain}",
			[2]string{"db-0.db.bank.svc.a.example", "db-0.db.bank.svc.b.example"},
		},
		{
			"by the join list",
			[2]string{},
			" --join=db-0.db.bank.svc.corp:26257,db-1.db.bank.svc.corp", "{pod}.db.{namespace}.svc.corp",
			[2]string{"db-0.db.bank.svc.corp", "db-0.db.bank.svc.corp"},
		},
		{
			"unknown",
			[2]string{},
			"", "{pod}.db.{namespace}.svc.cluster.local",
			[2]string{"db-0.db.bank.svc.cluster.local", "db-0.db.bank.svc.cluster.local"},
		},
	} {
		cs := newLiveClusters(t)
		for i := range cs {
			main := firstContainer(t, cs[i].Objects[0])
			delete(main, "args")
			main["command"] = []any{start[0], start[1], start[2].(string) + test.join}
			cs[i].Domain = test.domains[i]
		}
		a := mustAdopt(t, cs, adopt.Options{Zone: "db.example.com"})
		if got := a.topology.Spec.Advertised; got != test.advertised {
			t.Errorf("%s: advertised %s, want %s", test.name, got, test.advertised)
		}
		for i, c := range cs {
			if got := a.topology.AdvertisedHost(a.topology.Replicas()[2*i].ID); got != test.hosts[i] {
				t.Errorf("%s: the first replica of %s is known as %s, want %s", test.name, c.Name, got, test.hosts[i])
			}
		}
		if warned := strings.Contains(strings.Join(a.notes, "\n"), regions.ClusterDomain); warned != (test.name == "unknown") {
			t.Errorf("%s: notes %v", test.name, a.notes)
		}
	}
}
