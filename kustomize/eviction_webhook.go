package kustomize

import (
	"cmp"
	"embed"
	"fmt"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

// webhookTemplates are the manifests of the eviction webhook. They are executed with webhookValues.
//
//go:embed eviction-webhook
var webhookTemplates embed.FS

const webhookDir = "eviction-webhook"

type webhookValues struct {
	Header, Name, Cluster, Namespace, Component         string
	Object, Global                                      string // the names of the namespaced and the cluster-scoped objects
	StateConfigMap, Status, Credentials, CredentialsDir string
	Image, FailurePolicy, Probe                         string
	Match                                               string   // the CEL expression that selects the evictions
	Accounts                                            []string // the ServiceAccounts of the other clusters' webhooks
	// Pods are the members' pods, and Subresources what the profile's commands need of them.
	Pods, Subresources                   []string
	GeneratedSecret                      string // empty if the profile has none
	CertificateSecret                    string // empty unless quorate issues the replicas' certificates
	OpenShift, LoadBalancers, OwnProfile bool
	SleepsWithCommand                    bool // instead of preStop.sleep
}

func renderEvictionWebhook(files map[string][]byte, dir string, t *regions.Topology, p profiles.Profile, c regions.Cluster) error {
	config, name := t.Spec.EvictionWebhook, t.Metadata.Name
	if config == nil {
		return nil
	}
	v := webhookValues{
		Header: generatedFileHeader(t), Name: name, Cluster: c.Name, Namespace: c.Namespace, Component: regions.EvictionWebhookComponent,
		Object: regions.EvictionWebhookName(name), Global: drains.QualifiedName(name, c.Namespace), Probe: drains.ProbeName(name),
		StateConfigMap: regions.StateConfigMapName(name), Status: drains.StatusName(name), Credentials: drains.SecretName(name),
		CredentialsDir: regions.CredentialsDir, Image: config.Image,
		FailurePolicy: cmp.Or(config.FailurePolicy, t.InstalledIn(c.Name, regions.SettingFailurePolicy), "Fail"),
		OpenShift:     t.Spec.PodSecurity == regions.PodSecurityOpenShift, LoadBalancers: t.MayHaveLoadBalancers(),
		OwnProfile: t.ProfileSource != nil, SleepsWithCommand: regions.RejectsPreStopSleep(t.Spec.MinKubernetesVersion),
	}
	patterns := []string{v.Probe}
	for _, pool := range t.Pools(c) {
		if !t.IsReadPool(pool.Name) {
			patterns = append(patterns, strings.ReplaceAll(pool.Name, ".", "[.]")+"-[0-9]+")
		}
	}
	v.Match = fmt.Sprintf("request.namespace == '%s' && request.name.matches('^(%s)$')", c.Namespace, strings.Join(patterns, "|"))
	for _, r := range t.MemberReplicas() {
		if r.ID.Cluster == c.Name {
			v.Pods = append(v.Pods, r.ID.Pod())
		}
	}
	for _, other := range slices.Sorted(slices.Values(regions.ClusterNames(regions.WithoutRemovedClusters(t)))) {
		if other != c.Name {
			v.Accounts = append(v.Accounts, drains.QualifiedName(name, other))
		}
	}
	if len(v.Pods) > 0 { // an empty list of names would allow all pods
		v.Subresources = commandSubresources(p)
	}
	if len(p.GeneratedSecrets) > 0 {
		v.GeneratedSecret = regions.GeneratedSecretName(name)
	}
	if t.MountsCertificates() && !t.HasExternalCertificates() {
		v.CertificateSecret = regions.CertificatesName(name)
	}
	if v.OwnProfile {
		files[path.Join(dir, webhookDir, profiles.FileName)] = t.ProfileSource.Definition
	}
	return renderTemplateDir(files, webhookTemplates, webhookDir, path.Join(dir, webhookDir), v)
}

func commandSubresources(p profiles.Profile) (out []string) {
	p.Client, p.Snapshots = nil, nil
	for _, command := range profiles.Commands(p) {
		if invocation, _ := profiles.ParseCommand(command.Argv); invocation.HTTP == nil { // validated when the profile was loaded
			out = append(out, "pods/exec")
		} else {
			out = append(out, "pods/portforward")
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
