package matrix

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Values of Question.Kind. All except KindAddress are DNS record types.
const (
	KindAddress = "address" // A and AAAA together
	KindSRV     = string(dns.TypeSRV)
	kindPTR     = string(dns.TypePTR)
)

// Columns for names that do not belong to a single cluster.
const (
	columnRegions = "regions"
	columnSeeds   = "seeds"
	columnSRV     = "SRV"
	columnPTR     = "PTR"
)

// Question is a name to look up, with its expected answer.
type Question struct {
	Name, Kind, column string
	Zone               string   // the reverse zone, for PTR records
	want               []string // sorted
	// wantFrom overrides want for the vantage points of a cluster; see VantagePoint.Viewer.
	wantFrom map[string][]string
	varying  []string // the part of want that was resolved from load balancers' host names
}

// seenFrom returns the question with the answer that the viewer must get.
func (q Question) seenFrom(viewer string) Question {
	if want, differs := q.wantFrom[viewer]; differs {
		q.want = want
	}
	return q
}

// accepts reports whether an answer is correct. One address of the load balancers' host names is enough, because each lookup of such a name
// can return a different subset.
func (q Question) accepts(got []string) bool {
	fixed := lists.Difference(q.want, q.varying)
	if len(fixed) == len(q.want) {
		return dns.AnswerMatches(got, q.want)
	}
	return len(lists.Difference(fixed, got)) == 0 && slices.ContainsFunc(got, func(a string) bool { return slices.Contains(q.varying, a) })
}

// addViewAnswers records the answers in which a cluster's view differs from the shared one.
func addViewAnswers(questions []Question, viewer string, inView []Question) {
	wants := map[[2]string][]string{}
	for _, q := range inView {
		wants[[2]string{q.Name, q.Kind}] = q.want
	}
	for i := range questions {
		q := &questions[i]
		if want := wants[[2]string{q.Name, q.Kind}]; q.Zone == "" && !slices.Equal(want, q.want) {
			if q.wantFrom == nil {
				q.wantFrom = map[string][]string{}
			}
			q.wantFrom[viewer] = want
		}
	}
}

// AddFilteredAddresses adds to got the expected addresses that a lookup inside a pod cannot return: getaddrinfo(3) with AI_ADDRCONFIG
// omits address families that the pod does not have. An empty answer stays empty, and therefore fails.
func (q Question) AddFilteredAddresses(podIPs, got []string) []string {
	if len(got) == 0 || len(podIPs) == 0 {
		return got
	}
	for _, wanted := range q.want {
		isIPv6 := strings.Contains(wanted, ":")
		sameFamily := func(text string) bool { return strings.Contains(text, ":") == isIPv6 }
		if !slices.ContainsFunc(podIPs, sameFamily) && !slices.Contains(got, wanted) {
			got = append(slices.Clone(got), wanted)
		}
	}
	return slices.Sorted(slices.Values(got))
}

// buildQuestions returns a question for each desired name whose records are known, addresses first. It also returns the declared names that
// currently have no address.
func buildQuestions(t *regions.Topology, wanted dns.DesiredZone, reverseZones []string) (questions []Question, podless []string) {
	address := map[string]*Question{}
	skip := namesInUnreadClusters(t, wanted)
	column := newColumnClassifier(t)
	for _, s := range wanted.Sets {
		switch s.Type {
		case dns.TypeA, dns.TypeAAAA:
			if address[s.Name] == nil {
				address[s.Name] = &Question{Name: s.Name, Kind: KindAddress, column: column(s)}
			}
			address[s.Name].want = append(address[s.Name].want, s.Values...)
		case dns.TypeSRV:
			if !skip[s.Name] {
				questions = append(questions, Question{
					Name: s.Name, Kind: KindSRV, column: columnSRV, want: slices.Sorted(slices.Values(s.Values)),
				})
			}
		default: // no other type is desired in a forward zone
		}
	}
	for _, n := range wanted.Names {
		if address[n.Name] == nil && len(n.Replicas) > 0 && !skip[n.Name] {
			podless = append(podless, n.Name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(address)) {
		if q := address[name]; !skip[name] {
			slices.Sort(q.want)
			q.varying = lists.Filter(q.want, func(a string) bool { return slices.Contains(wanted.Varying, a) })
			questions = append(questions, *q)
		}
	}
	for zone, in := range wanted.ForReverseZones(reverseZones) {
		for _, s := range in.Sets {
			questions = append(questions, Question{
				Name: s.Name, Kind: kindPTR, column: columnPTR, Zone: zone, want: slices.Sorted(slices.Values(s.Values)),
			})
		}
	}
	kinds := []string{KindAddress, KindSRV, kindPTR}
	slices.SortFunc(questions, func(a, b Question) int {
		return cmp.Or(slices.Index(kinds, a.Kind)-slices.Index(kinds, b.Kind), strings.Compare(a.Name, b.Name))
	})
	return questions, podless
}

// namesInUnreadClusters returns the names whose expected answer is unknown because it depends on a cluster that was not read.
func namesInUnreadClusters(t *regions.Topology, wanted dns.DesiredZone) map[string]bool {
	unread := func(c string) bool { return slices.Contains(wanted.Unread, c) }
	out := map[string]bool{}
	for _, n := range wanted.Names {
		if slices.ContainsFunc(n.Clusters(), unread) {
			out[n.Name] = true
		}
	}
	for _, s := range wanted.Sets {
		if s.Type != dns.TypeSRV {
			continue
		}
		clusters := t.OrderedClusters() // for the zone-wide SRV record
		for _, r := range t.Spec.Regions {
			if strings.HasSuffix(s.Name, "._tcp."+dns.RegionName(t.Spec.DNS.Zone, r.Name)) {
				clusters = r.Clusters
			}
		}
		if slices.ContainsFunc(clusters, func(c regions.Cluster) bool { return unread(c.Name) }) {
			out[s.Name] = true
		}
	}
	return out
}

// newColumnClassifier returns a function that maps an address record set to its column: its cluster, regions or seeds.
func newColumnClassifier(t *regions.Topology) func(dns.RecordSet) string {
	suffix := "." + dns.Canonical(t.Spec.DNS.Zone)
	regionNames := map[string]bool{}
	for _, r := range t.Spec.Regions {
		regionNames[dns.RegionName(t.Spec.DNS.Zone, r.Name)] = true
	}
	return func(s dns.RecordSet) string {
		label := strings.TrimSuffix(s.Name, suffix)
		switch {
		case regionNames[s.Name]:
			return columnRegions
		case strings.HasPrefix(label, "join-") && !strings.Contains(label, "."):
			return columnSeeds
		}
		return s.Cluster
	}
}

// Values of VantagePoint.Kind.
const (
	FromDNSServer = "authority" // an authoritative DNS server
	FromResolver  = "resolver"  // a recursive resolver, which may answer from its cache
	FromReplica   = "replica"   // a database pod, using its own resolver configuration
)

// VantagePoint is a server or pod from which names are resolved.
type VantagePoint struct {
	Kind, Label string
	// Viewer is the cluster whose in-cluster DNS server answers, or empty. It only matters after Matrix.SetClusterViews.
	Viewer   string
	Parallel int // maximum number of concurrent queries; values below 1 mean 1
	// Query returns the sorted answer to q. Its error wraps ErrQueryFailed if no response was received.
	Query func(ctx context.Context, q Question) ([]string, error)
	// Applies reports whether q applies to this vantage point. If it is nil, all questions apply.
	Applies func(q Question) bool
}

func (v VantagePoint) supportsQuestion(q Question) bool { return v.Applies == nil || v.Applies(q) }

// ErrQueryFailed marks a query that received no response.
var ErrQueryFailed = errors.New("query failed")

// WrapQueryFailed wraps err in ErrQueryFailed. It returns nil if err is nil.
func WrapQueryFailed(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", ErrQueryFailed, err)
}
