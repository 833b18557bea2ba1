package stub

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// Flavour is which configuration a cluster's DNS takes an entry in.
type Flavour string

// The flavours.
const (
	Corefile Flavour = "corefile" // ConfigMap coredns, key Corefile (kubeadm and most others)
	// ConfigMap coredns-custom, a key of the deployment's own (learn.microsoft.com, "Customize CoreDNS with Azure
	// Kubernetes Service")
	AKS Flavour = "aks"
	// the add-on's configuration values, as text (docs.aws.amazon.com, "Managing the CoreDNS Amazon EKS add-on")
	EKS     Flavour = "eks"
	KubeDNS Flavour = "kube-dns" // ConfigMap kube-dns, key stubDomains (cloud.google.com, "Using kube-dns")
	// DNSOperator is OpenShift's resource dns.operator/default (docs.openshift.com, "Using DNS forwarding").
	DNSOperator Flavour = "openshift"
	// CloudDNS is a forwarding zone of Cloud DNS, for clusters of GKE whose ConfigMap kube-dns is Google's (Autopilot).
	CloudDNS Flavour = "cloud-dns"
	// Route53 is a Route 53 Resolver forwarding rule, for EKS Auto Mode, whose nodes do not read ConfigMap coredns.
	Route53 Flavour = "route53"
)

// Flavours are all of them.
func Flavours() []Flavour {
	return []Flavour{Corefile, AKS, EKS, KubeDNS, DNSOperator, CloudDNS, Route53}
}

// IsPrinted tells that people carry the configuration to where it belongs: something else writes it into the cluster, or it is not there.
func (f Flavour) IsPrinted() bool {
	return f == EKS || f == DNSOperator || f == CloudDNS || f == Route53
}

// The keys of the ConfigMaps.
const (
	CorefileKey    = "Corefile"
	StubDomainsKey = "stubDomains"
	// ValuesKey is no ConfigMap's: it holds the add-on's configuration values.
	ValuesKey = "configurationValues"
)

// State is how an entry stands in a configuration.
type State string

// The states.
const (
	Present  State = "present"  // as it should be
	Absent   State = "absent"   // never made, or taken out, as by an upgrade of an add-on
	Outdated State = "outdated" // as quorate wrote it, and something else is wanted now
	Edited   State = "edited"   // changed by another hand
	Foreign  State = "foreign"  // something of others stands in its way
	// Unseen is a configuration outside of the cluster, which does not show it.
	Unseen State = "unseen"
	// Unreadable is a configuration that cannot be understood, so that nothing may be added to it.
	Unreadable State = "unreadable"
)

// Config is one ConfigMap, or what stands in for one.
type Config struct {
	Object      string            // what to call it
	Data        map[string]string // nil: it does not exist
	Annotations map[string]string
}

// Input is what an edit follows from.
type Input struct {
	Flavour Flavour
	Entry   Entry
	// Main is the ConfigMap of CoreDNS or kube-dns. For EKS it holds ValuesKey, and CorefileKey where
	// the live Corefile is known: values that have none begin with that.
	Main Config
	// Custom is AKS's coredns-custom.
	Custom Config
	// Around is what else answers the cluster's pods.
	Around Surroundings
	// Own are the addresses of the cluster's own DNS.
	Own []netip.AddrPort
	// Remove takes the entry out.
	Remove bool
	// Force overwrites what was changed by another hand within the entry, and hides what others answer for a zone above.
	Force bool
}

// Plan is the edit that puts the entry into a configuration, or takes it out. An error is of a
// configuration that cannot be understood.
func Plan(in Input) (Edit, error) {
	in.Entry.hides = in.Force
	edit, err := in.plan()
	if err == nil && edit.Refusal == nil && !in.Remove {
		edit.Notes = append(edit.Notes, in.Around.notes(in.Flavour, in.Entry)...)
	}
	return edit, err
}

func (in Input) plan() (Edit, error) {
	switch in.Flavour {
	case Corefile:
		return in.planKey(in.Main, CorefileKey, in.Main)
	case AKS:
		return in.planKey(in.Custom, "quorate-"+in.Entry.Deployment+".server", in.Main)
	case EKS:
		return in.planValues()
	case KubeDNS:
		edit, err := in.planStubDomains()
		if err == nil && !in.Remove && in.Around.CloudDNS() {
			if _, why := forwardingTargets(in.Entry); why != nil {
				edit.refuse(edit.State, why)
			}
		}
		return edit, err
	case DNSOperator:
		return in.planOperator()
	case CloudDNS:
		return in.planForwardingZone()
	case Route53:
		return in.planResolverRule(), nil
	}
	return Edit{}, fmt.Errorf("unknown cluster DNS flavour %q", in.Flavour)
}

// Detect tells the flavour from what is there: coredns is the ConfigMap of that name with its labels, kubeDNS tells
// whether there is one of kube-dns.
func Detect(coredns Config, labels map[string]string, kubeDNS bool) (Flavour, error) {
	text, exists := coredns.Data[CorefileKey]
	switch {
	case exists && importsCustom(text):
		return AKS, nil
	case exists && (labels["eks.amazonaws.com/component"] != ""):
		return EKS, nil
	case exists:
		return Corefile, nil
	case kubeDNS:
		return KubeDNS, nil
	}
	return "", errors.New("cannot detect the cluster DNS: found neither ConfigMap coredns with a Corefile nor ConfigMap kube-dns. " +
		"Specify the ConfigMap with --config-map, or the type of cluster DNS with --flavour")
}

// customServers is what the Corefile of AKS imports outside of its blocks, as do those of k3s and Gardener.
const customServers = "custom/*.server"

// importsCustom tells whether a Corefile reads the keys of coredns-custom; one that cannot be understood does not.
func importsCustom(text string) bool {
	c, err := parseCorefile(text)
	return err == nil && slices.ContainsFunc(c.imports, func(d directive) bool {
		return len(d.args) == 1 && strings.HasSuffix(d.args[0], customServers)
	})
}

// planKey edits the text of one key, in a CoreDNS whose Corefile is main's.
func (in Input) planKey(config Config, key string, main Config) (Edit, error) {
	text, existed := config.Data[key]
	edit := Edit{Object: config.Object, Key: key, Before: text, Existed: existed}
	corefile, ok := main.Data[CorefileKey]
	if !ok {
		return edit, fmt.Errorf("%s contains no %s", main.Object, CorefileKey)
	}
	c, host, err := in.host(main.Object+" "+CorefileKey, corefile)
	if err != nil {
		return edit, err
	}
	edit.Restart = !c.reloads()
	if !in.Remove {
		if err := in.others(&edit, c, host); err != nil {
			return edit, err
		}
	}
	after, err := in.planText(&edit, config.Object+" "+key, text, host)
	edit.After, edit.Exists = after, existed
	if in.Flavour == AKS { // the key is the entry's alone
		edit.Exists = after != ""
	}
	return edit, err
}

// others looks for conflicts in the texts beside the one that is edited, which CoreDNS reads as one with it.
func (in Input) others(edit *Edit, main *corefile, h Host) error {
	imported := importsCustom(main.data)
	var problems error
	if in.Flavour == AKS {
		where := in.Main.Object + " " + CorefileKey
		if !imported {
			return fmt.Errorf("%s does not import %s, so CoreDNS would ignore a stub entry in ConfigMap coredns-custom. Re-run without "+
				"--flavour to detect the cluster's DNS setup automatically", where, customServers)
		}
		_, err := main.conflicts(where, in.Entry, nil, h.Port)
		problems = errors.Join(err, main.openEnded(where))
	}
	for _, key := range slices.Sorted(maps.Keys(in.Custom.Data)) {
		if !imported || in.Flavour == AKS && key == edit.Key || !strings.HasSuffix(key, ".server") {
			continue
		}
		where := in.Custom.Object + " " + key
		c, err := parseIn(where, in.Custom.Data[key])
		if err != nil {
			return err
		}
		notes, err := c.conflicts(where, in.Entry, nil, h.Port)
		edit.Notes = append(edit.Notes, notes...)
		problems = errors.Join(problems, err, c.openEnded(where))
	}
	if problems != nil {
		edit.refuse(Foreign, problems)
	}
	return nil
}

func parseIn(where, text string) (*corefile, error) {
	c, err := parseCorefile(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", where, err)
	}
	return c, nil
}

// host reads the Corefile that the entry is for. How it listens does not matter for taking the entry out.
func (in Input) host(where, text string) (*corefile, Host, error) {
	c, err := parseIn(where, text)
	if err != nil {
		return nil, Host{}, err
	}
	h, err := c.host()
	if err != nil && !in.Remove {
		return nil, h, fmt.Errorf("%s: %w", where, err)
	}
	return c, h, nil
}

// planText edits the text of a Corefile, or a part of one, and finds its state.
func (in Input) planText(edit *Edit, where, text string, h Host) (string, error) {
	c, err := parseIn(where, text)
	if err != nil {
		return text, err
	}
	body := in.Entry.body(h)
	own, err := c.own(in.Entry.Deployment, body)
	if err != nil {
		return text, fmt.Errorf("%s: %w", where, err)
	}
	if edit.Refusal == nil {
		edit.State, edit.Why = stateOf(own, body)
	}
	if own != nil && own.edited != "" && !in.Force {
		edit.refuse(Edited, &EditedError{Where: fmt.Sprintf("%s, line %d", where, own.line), Why: own.edited})
	}
	notes, err := c.conflicts(where, in.Entry, own, h.Port)
	if in.Remove {
		return edit.without(c, own, err), nil
	}
	edit.Notes = slices.Concat(edit.Notes, notes, in.Entry.within())
	if err != nil {
		edit.refuse(Foreign, err)
	}
	if err := errors.Join(c.openEnded(where), in.Entry.itself(h, in.Own)); err != nil {
		edit.refuse(Foreign, err)
	}
	if edit.Refusal != nil {
		return text, nil
	}
	after := c.insert(in.Entry.Deployment, body, own)
	return after, in.check(where, after, body)
}

func stateOf(own *fragment, body string) (State, string) {
	switch {
	case own == nil:
		return Absent, ""
	case own.edited != "":
		return Edited, own.edited
	case own.bare:
		return Outdated, "the comments that mark quorate's stub entry are missing. `kubeadm upgrade` removes such comments when it " +
			"migrates the Corefile"
	case strings.ReplaceAll(own.body, "\r\n", "\n") != body:
		return Outdated, "the stub entry was generated from an earlier version of the topology or the state ConfigMap"
	}
	return Present, ""
}

// check reads the result again: a fragment that is not found in it as it was meant must not be written.
func (in Input) check(where, after, body string) error {
	c, err := parseIn(where, after)
	if err != nil {
		return fmt.Errorf("internal error: the generated configuration cannot be parsed: %w. Report this bug in quorate", err)
	}
	own, err := c.find(in.Entry.Deployment)
	switch {
	case err != nil:
		return fmt.Errorf("%s: internal error: the stub entry is missing from the generated configuration (%w). Report this bug", where,
			err)
	case own == nil, own.edited != "", strings.ReplaceAll(own.body, "\r\n", "\n") != body:
		return fmt.Errorf("%s: internal error: the stub entry is missing or incorrect in the generated configuration. Report this bug",
			where)
	}
	return nil
}
