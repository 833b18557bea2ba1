package loadbalancer

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// Finding is an annotation with which a cluster's load balancers cannot work.
type Finding struct {
	Cluster, Key string
	// Message completes the sentence "annotation KEY ...".
	Message, Hint string
	// Certain is false if the load balancers may still work.
	Certain bool

	rule int // distinguishes the findings of one key
}

// IsSameProblem reports whether two findings differ at most in their cluster and value.
func (f Finding) IsSameProblem(other Finding) bool {
	return f.Key == other.Key && f.rule == other.rule && f.Certain == other.Certain
}

// String returns the annotation and the message.
func (f Finding) String() string { return texts.SafeLine("annotation " + f.Key + " " + f.Message) }

// Desired returns the Services that a topology specifies, with only their replicas and settings.
func Desired(t *regions.Topology) []regions.LoadBalancerState {
	if !t.UsesLoadBalancers() {
		return nil
	}
	return lists.Map(t.Replicas(), func(r regions.Replica) regions.LoadBalancerState {
		return regions.LoadBalancerState{Replica: r.ID, Settings: Settings(t, r.ID, nil)}
	})
}

// Warnings returns the findings of a topology for `quorate validate`, once for each line that causes one.
func Warnings(t *regions.Topology) regions.Problems {
	var out regions.Problems
	reported := map[string][]Finding{}
	for _, f := range CheckAnnotations(t, Desired(t)) {
		if path := annotationPath(t, f); !slices.ContainsFunc(reported[path], f.IsSameProblem) {
			reported[path] = append(reported[path], f)
			out = append(out, regions.Problem{
				Severity: regions.SeverityWarning, Code: load.CodeLoadBalancerAnnotation, Path: path,
				Message: "cluster " + f.Cluster + ": " + f.String(), Hint: f.Hint,
			})
		}
	}
	return out
}

func annotationPath(t *regions.Topology, f Finding) string {
	owner := "spec.network"
	for i, region := range t.Spec.Regions {
		for j, c := range region.Clusters {
			if _, isOwn := cmp.Or(c.LoadBalancer, &regions.LoadBalancer{}).Annotations[f.Key]; isOwn && c.Name == f.Cluster {
				owner = fmt.Sprintf("spec.regions[%d].clusters[%d]", i, j)
			}
		}
	}
	return fmt.Sprintf("%s.loadBalancer.annotations[%q]", owner, f.Key)
}

// annotation is one expanded annotation of a Service.
type annotation struct {
	key, value string
	all        map[string]string // of the same Service
	replica    regions.ReplicaID
	topology   *regions.Topology
	// claims has the latest replica that requested each address or name.
	claims map[string]regions.ReplicaID
}

// CheckAnnotations checks desired or live Services. It returns each problem once for each cluster.
func CheckAnnotations(t *regions.Topology, services []regions.LoadBalancerState) []Finding {
	presets := map[string]string{}
	for _, c := range t.OrderedClusters() {
		presets[c.Name] = t.LoadBalancerOf(c).Preset
	}
	var out []Finding
	rules, used, claims := annotationRules(), slices.Collect(maps.Values(presets)), map[string]regions.ReplicaID{}
	for _, service := range services {
		all, cluster := service.Settings.Annotations, service.Replica.Cluster
		for _, key := range slices.Sorted(maps.Keys(all)) {
			platform := platformOf(key)
			isForeign := platform != "" && platform != presets[cluster] && presets[cluster] != "none"
			if isForeign && slices.Contains(used, platform) {
				continue // it is meant for another cluster
			}
			for _, f := range (annotation{key, all[key], all, service.Replica, t, claims}).check(rules) {
				f.Certain = f.Certain && !isForeign
				if !slices.ContainsFunc(out, func(other Finding) bool { return other.Cluster == cluster && f.IsSameProblem(other) }) {
					out = append(out, f)
				}
			}
		}
	}
	return out
}

func (a annotation) check(rules []annotationRule) []Finding {
	var out []Finding
	for i, rule := range rules {
		if rule.keys != nil && !slices.Contains(rule.keys, a.key) {
			continue
		}
		if f := rule.check(a); f.Message != "" {
			f.Cluster, f.Key, f.rule = a.replica.Cluster, a.key, i
			out = append(out, f)
		}
	}
	return out
}

// items splits a comma-separated value.
func (a annotation) items() []string { return splitList(a.value) }

func splitList(value string) []string {
	return lists.Difference(lists.Map(strings.Split(value, ","), strings.TrimSpace), []string{""})
}

func findingIf(applies, certain bool, hint, format string, args ...any) Finding {
	if !applies {
		return Finding{}
	}
	return Finding{Message: fmt.Sprintf(format, args...), Hint: hint, Certain: certain}
}
