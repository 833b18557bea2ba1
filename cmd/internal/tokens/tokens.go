// Package tokens lists the expiring ServiceAccount tokens with which quorate's pods reach the other clusters, and decides which to renew.
package tokens

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// Kind is the component that holds a token.
type Kind string

// The kinds, as they appear in JSON output.
const (
	DNSServer       Kind = "dns-server"
	EvictionWebhook Kind = "eviction-webhook"
)

// component is a Deployment that has, in every cluster, a token for each other cluster.
type component struct {
	kind      Kind
	name      string
	isEnabled func(*regions.Topology) bool
	// state returns false if RBAC hides the component's tokens.
	state func(regions.ClusterState) (_ *regions.DNSServerState, isReadable bool)
	// accountsInOverlay means that the overlay has its ServiceAccounts, so that only an apply can create them.
	accountsInOverlay bool
}

// components is what `quorate tokens renew` renews and `quorate status` checks. A test fails if the observed state has tokens that no row
// returns.
func components() []component {
	return []component{{
		kind: DNSServer, name: "DNS server",
		isEnabled: func(t *regions.Topology) bool { return t.InClusterDNSServer() != nil },
		state: func(s regions.ClusterState) (*regions.DNSServerState, bool) {
			return s.DNSServer, !slices.Contains(s.Forbidden, regions.UnreadDNSCredentials)
		},
	}, {
		kind: EvictionWebhook, name: "eviction webhook", accountsInOverlay: true,
		isEnabled: func(t *regions.Topology) bool { return t.Spec.EvictionWebhook != nil },
		state: func(s regions.ClusterState) (*regions.DNSServerState, bool) {
			if s.Webhook == nil || s.Webhook.Forbidden {
				return nil, s.Webhook == nil
			}
			return &s.Webhook.Server, !s.Webhook.CredentialsUnknown
		},
	}}
}

func (k Kind) component() component {
	all := components()
	return all[slices.IndexFunc(all, func(c component) bool { return c.kind == k })]
}

// Name returns the component's name for messages.
func (k Kind) Name() string {
	switch task := k.Task(); task {
	case "":
		return k.component().name
	case schedules.Monitor:
		return task
	default:
		return task + " schedule"
	}
}

const taskPrefix = "schedule/"

// OfTask returns the kind of a schedule's or the monitor's tokens.
func OfTask(name string) Kind { return Kind(taskPrefix + name) }

// Task returns "" for the kinds of the DNS server and the webhook.
func (k Kind) Task() string {
	_, task, _ := strings.Cut(string(k), taskPrefix)
	return task
}

// Kinds returns the kinds of token that a topology uses.
func Kinds(t *regions.Topology) (out []Kind) {
	for _, c := range components() {
		if c.isEnabled(t) {
			out = append(out, c.kind)
		}
	}
	for _, task := range schedules.Tasks(t) {
		out = append(out, OfTask(task.Name))
	}
	return out
}

// Action is what a renewal has done, or would do, with a token.
type Action string

// The actions, as they appear in JSON output.
const (
	Kept         Action = "kept"
	Due          Action = "would be issued"
	Issued       Action = "issued"
	Failed       Action = "failed"
	Unreachable  Action = "unreachable"   // the cluster that holds it, or the one that issues it
	Forbidden    Action = "forbidden"     // by the user's RBAC role
	NotInstalled Action = "not installed" // its ServiceAccount does not exist
)

// Token describes the token with which a component in Cluster reaches Target. It does not contain the token.
type Token struct {
	Kind    Kind      `json:"kind"`
	Cluster string    `json:"cluster"`
	Target  string    `json:"target"`
	Action  Action    `json:"action"`
	Expires time.Time `json:"expires,omitzero"` // zero if there is no token, or it could not be read
}

// IsExpired is false if the expiry is unknown.
func (t Token) IsExpired(now time.Time) bool { return !t.Expires.IsZero() && !t.Expires.After(now) }

// List returns every token that the topology needs, in rollout order. states are those of the reachable clusters. If all is set, every
// token that can be issued is due.
func List(t *regions.Topology, states []regions.ClusterState, all bool) (out []Token) {
	for _, c := range components() {
		if c.isEnabled(t) {
			out = append(out, c.listTokens(t, states, all)...)
		}
	}
	for _, task := range schedules.Names(t, states) {
		for _, from := range t.OrderedClusters() {
			for _, to := range otherClusters(t, from.Name) {
				out = append(out, taskToken(task, from.Name, to.Name, states, all))
			}
		}
	}
	return out
}

func taskToken(task, from, to string, states []regions.ClusterState, all bool) Token {
	stateOf := func(cluster string) regions.ClusterState {
		if at := slices.IndexFunc(states, func(s regions.ClusterState) bool { return s.Cluster == cluster }); at >= 0 {
			return states[at]
		}
		return regions.ClusterState{Cluster: cluster}
	}
	holder, issuer := stateOf(from), stateOf(to)
	credential := schedules.TokenFor(task, holder, issuer)
	token := Token{Kind: OfTask(task), Cluster: from, Target: to, Action: Kept, Expires: credential.Expires.UTC()}
	switch {
	case holder.Schedules == nil || issuer.Schedules == nil:
		token.Action = Unreachable
	case holder.Schedules.Forbidden || issuer.Schedules.Forbidden:
		token.Action = Forbidden
	case holder.Schedules.Task(task) == nil || issuer.Schedules.Accounts[schedules.PeerAccount(task, from)] == "":
		token.Action = NotInstalled
	case all, credential.Due != "":
		token.Action = Due
	}
	return token
}

func (c component) listTokens(t *regions.Topology, states []regions.ClusterState, all bool) (out []Token) {
	servers, isReadable := map[string]*regions.DNSServerState{}, map[string]bool{}
	var asDNSServers []regions.ClusterState
	for _, s := range states {
		servers[s.Cluster], isReadable[s.Cluster] = c.state(s)
		asDNSServers = append(asDNSServers, regions.ClusterState{Cluster: s.Cluster, DNSServer: servers[s.Cluster]})
	}
	due := map[string][]string{}
	for _, update := range planner.DNSCredentialsUpdates(t, asDNSServers) {
		due[update.Cluster] = update.Peers
	}
	for _, from := range t.OrderedClusters() {
		for _, to := range otherClusters(t, from.Name) {
			holder, isHolderReachable := servers[from.Name]
			issuer, isIssuerReachable := servers[to.Name]
			token := Token{Kind: c.kind, Cluster: from.Name, Target: to.Name, Expires: holder.CredentialFor(to.Name).Expires.UTC()}
			switch {
			case isHolderReachable && !isReadable[from.Name]:
				token.Action = Forbidden
			case !isHolderReachable || !isIssuerReachable:
				token.Action = Unreachable
			case issuer == nil && !isReadable[to.Name]:
				token.Action = Forbidden
			case c.accountsInOverlay && !hasAccounts(holder, issuer, from.Name):
				token.Action = NotInstalled
			case all, slices.Contains(due[from.Name], to.Name):
				token.Action = Due
			default:
				token.Action = Kept
			}
			out = append(out, token)
		}
	}
	return out
}

func otherClusters(t *regions.Topology, name string) []regions.Cluster {
	return slices.DeleteFunc(slices.Clone(t.OrderedClusters()), func(c regions.Cluster) bool { return c.Name == name })
}

// hasAccounts assumes that the holder's ServiceAccount exists in the issuing cluster if ServiceAccounts may not be listed there.
func hasAccounts(holder, issuer *regions.DNSServerState, holderCluster string) bool {
	return holder != nil && holder.Account != "" && issuer != nil && issuer.Account != "" &&
		(issuer.Accounts == nil || issuer.Accounts[holderCluster] != "")
}
