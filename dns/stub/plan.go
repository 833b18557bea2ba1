package stub

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
)

// Flavour is a type of cluster DNS configuration.
type Flavour string

// The flavours.
const (
	Corefile Flavour = "corefile" // ConfigMap coredns, key Corefile (kubeadm and most others)
	// AKS uses a per-deployment key in ConfigMap coredns-custom (learn.microsoft.com, "Customize CoreDNS with Azure Kubernetes Service").
	AKS Flavour = "aks"
	// EKS uses the add-on's configuration values (docs.aws.amazon.com, "Managing the CoreDNS Amazon EKS add-on").
	EKS     Flavour = "eks"
	KubeDNS Flavour = "kube-dns" // ConfigMap kube-dns, key stubDomains (cloud.google.com, "Using kube-dns")
	// DNSOperator is OpenShift's resource dns.operator/default (docs.openshift.com, "Using DNS forwarding").
	DNSOperator Flavour = "openshift"
	// CloudDNS is a Cloud DNS forwarding zone, for GKE Autopilot, where Google manages ConfigMap kube-dns.
	CloudDNS Flavour = "cloud-dns"
	// Route53 is a Route 53 Resolver forwarding rule, for EKS Auto Mode, whose nodes do not read ConfigMap coredns.
	Route53 Flavour = "route53"
)

// Flavours returns all flavours.
func Flavours() []Flavour {
	return []Flavour{Corefile, AKS, EKS, KubeDNS, DNSOperator, CloudDNS, Route53}
}

// IsPrinted reports whether quorate only prints the configuration, because another controller manages it or it is outside the cluster.
func (f Flavour) IsPrinted() bool {
	return f == EKS || f == DNSOperator || f == CloudDNS || f == Route53
}

// The keys of the ConfigMaps.
const (
	CorefileKey    = "Corefile"
	StubDomainsKey = "stubDomains"
	// ValuesKey is a pseudo-key for the EKS add-on's configuration values.
	ValuesKey = "configurationValues"
)

// State is the state of an entry in a configuration.
type State string

// The states.
const (
	Present  State = "present"  // up to date
	Absent   State = "absent"   // never added, or removed, for example by an add-on upgrade
	Outdated State = "outdated" // unmodified, but different from the desired entry
	Edited   State = "edited"   // modified outside quorate
	Foreign  State = "foreign"  // conflicts with other configuration
	// Unseen means that the configuration is outside the cluster.
	Unseen State = "unseen"
	// Unreadable means that the configuration cannot be parsed, so it cannot be edited.
	Unreadable State = "unreadable"
)

// Config is a ConfigMap or equivalent configuration.
type Config struct {
	Object      string            // display name
	Data        map[string]string // nil if it does not exist
	Annotations map[string]string
}

// Input is the input of Plan.
type Input struct {
	Flavour Flavour
	Entry   Entry
	// Main is the ConfigMap of CoreDNS or kube-dns. For EKS it holds ValuesKey and, if known, the live Corefile under CorefileKey, which
	// is the starting point if the values have none.
	Main Config
	// Custom is AKS's coredns-custom.
	Custom Config
	// Around describes the cluster's other DNS components.
	Around Surroundings
	// Own lists the addresses of the cluster's own DNS.
	Own []netip.AddrPort
	// Remove removes the entry instead of adding it.
	Remove bool
	// Force overwrites external edits to the entry, and allows shadowing records of a parent zone.
	Force bool
}

// Plan returns the edit that adds or removes the entry. An error means that the configuration is missing or cannot be parsed.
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

// Detect detects the flavour from ConfigMap coredns, its labels, and whether ConfigMap kube-dns exists.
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

// customServers is the top-level import in the Corefiles of AKS, k3s and Gardener.
const customServers = "custom/*.server"

// importsCustom reports whether a valid Corefile imports the server keys of coredns-custom.
func importsCustom(text string) bool {
	c, err := parseCorefile(text)
	return err == nil && slices.ContainsFunc(c.imports, func(d directive) bool {
		return len(d.args) == 1 && strings.HasSuffix(d.args[0], customServers)
	})
}

// planKey edits one key of config. main holds the Corefile that CoreDNS loads.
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
	if in.Flavour == AKS { // the key contains only the entry
		edit.Exists = after != ""
	}
	return edit, err
}

// others checks for conflicts in the other texts that CoreDNS loads together with the edited one.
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

// host ignores errors in the listen settings when the entry is being removed.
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

// planText edits a Corefile or an imported part of one, and sets the edit's state.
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

// check parses the result and checks that it contains the intended fragment.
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
