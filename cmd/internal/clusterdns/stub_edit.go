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

type dnsConfigWriter interface {
	DNSAddresses(ctx context.Context) ([]netip.Addr, error)
	WriteConfigMap(ctx context.Context, m kube.ConfigMap, data, annotations map[string]string) error
}

// ConfigMapEdit is a planned change to one cluster's stub domain entry, with its target ConfigMap.
type ConfigMapEdit struct {
	stub.ClusterEdit
	Config    kube.ConfigMap
	cluster   dnsConfigWriter
	cacheEdit *ConfigMapEdit // set if NodeLocal DNSCache needs its own entry
}

// PlanEdits reads each cluster's DNS configuration and plans the edits. An unreachable cluster's edit has Unreachable set. A cluster gets a
// second edit if NodeLocal DNSCache does not forward all names to CoreDNS.
func PlanEdits(ctx context.Context, clusters map[string]*kube.Cluster, opts StubOptions, entries map[string]stub.Entry) []*ConfigMapEdit {
	var parts, out []*ConfigMapEdit
	var group sync.WaitGroup
	for _, name := range opts.Clusters {
		cluster := clusters[name]
		part := &ConfigMapEdit{ClusterEdit: stub.ClusterEdit{Cluster: name}, cluster: cluster}
		parts = append(parts, part)
		group.Go(func() { part.Unreachable = part.planEdit(ctx, cluster, opts, entries[name]) })
	}
	group.Wait()
	for _, part := range parts {
		out = append(out, part)
		if part.cacheEdit != nil {
			out = append(out, part.cacheEdit)
		}
	}
	return out
}

// planEdit reads the cluster's configuration and plans the edit. It returns an error only if the cluster cannot be read.
func (p *ConfigMapEdit) planEdit(ctx context.Context, reader dnsConfigReader, opts StubOptions, entry stub.Entry) error {
	configs, err := readDNSConfig(ctx, reader, opts.ConfigMap)
	if err != nil {
		return err
	}
	in := stub.Input{
		Entry: entry, Remove: opts.Remove, Force: opts.Force, Own: slices.Clone(opts.Servers[p.Cluster]), Around: configs.dnsEnvironment(),
	}
	addresses, err := p.cluster.DNSAddresses(ctx)
	if err != nil {
		return err
	}
	for _, ip := range addresses {
		in.Own = append(in.Own, netip.AddrPortFrom(ip.Unmap(), 53))
	}
	if in.Flavour, err = opts.detectFlavour(configs); err != nil {
		p.markUnreadable(err)
		return nil
	}
	p.Flavour, in.Main, in.Custom, p.Config = in.Flavour, toStubConfig(configs.coredns), toStubConfig(configs.custom), configs.coredns
	switch in.Flavour {
	case stub.AKS:
		p.Config = configs.custom
	case stub.KubeDNS:
		p.Config, in.Main = configs.kubeDNS, toStubConfig(configs.kubeDNS)
	case stub.DNSOperator:
		p.Config, in.Main = configs.operator, toStubConfig(configs.operator)
	case stub.Corefile, stub.EKS, stub.CloudDNS, stub.Route53: // the CoreDNS ConfigMap, or none
	}
	if p.Edit, err = stub.Plan(in); err != nil {
		p.markUnreadable(err)
	}
	if configs.cacheReadErr != nil {
		p.Edit.Notes = append(p.Edit.Notes, "could not determine whether NodeLocal DNSCache also needs a stub domain entry: "+
			configs.cacheReadErr.Error())
	}
	p.planNodeLocalCacheEdit(in, configs.nodeLocalCache)
	return nil
}

// planNodeLocalCacheEdit plans the entry for NodeLocal DNSCache. With kube-dns none is needed, because the cache reads its ConfigMap.
func (p *ConfigMapEdit) planNodeLocalCacheEdit(in stub.Input, config kube.ConfigMap) {
	if !in.Around.HasNodeLocalDNS() || !slices.Contains([]stub.Flavour{stub.Corefile, stub.AKS, stub.EKS}, in.Flavour) {
		return
	}
	edit, needed, err := stub.PlanNodeLocalDNS(in)
	if !needed {
		p.Edit.Notes = append(p.Edit.Notes, edit.Notes...)
		return
	}
	p.cacheEdit = &ConfigMapEdit{
		ClusterEdit: stub.ClusterEdit{Cluster: p.Cluster, Flavour: stub.Corefile, Edit: edit}, Config: config,
		cluster: p.cluster,
	}
	if err != nil {
		p.cacheEdit.markUnreadable(err)
	}
}

// configMapNotFoundError reports that the ConfigMap named by --config-map does not exist.
type configMapNotFoundError struct{ kube.ConfigMap }

func (e configMapNotFoundError) Error() string {
	return fmt.Sprintf("%s not found: check the value of --config-map", e.ConfigMap)
}

// markUnreadable refuses the edit because the configuration cannot be interpreted.
func (p *ConfigMapEdit) markUnreadable(err error) {
	p.Edit.State, p.Edit.Why, p.Edit.Refusal = stub.Unreadable, err.Error(), err
}

func toStubConfig(m kube.ConfigMap) stub.Config {
	return stub.Config{Object: m.String(), Data: m.Data, Annotations: m.Annotations}
}

// Write applies the edit to the version of the ConfigMap that was read.
func (p *ConfigMapEdit) Write(ctx context.Context) error {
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
	if annotation := p.Edit.Annotation; annotation.Key != "" {
		annotations[annotation.Key] = annotation.After
		if annotation.After == "" {
			delete(annotations, annotation.Key)
		}
	}
	return p.cluster.WriteConfigMap(ctx, p.Config, data, annotations)
}
