package clusterdns

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"

	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/regions/kube"
)

type writer interface {
	DNSAddresses(ctx context.Context) ([]netip.Addr, error)
	WriteConfigMap(ctx context.Context, m kube.ConfigMap, data, annotations map[string]string) error
}

// Part is a planned change to one cluster's stub domain entry, with its target ConfigMap.
type Part struct {
	stub.Part
	Config  kube.ConfigMap
	cluster writer
	cache   *Part // set if NodeLocal DNSCache needs its own entry
}

// Plan reads each cluster's DNS configuration and plans the edits. An unreachable cluster's edit has Silent set. A cluster gets a second
// edit if NodeLocal DNSCache does not forward all names to CoreDNS.
func Plan(ctx context.Context, clusters map[string]*kube.Cluster, wish Wish, entries map[string]stub.Entry) []*Part {
	var parts, out []*Part
	var group sync.WaitGroup
	for _, name := range wish.Clusters {
		cluster := clusters[name]
		part := &Part{Part: stub.Part{Cluster: name}, cluster: cluster}
		parts = append(parts, part)
		group.Go(func() { part.Silent = part.plan(ctx, cluster, wish, entries[name]) })
	}
	group.Wait()
	for _, part := range parts {
		out = append(out, part)
		if part.cache != nil {
			out = append(out, part.cache)
		}
	}
	return out
}

// plan reads the cluster's configuration and plans the edit. It returns an error only if the cluster cannot be read.
func (p *Part) plan(ctx context.Context, looker looker, wish Wish, entry stub.Entry) error {
	configs, err := lookAt(ctx, looker, wish.ConfigMap)
	if err != nil {
		return err
	}
	in := stub.Input{
		Entry: entry, Remove: wish.Remove, Force: wish.Force, Own: slices.Clone(wish.Servers[p.Cluster]), Around: configs.around(),
	}
	addresses, err := p.cluster.DNSAddresses(ctx)
	if err != nil {
		return err
	}
	for _, ip := range addresses {
		in.Own = append(in.Own, netip.AddrPortFrom(ip.Unmap(), 53))
	}
	if in.Flavour, err = wish.flavour(configs); err != nil {
		p.refuse(err)
		return nil
	}
	p.Flavour, in.Main, in.Custom, p.Config = in.Flavour, configOf(configs.coredns), configOf(configs.custom), configs.coredns
	switch in.Flavour {
	case stub.AKS:
		p.Config = configs.custom
	case stub.KubeDNS:
		p.Config, in.Main = configs.kubeDNS, configOf(configs.kubeDNS)
	case stub.DNSOperator:
		p.Config, in.Main = configs.operator, configOf(configs.operator)
	case stub.Corefile, stub.EKS, stub.CloudDNS, stub.Route53: // the CoreDNS ConfigMap, or none
	}
	if p.Edit, err = stub.Plan(in); err != nil {
		p.refuse(err)
	}
	if configs.unseen != nil {
		p.Edit.Notes = append(p.Edit.Notes, "could not determine whether NodeLocal DNSCache also needs a stub domain entry: "+
			configs.unseen.Error())
	}
	p.planCache(in, configs.cache)
	return nil
}

// planCache plans the entry for NodeLocal DNSCache. With kube-dns none is needed, because the cache reads its ConfigMap.
func (p *Part) planCache(in stub.Input, config kube.ConfigMap) {
	if !in.Around.HasCache() || !slices.Contains([]stub.Flavour{stub.Corefile, stub.AKS, stub.EKS}, in.Flavour) {
		return
	}
	edit, needed, err := stub.PlanCache(in)
	if !needed {
		p.Edit.Notes = append(p.Edit.Notes, edit.Notes...)
		return
	}
	p.cache = &Part{Part: stub.Part{Cluster: p.Cluster, Flavour: stub.Corefile, Edit: edit}, Config: config, cluster: p.cluster}
	if err != nil {
		p.cache.refuse(err)
	}
}

// noConfigMap reports that the ConfigMap named by --config-map does not exist.
type noConfigMap struct{ kube.ConfigMap }

func (e noConfigMap) Error() string {
	return fmt.Sprintf("%s not found: check the value of --config-map", e.ConfigMap)
}

// refuse refuses the edit because the configuration cannot be interpreted.
func (p *Part) refuse(err error) {
	p.Edit.State, p.Edit.Why, p.Edit.Refusal = stub.Unreadable, err.Error(), err
}

func configOf(m kube.ConfigMap) stub.Config {
	return stub.Config{Object: m.String(), Data: m.Data, Annotations: m.Annotations}
}

// Write applies the edit to the version of the ConfigMap that was read.
func (p *Part) Write(ctx context.Context) error {
	data, annotations := maps.Clone(p.Config.Data), maps.Clone(p.Config.Annotations)
	if data == nil {
		data = map[string]string{}
	}
	if annotations == nil {
		annotations = map[string]string{}
	}
	data[p.Edit.Key] = p.Edit.After
	if !p.Edit.Exists {
		delete(data, p.Edit.Key)
	}
	if note := p.Edit.Annotation; note.Key != "" {
		annotations[note.Key] = note.After
		if note.After == "" {
			delete(annotations, note.Key)
		}
	}
	return p.cluster.WriteConfigMap(ctx, p.Config, data, annotations)
}
