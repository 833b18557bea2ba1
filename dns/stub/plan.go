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

// IsAppliedManually reports whether quorate only prints the configuration, because another controller manages it or it is outside the
// cluster.
func (f Flavour) IsAppliedManually() bool {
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
	// Unobservable means that the configuration is outside the cluster.
	Unobservable State = "unseen"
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
	Around Platform
	// Own lists the addresses of the cluster's own DNS.
	Own []netip.AddrPort
	// Remove removes the entry instead of adding it.
	Remove bool
	// Force overwrites external edits to the entry, and allows shadowing records of a parent zone.
	Force bool
}

// Plan returns the edit that adds or removes the entry. An error means that the configuration is missing or cannot be parsed.
func Plan(in Input) (Edit, error) {
	in.Entry.allowShadowing = in.Force
	edit, err := in.planForFlavour()
	if err == nil && edit.Refusal == nil && !in.Remove {
		edit.Notes = append(edit.Notes, in.Around.setupNotes(in.Flavour, in.Entry)...)
	}
	return edit, err
}

func (in Input) planForFlavour() (Edit, error) {
	switch in.Flavour {
	case Corefile:
		return in.planConfigMapKey(in.Main, CorefileKey, in.Main)
	case AKS:
		return in.planConfigMapKey(in.Custom, "quorate-"+in.Entry.Deployment+".server", in.Main)
	case EKS:
		return in.planEKSValues()
	case KubeDNS:
		edit, err := in.planStubDomains()
		if err == nil && !in.Remove && in.Around.UsesCloudDNS() {
			if _, why := cloudDNSForwardingTargets(in.Entry); why != nil {
				edit.addRefusal(edit.State, why)
			}
		}
		return edit, err
	case DNSOperator:
		return in.planOpenShiftOperator()
	case CloudDNS:
		return in.planCloudDNSForwardingZone()
	case Route53:
		return in.planRoute53ResolverRule(), nil
	}
	return Edit{}, fmt.Errorf("unknown cluster DNS flavour %q", in.Flavour)
}

// DetectFlavour detects the flavour from ConfigMap coredns, its labels, and whether ConfigMap kube-dns exists.
func DetectFlavour(coredns Config, labels map[string]string, kubeDNS bool) (Flavour, error) {
	text, exists := coredns.Data[CorefileKey]
	switch {
	case exists && importsCustomServers(text):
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

// customServerImport is the top-level import in the Corefiles of AKS, k3s and Gardener.
const customServerImport = "custom/*.server"

// importsCustomServers reports whether a valid Corefile imports the server keys of coredns-custom.
func importsCustomServers(text string) bool {
	c, err := parseCorefile(text)
	return err == nil && slices.ContainsFunc(c.imports, func(d pluginDirective) bool {
		return len(d.args) == 1 && strings.HasSuffix(d.args[0], customServerImport)
	})
}

// planConfigMapKey edits one key of config. main holds the Corefile that CoreDNS loads.
func (in Input) planConfigMapKey(config Config, key string, main Config) (Edit, error) {
	text, existed := config.Data[key]
	edit := Edit{Object: config.Object, Key: key, Before: text, Existed: existed}
	corefile, ok := main.Data[CorefileKey]
	if !ok {
		return edit, fmt.Errorf("%s contains no %s", main.Object, CorefileKey)
	}
	c, settings, err := in.parseMainCorefile(describeKey(main.Object, CorefileKey), corefile)
	if err != nil {
		return edit, err
	}
	edit.Restart = !c.hasReloadEnabled()
	if !in.Remove {
		if err := in.checkRelatedConfigs(&edit, c, settings); err != nil {
			return edit, err
		}
	}
	after, err := in.planCorefileText(&edit, describeKey(config.Object, key), text, settings)
	edit.After, edit.Exists = after, existed
	if in.Flavour == AKS { // the key contains only the entry
		edit.Exists = after != ""
	}
	return edit, err
}

// checkRelatedConfigs checks for conflicts in the other texts that CoreDNS loads together with the edited one.
func (in Input) checkRelatedConfigs(edit *Edit, main *corefile, h CoreDNSSettings) error {
	imported := importsCustomServers(main.data)
	var problems error
	if in.Flavour == AKS {
		where := in.Main.Object + " " + CorefileKey
		if !imported {
			return fmt.Errorf("%s does not import %s, so CoreDNS would ignore the rule that forwards the database's DNS zone (the stub "+
				"entry) in ConfigMap coredns-custom. Re-run without --flavour to detect the cluster's DNS setup automatically", where,
				customServerImport)
		}
		_, err := main.findConflicts(where, in.Entry, nil, h.Port)
		problems = errors.Join(err, main.checkAppendable(where))
	}
	for _, key := range slices.Sorted(maps.Keys(in.Custom.Data)) {
		if !imported || in.Flavour == AKS && key == edit.Key || !strings.HasSuffix(key, ".server") {
			continue
		}
		where := in.Custom.Object + " " + key
		c, err := parseCorefileAt(where, in.Custom.Data[key])
		if err != nil {
			return err
		}
		notes, err := c.findConflicts(where, in.Entry, nil, h.Port)
		edit.Notes = append(edit.Notes, notes...)
		problems = errors.Join(problems, err, c.checkAppendable(where))
	}
	if problems != nil {
		edit.addRefusal(Foreign, problems)
	}
	return nil
}

// describeKey omits the key if the object is a file that is named after it.
func describeKey(object, key string) string {
	if strings.Contains(object, key) {
		return object
	}
	return object + " " + key
}

func parseCorefileAt(where, text string) (*corefile, error) {
	c, err := parseCorefile(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", where, err)
	}
	return c, nil
}

// parseMainCorefile ignores errors in the listen settings when the entry is being removed.
func (in Input) parseMainCorefile(where, text string) (*corefile, CoreDNSSettings, error) {
	c, err := parseCorefileAt(where, text)
	if err != nil {
		return nil, CoreDNSSettings{}, err
	}
	h, err := c.serverSettings()
	if err != nil && !in.Remove {
		return nil, h, fmt.Errorf("%s: %w", where, err)
	}
	return c, h, nil
}

// planCorefileText edits a Corefile or an imported part of one, and sets the edit's state.
func (in Input) planCorefileText(edit *Edit, where, text string, h CoreDNSSettings) (string, error) {
	c, err := parseCorefileAt(where, text)
	if err != nil {
		return text, err
	}
	body := in.Entry.renderServerBlocks(h)
	own, err := c.findFragment(in.Entry.Deployment, body)
	if err != nil {
		return text, fmt.Errorf("%s: %w", where, err)
	}
	if edit.Refusal == nil {
		edit.State, edit.Why = fragmentState(own, body)
	}
	if own != nil && own.editReason != "" && !in.Force {
		edit.addRefusal(Edited, &ExternalEditError{Where: fmt.Sprintf("%s, line %d", where, own.line), Why: own.editReason})
	}
	notes, err := c.findConflicts(where, in.Entry, own, h.Port)
	if in.Remove {
		return edit.textWithoutEntry(c, own, err), nil
	}
	edit.Notes = slices.Concat(edit.Notes, notes, in.Entry.loopbackWarnings())
	if err != nil {
		edit.addRefusal(Foreign, err)
	}
	if err := errors.Join(c.checkAppendable(where), in.Entry.checkNotForwardingToSelf(h, in.Own)); err != nil {
		edit.addRefusal(Foreign, err)
	}
	if edit.Refusal != nil {
		return text, nil
	}
	after := c.upsertFragment(in.Entry.Deployment, body, own)
	return after, in.verifyGeneratedCorefile(where, after, body)
}

func fragmentState(own *managedFragment, body string) (State, string) {
	switch {
	case own == nil:
		return Absent, ""
	case own.editReason != "":
		return Edited, own.editReason
	case own.markersMissing:
		return Outdated, "the comments that mark quorate's stub entry are missing. `kubeadm upgrade` removes such comments when it " +
			"migrates the Corefile"
	case strings.ReplaceAll(own.body, "\r\n", "\n") != body:
		return Outdated, "quorate's DNS forwarding rule (the stub entry) was generated from an earlier version of the topology or the " +
			"state ConfigMap"
	}
	return Present, ""
}

// verifyGeneratedCorefile parses the result and checks that it contains the intended fragment.
func (in Input) verifyGeneratedCorefile(where, after, body string) error {
	c, err := parseCorefileAt(where, after)
	if err != nil {
		return fmt.Errorf("internal error: the generated configuration cannot be parsed: %w. Report this bug in quorate", err)
	}
	own, err := c.findMarkedFragment(in.Entry.Deployment)
	switch {
	case err != nil:
		return fmt.Errorf("%s: internal error: the stub entry is missing from the generated configuration (%w). Report this bug", where,
			err)
	case own == nil, own.editReason != "", strings.ReplaceAll(own.body, "\r\n", "\n") != body:
		return fmt.Errorf("%s: internal error: the stub entry is missing or incorrect in the generated configuration. Report this bug",
			where)
	}
	return nil
}
