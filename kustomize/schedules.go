package kustomize

import (
	"cmp"
	"embed"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"text/template"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/schedules"
)

// scheduleTemplates are the manifests of the schedules and the monitor. They are executed with scheduleValues.
//
//go:embed schedules
var scheduleTemplates embed.FS

// The components of an overlay with schedules. Its own namespace field would also move their objects, so the first sets the namespace of
// the database's objects instead, before the second adds any.
const namespaceDir, schedulesDir = "namespace", "schedules"

type scheduleValues struct {
	// Task is the one that is being rendered.
	schedules.Task
	Tasks []schedules.Task

	Header, Deployment, Cluster, Image, TimeZone, CredentialsDir string
	// Database, Jobs and Scratch are the namespaces.
	Database, Jobs, Scratch string
	Peers                   []string // the other clusters
	// Pods are the replicas' pods, and Subresources what the profile's commands need of them.
	Pods, Subresources []string
	Pools              []string
	// These name objects of the deployment. Each is empty if there is none.
	State, Generated, Archive, Proxies, Drills, Probe, Certificates, CA, Webhook, WebhookSecret, WebhookConfiguration string
	// CertificateSecrets are read by a renewal, and ReplicaSecrets also written.
	CertificateSecrets, ReplicaSecrets []string
	PodMonitor                         *regions.PodMonitor
	RefreshInterval                    time.Duration
	OpenShift, OwnProfile, HasPolicies bool
}

func renderSchedules(files map[string][]byte, dir string, t *regions.Topology, p profiles.Profile, c regions.Cluster) error {
	if len(schedules.Tasks(t)) == 0 {
		return nil
	}
	templates, err := template.New("").Option("missingkey=error").Funcs(template.FuncMap{
		"json": encodeJSON, "literal": withoutExpansion, "object": schedules.ObjectName, "peer": schedules.PeerAccount,
		"role": schedules.RoleName, "clusterScoped": schedules.ClusterScopedName, "list": func(values ...any) []any { return values },
	}).ParseFS(scheduleTemplates, "schedules/*")
	if err != nil {
		return err
	}
	v := newScheduleValues(t, p, c)
	render := func(name, file string) {
		data, failed := executeTemplate(templates.Lookup(name), v)
		files[path.Join(dir, file)], err = data, errors.Join(err, failed)
	}
	render("namespace.yaml", namespaceDir+"/kustomization.yaml")
	render("kustomization.yaml", schedulesDir+"/kustomization.yaml")
	render("shared.yaml", schedulesDir+"/shared.yaml")
	for _, v.Task = range v.Tasks {
		render("task.yaml", schedulesDir+"/"+v.Name+".yaml")
	}
	if v.OwnProfile {
		files[path.Join(dir, schedulesDir, profiles.FileName)] = t.ProfileSource.Definition
	}
	return err
}

// checkNamespaces rejects a component's object in another namespace. Only an overlay without schedules moves it into the database's.
func checkNamespaces(t *regions.Topology, c regions.Cluster, objects []map[string]any) (errs []error) {
	allowed := []string{"", c.Namespace, schedules.Namespace(t.Metadata.Name), schedules.ScratchNamespace(t.Metadata.Name)}
	for _, o := range objects {
		if namespace, _ := nestedField(o, "metadata", "namespace").(string); t.HasSchedules() && !slices.Contains(allowed, namespace) {
			errs = append(errs, fmt.Errorf("%v %s is in namespace %q. Remove its metadata.namespace to keep it in the database's",
				o["kind"], objectName(o), namespace))
		}
	}
	return errs
}

func newScheduleValues(t *regions.Topology, p profiles.Profile, c regions.Cluster) scheduleValues {
	name, clusters := t.Metadata.Name, regions.ClusterNames(regions.WithoutRemovedClusters(t))
	v := scheduleValues{
		Tasks: schedules.Tasks(t), Header: generatedFileHeader(t), Deployment: name, Cluster: c.Name, Image: t.HelperImage(),
		TimeZone: cmp.Or(cmp.Or(t.Spec.Schedules, &regions.Schedules{}).TimeZone, "Etc/UTC"), CredentialsDir: regions.CredentialsDir,
		Database: c.Namespace, Jobs: schedules.Namespace(name), Scratch: schedules.ScratchNamespace(name),
		Peers: lists.SortedUnique(lists.Difference(clusters, []string{c.Name})), Subresources: commandSubresources(p),
		Pools: lists.Map(t.Pools(c), func(pool regions.PoolSize) string { return pool.Name }),
		State: regions.StateConfigMapName(name), Drills: regions.DrillObjectName(name), Probe: regions.DrillProbeName(name),
		Archive:    cmp.Or(t.Spec.Archive, &regions.Archive{}).Secret,
		PodMonitor: cmp.Or(t.Spec.Monitor, &regions.Monitor{}).PodMonitor,
		// Every cluster's monitor queries every replica.
		RefreshInterval: min(max(30*time.Second, time.Duration(len(clusters))*10*time.Second), 2*time.Minute),
		OpenShift:       t.Spec.PodSecurity == regions.PodSecurityOpenShift, OwnProfile: t.ProfileSource != nil,
		HasPolicies: !regions.RejectsPreStopSleep(t.Spec.MinKubernetesVersion), // ValidatingAdmissionPolicy is stable since 1.30 too
	}
	for _, r := range t.Replicas() {
		if r.ID.Cluster == c.Name {
			v.Pods = append(v.Pods, r.ID.Pod())
		}
	}
	if len(p.GeneratedSecrets) > 0 {
		v.Generated = regions.GeneratedSecretName(name)
	}
	if t.Spec.Endpoints != nil {
		v.Proxies = regions.ProxyName(name)
	}
	if t.Spec.EvictionWebhook != nil {
		v.Webhook, v.WebhookSecret = regions.EvictionWebhookName(name), drains.SecretName(name)
		v.WebhookConfiguration = drains.QualifiedName(name, c.Namespace)
	}
	v.addCertificates(t)
	return v
}

func (v *scheduleValues) addCertificates(t *regions.Topology) {
	if !t.MountsCertificates() {
		return
	}
	v.Certificates = regions.CertificatesName(v.Deployment)
	v.CertificateSecrets = append(certificates.CertManagerSecretNames(t), v.Certificates)
	if t.IssuesCertificates() || t.UsesCertManager() {
		v.ReplicaSecrets = []string{v.Certificates}
	}
	if regions.DistributesCertificates(t) {
		for _, f := range t.ProfileFacts().Certificates.Issued {
			v.ReplicaSecrets = append(v.ReplicaSecrets, regions.IssuedSecretName(v.Deployment, f.File))
		}
	}
	if t.IssuesCertificates() && slices.Contains(t.CAClusters(), v.Cluster) {
		v.CA = regions.CASecretName(v.Deployment)
	}
}

// Labels returns the labels of the task's objects, or of the shared ones.
func (v scheduleValues) Labels() map[string]string {
	labels := map[string]string{"app.kubernetes.io/instance": v.Deployment, "app.kubernetes.io/managed-by": "quorate"}
	if v.Name != "" {
		maps.Copy(labels, v.Selector())
	}
	return labels
}

// Selector returns the labels of the task's pods.
func (v scheduleValues) Selector() map[string]string {
	component := schedules.Component
	if v.Name == schedules.Monitor {
		component = schedules.MonitorComponent
	}
	return map[string]string{
		"app.kubernetes.io/name": "quorate-" + component, "app.kubernetes.io/instance": v.Deployment,
		"app.kubernetes.io/component": component, schedules.TaskLabel: v.Name,
	}
}

// RestoreDrills returns the names of the tasks that create a scratch volume.
func (v scheduleValues) RestoreDrills() []string {
	return lists.Map(lists.Filter(v.Tasks, schedules.Task.IsRestoreDrill), func(k schedules.Task) string { return k.Name })
}

// encodeJSON returns a YAML flow value.
func encodeJSON(value any) (string, error) {
	var out strings.Builder
	encoder := json.NewEncoder(&out)
	encoder.SetEscapeHTML(false)
	err := encoder.Encode(value)
	return strings.TrimSpace(out.String()), err
}

// withoutExpansion keeps the kubelet from expanding $(NAME) and $$ in an argument.
func withoutExpansion(argument string) string { return strings.ReplaceAll(argument, "$", "$$") }
