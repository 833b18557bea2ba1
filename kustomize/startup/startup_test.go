package startup_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/kustomize/startup"
)

// newTestContainer sets POD, NS and IP from the downward API.
func newTestContainer(words, variables map[string]any) map[string]any {
	field := func(name, path string) any {
		return map[string]any{"name": name, "valueFrom": map[string]any{"fieldRef": map[string]any{"fieldPath": path}}}
	}
	env := []any{field("POD", "metadata.name"), field("NS", "metadata.namespace"), field("IP", "status.podIP")}
	for name, value := range variables {
		env = append(env, map[string]any{"name": name, "value": value})
	}
	out := map[string]any{"name": "db", "image": "db:1", "env": env}
	maps.Copy(out, words)
	return out
}

func TestAdvertisedAddresses(t *testing.T) {
	command := func(words ...any) map[string]any { return map[string]any{"command": words} }
	script := func(text string) map[string]any { return command("/bin/sh", "-c", text) }
	cockroach := func(flags ...any) map[string]any { return command(append([]any{"cockroach", "start"}, flags...)...) }
	const full = "{pod}.db.bank.svc.cluster.local"
	tests := map[string]struct {
		words, variables map[string]any
		want             string // space-separated HOST or HOST:PORT
	}{
		"a flag":                       {cockroach("--advertise-host=$(POD).DB.$(NS).svc.cluster.local."), nil, full},
		"the other flag, and its port": {cockroach("--advertise-addr", "$(POD).db:26257"), nil, "{pod}.db"},
		"another port":                 {cockroach("--advertise-addr=gate.example.com:7001"), nil, "gate.example.com:7001"},
		"another port by its flag": {
			cockroach("--advertise-host=gate.example.com", "--advertise-port=7001"), nil, "gate.example.com:7001",
		},
		"a shell's line": {script("exec cockroach start --join a --advertise-host $(hostname -f)"), nil, full},
		"a shell's variables": {
			script("exec cockroach start --join a --advertise-host ${POD}.${SERVICE}"), map[string]any{"SERVICE": "db"}, "{pod}.db",
		},
		"not set":                     {cockroach("--join=a", "--listen-addr=:26257"), nil, "{pod}"},
		"not set, one address":        {cockroach("--listen-addr=localhost:26257"), nil, ""},
		"an address":                  {cockroach("--advertise-host=$(IP)"), nil, ""},
		"a literal address":           {cockroach("--advertise-addr=10.0.0.7:26257"), nil, ""},
		"a literal address, IPv6":     {cockroach("--advertise-addr=[fd00::7]:26257"), nil, ""},
		"a name computed by a script": {script("exec cockroach start --advertise-host $(cat /etc/name)"), nil, ""},
		"part of a variable":          {script("exec cockroach start --advertise-host db-${POD##*-}.db"), nil, ""},
		"URLs": {
			command("etcd", "--initial-advertise-peer-urls=http://$(POD).db:2380/,http://$(IP):2380"), nil, "{pod}.db:2380",
		},
		"a variable instead of a flag": {
			command("etcd", "--name=$(POD)"), map[string]any{"ETCD_INITIAL_ADVERTISE_PEER_URLS": "http://$(POD).db:2380"}, "{pod}.db:2380",
		},
		"an entry point's variable": {nil, map[string]any{"ETCD_INITIAL_ADVERTISE_PEER_URLS": "http://$(POD).db:2380"}, "{pod}.db:2380"},
		"a flag over its variable": {
			command("etcd", "--initial-advertise-peer-urls=http://a:2380"),
			map[string]any{"ETCD_INITIAL_ADVERTISE_PEER_URLS": "http://b:2380"},
			"a:2380",
		},
		"an unknown database": {command("db", "--advertise-host=$(POD).db"), nil, ""},
	}
	for name, test := range tests {
		template := map[string]any{"spec": map[string]any{"containers": []any{
			map[string]any{"name": "log", "command": []any{"tail"}}, newTestContainer(test.words, test.variables),
		}}}
		pods, err := startup.ParsePodTemplate(template, "db", "bank", "cluster.local")
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var got []string
		for _, a := range pods.AdvertisedAddresses() {
			got = append(got, strings.TrimSuffix(a.Host+":"+a.Port, ":"))
		}
		if !slices.Equal(got, strings.Fields(test.want)) {
			t.Errorf("%s: %q, want %q", name, got, test.want)
		}
	}
}

func TestInvalidPodTemplateIsRejected(t *testing.T) {
	if _, err := startup.ParsePodTemplate(map[string]any{"spec": map[string]any{"containers": "db"}}, "db", "bank",
		"cluster.local"); err == nil {
		t.Error("a template whose containers field is a string was accepted")
	}
}
