package loadbalancer

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestFindMismatch(t *testing.T) {
	const pod, first, second, third = "10.1.0.5", "10.9.0.1", "10.9.0.2", "10.9.0.3"
	type answers = map[string][]string
	static := &regions.LoadBalancerState{IPs: []string{first, second}, SelectsPod: true, Published: true}
	named := &regions.LoadBalancerState{IPs: static.IPs, Hostnames: []string{"nlb.example"}, SelectsPod: true, Published: true}
	for name, tt := range map[string]struct {
		lb      *regions.LoadBalancerState
		answers answers
		want    *Mismatch
	}{
		"each viewer is right":     {static, answers{"e1": {pod}, "w1": {first, second}, "": {first}}, nil},
		"pod IP in other cluster":  {static, answers{"e1": {pod}, "w1": {pod}}, &Mismatch{"w1", []string{pod}, static.IPs}},
		"hairpin in own cluster":   {named, answers{"e1": {first}}, &Mismatch{"e1", []string{first}, []string{pod}}},
		"additional address":       {static, answers{"": {first, third}}, &Mismatch{"", []string{first, third}, static.IPs}},
		"no record":                {static, answers{"": nil}, &Mismatch{"", nil, static.IPs}},
		"no Service":               {nil, answers{"e1": {pod}, "w1": nil}, &Mismatch{"w1", nil, nil}},
		"host name, other subset":  {named, answers{"": {second, third}}, nil},
		"host name, old addresses": {named, answers{"": {third}}, &Mismatch{"", []string{third}, static.IPs}},
		"host name and pod IP":     {named, answers{"": {pod, first}}, &Mismatch{"", []string{pod, first}, static.IPs}},
	} {
		t.Run(name, func(t *testing.T) {
			id := regions.ReplicaID{Cluster: "e1", Pool: "ledger"}
			assert.DeepEqual(t, FindMismatch(newTopology("10.1.0.0/17"), id, []string{pod}, tt.lb, tt.answers), tt.want)
		})
	}
}
