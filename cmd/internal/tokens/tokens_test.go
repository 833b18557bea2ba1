package tokens

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

func newTopology() *regions.Topology {
	topology := &regions.Topology{}
	topology.Spec.EvictionWebhook = &regions.EvictionWebhook{}
	topology.Spec.DNS.Publish = []regions.Publisher{{Serve: &regions.ServePublisher{InCluster: &regions.InClusterServe{}}}}
	for _, name := range []string{"a", "b", "c"} {
		topology.Spec.Regions = append(topology.Spec.Regions, regions.Region{Name: name, Clusters: []regions.Cluster{{Name: name}}})
	}
	return topology
}

func expiry() time.Time { return time.Unix(1_800_000_000, 0).UTC() }

// newStates returns three clusters in which no token is due.
func newStates() (out []regions.ClusterState) {
	for _, name := range []string{"a", "b", "c"} {
		newServer := func() regions.DNSServerState {
			server := regions.DNSServerState{Account: name, Accounts: map[string]string{}}
			for _, other := range slices.DeleteFunc([]string{"a", "b", "c"}, func(other string) bool { return other == name }) {
				server.Accounts[other] = other + " in " + name
				server.Credentials = append(server.Credentials,
					regions.Credential{Cluster: other, Account: other, Own: name + " in " + other, Expires: expiry()})
			}
			return server
		}
		out = append(out, regions.ClusterState{
			Cluster: name, DNSServer: new(newServer()), Webhook: &regions.EvictionWebhookState{Server: newServer()},
		})
	}
	return out
}

func TestList(t *testing.T) {
	t.Parallel()
	// The actions are for a→b, a→c, b→a, b→c, c→a and c→b.
	const kept, due, down, denied, absent = Kept, Due, Unreachable, Forbidden, NotInstalled
	allKept := slices.Repeat([]Action{kept}, 6)
	for name, c := range map[string]struct {
		edit         func([]regions.ClusterState)
		isCDown, all bool
		dns, webhook []Action
	}{
		"steady state": {dns: allKept, webhook: allKept},
		"one of each kind is due": {
			edit: func(s []regions.ClusterState) {
				s[0].DNSServer.Credentials[0].Due, s[2].Webhook.Server.Credentials[1].Due = "expired", "expired"
			},
			dns: []Action{due, kept, kept, kept, kept, kept}, webhook: []Action{kept, kept, kept, kept, kept, due},
		},
		"all during an outage": {
			isCDown: true, all: true, dns: []Action{due, down, due, down, down, down}, webhook: []Action{due, down, due, down, down, down},
		},
		"a role without the webhook in one cluster": {
			edit: func(s []regions.ClusterState) {
				s[0].Webhook = &regions.EvictionWebhookState{Forbidden: true, CredentialsUnknown: true}
			},
			dns: allKept, webhook: []Action{denied, denied, denied, kept, denied, kept},
		},
		"unreadable Secrets": {
			edit: func(s []regions.ClusterState) {
				s[0].Forbidden, s[1].Webhook.CredentialsUnknown = []string{regions.UnreadDNSCredentials}, true
			},
			dns: []Action{denied, denied, kept, kept, kept, kept}, webhook: []Action{kept, kept, denied, denied, kept, kept},
		},
		"deleted ServiceAccounts": {
			edit: func(s []regions.ClusterState) {
				delete(s[1].DNSServer.Accounts, "a")
				delete(s[1].Webhook.Server.Accounts, "a")
			},
			dns: []Action{due, kept, kept, kept, kept, kept}, webhook: []Action{absent, kept, kept, kept, kept, kept},
		},
		"no webhook in one cluster yet": {
			edit: func(s []regions.ClusterState) { s[2].Webhook = &regions.EvictionWebhookState{} },
			dns:  allKept, webhook: []Action{kept, absent, kept, absent, absent, absent},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			states := newStates()
			if c.edit != nil {
				c.edit(states)
			}
			if c.isCDown {
				states = states[:2]
			}
			got := map[Kind][]Action{}
			for _, token := range List(newTopology(), states, c.all) {
				got[token.Kind] = append(got[token.Kind], token.Action)
			}
			assert.DeepEqual(t, got, map[Kind][]Action{DNSServer: c.dns, EvictionWebhook: c.webhook})
		})
	}
}

// countCredentialFields returns how many fields below a type hold tokens.
func countCredentialFields(t reflect.Type, parents ...reflect.Type) (n int) {
	switch kind := t.Kind(); {
	case t == reflect.TypeFor[regions.Credential]():
		return 1
	case slices.Contains(parents, t):
	case kind == reflect.Pointer, kind == reflect.Slice, kind == reflect.Map:
		return countCredentialFields(t.Elem(), parents...)
	case kind == reflect.Struct:
		for field := range t.Fields() {
			n += countCredentialFields(field.Type, append(parents, t)...)
		}
	}
	return n
}

// A new component with tokens adds them to the observed state. It then needs a row in components, or no command would renew them.
func TestEveryObservedTokenHasAComponent(t *testing.T) {
	t.Parallel()
	state, found := newStates()[0], map[string]bool{}
	for _, c := range components() {
		server, _ := c.state(state)
		assert.Assert(t, server != nil && c.isEnabled(newTopology()), "add %s to this file's topology and states", c.kind)
		found[fmt.Sprintf("%p", server)] = true
	}
	const ofTasks = 1 // see TestTokensOfTasks
	assert.Equal(t, len(found)+ofTasks, countCredentialFields(reflect.TypeFor[regions.ClusterState]()))
}

func TestTokensOfTasks(t *testing.T) {
	t.Parallel()
	topology, states := newTopology(), newStates()
	topology.Spec.Monitor = &regions.Monitor{} // which implies the renewal
	from, to := states[0].Cluster, states[1].Cluster
	states[0].Schedules = &regions.SchedulesState{Tasks: []regions.TaskState{
		{Name: schedules.Monitor, Credentials: []regions.Credential{{Cluster: to, Account: "uid"}}},
	}}
	for account, want := range map[string]Action{"uid": Kept, "recreated": Due, "": NotInstalled} {
		states[1].Schedules = &regions.SchedulesState{Accounts: map[string]string{schedules.PeerAccount(schedules.Monitor, from): account}}
		got := lists.Filter(List(topology, states, false),
			func(k Token) bool { return k.Kind.Task() != "" && k.Cluster == from && k.Target == to })
		assert.DeepEqual(t, got, []Token{
			{Kind: "schedule/monitor", Cluster: from, Target: to, Action: want},
			{Kind: "schedule/renewal", Cluster: from, Target: to, Action: NotInstalled},
		})
	}
}
