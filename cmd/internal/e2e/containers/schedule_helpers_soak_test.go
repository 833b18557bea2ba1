//go:build soak

package containers

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"gotest.tools/v3/assert"
	authenticationv1 "k8s.io/api/authentication/v1"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/regions"
)

const (
	// never is the cron expression of a schedule that a test starts by hand.
	never = "0 0 29 2 *"
	// jobTimeout covers two periods of a test's schedules, and the work.
	jobTimeout = 10 * time.Minute
)

// scheduled is a deployment with spec.schedules.
type scheduled struct{ *etcdDeployment }

type scheduleHealth struct {
	Name, State, Problem, Skipped string
	LastSuccess                   time.Time `json:"last_success"`
	NextRun                       time.Time `json:"next_run"`
}

func (d scheduled) jobsNamespace() string { return "quorate-" + d.settings.Name + "-jobs" }

func (d scheduled) inJobs(cluster string, args ...string) string {
	d.t.Helper()
	return d.mustKubectl(cluster, append([]string{"-n", d.jobsNamespace()}, args...)...)
}

// removeSchedules keeps the Jobs from running during the next test.
func (d scheduled) removeSchedules() { d.deleteNamespace(d.jobsNamespace()) }

func (d scheduled) health() []scheduleHealth {
	var status struct{ Schedules []scheduleHealth }
	r := d.run("status", "--output", "json", "--timeout", "20s")
	assert.NilError(d.t, json.Unmarshal([]byte(r.Stdout), &status), r.Stderr)
	return status.Schedules
}

func (d scheduled) states() map[string]string {
	out := map[string]string{}
	for _, h := range d.health() {
		out[h.Name] = h.State
	}
	return out
}

func (d scheduled) jobLogs(clusters ...string) (text string) {
	for _, cluster := range clusters {
		for _, args := range []string{"get pods", "logs -l quorate.dev/task --all-containers --ignore-errors --prefix --tail 40"} {
			r := d.sandbox.kubectl(d.t, cluster, strings.Fields("--request-timeout 10s -n "+d.jobsNamespace()+" "+args)...)
			text += "\n" + cluster + ":\n" + r.Stdout + r.Stderr
		}
	}
	return text
}

func (d scheduled) waitForSchedule(name, what string, holds func(scheduleHealth) bool) {
	d.t.Helper()
	began := time.Now()
	for all := d.health(); !slices.ContainsFunc(all, func(h scheduleHealth) bool { return h.Name == name && holds(h) }); all = d.health() {
		if time.Since(began) > jobTimeout {
			d.t.Fatalf("waited %s until %s: %+v\n%s", jobTimeout, what, all, d.jobLogs(clusterNames...))
		}
		time.Sleep(10 * time.Second) // a status queries every replica
	}
	d.t.Logf("after %s, %s", time.Since(began).Round(time.Second), what)
}

func (d scheduled) waitForSuccess(since time.Time, names ...string) {
	d.t.Helper()
	for _, name := range names {
		d.waitForSchedule(name, name+" has succeeded", func(h scheduleHealth) bool {
			return h.State == "ok" && h.LastSuccess.After(since) && h.NextRun.After(h.LastSuccess)
		})
	}
}

func (d scheduled) setSuspended(name string, on bool) {
	for _, cluster := range clusterNames {
		d.inJobs(cluster, "patch", "cronjob", "quorate-"+name, "-p", fmt.Sprintf(`{"spec":{"suspend":%t}}`, on))
	}
}

// runNow starts a Job as the runbook does, and returns its exit code.
func (d scheduled) runNow(cluster, name string) (exitCode string) {
	d.t.Helper()
	job := "manual-" + strings.ToLower(rand.Text()[:6])
	d.inJobs(cluster, "create", "job", job, "--from", "cronjob/quorate-"+name)
	eventuallyWithin(d.t, jobTimeout, "Job "+name+" has finished", func() string {
		exitCode = d.inJobs(cluster, "get", "pods", "-l", "job-name="+job, "-o",
			"jsonpath={.items[*].status.containerStatuses[0].state.terminated.exitCode}")
		return map[bool]string{true: "it is running"}[exitCode == ""]
	})
	d.t.Log(d.inJobs(cluster, "logs", "job/"+job, "--all-containers"))
	return exitCode
}

// stealToken returns a client for the cluster target, with the token that a task in holder has for it.
func (d scheduled) stealToken(task, holder, target string) kubernetes.Interface {
	secret, err := d.sandbox.clients[holder].CoreV1().Secrets(d.jobsNamespace()).Get(d.t.Context(), "quorate-"+task, metav1.GetOptions{})
	assert.NilError(d.t, err)
	config, err := clientcmd.NewNonInteractiveDeferredLoadingClientConfig(
		&clientcmd.ClientConfigLoadingRules{ExplicitPath: d.sandbox.kubeconfig},
		&clientcmd.ConfigOverrides{CurrentContext: target}).ClientConfig()
	assert.NilError(d.t, err)
	config = rest.AnonymousClientConfig(config)
	config.BearerToken, config.QPS = string(secret.Data[regions.CredentialsTokenKey(target)]), -1
	client, err := kubernetes.NewForConfig(config)
	assert.NilError(d.t, err)
	assert.NilError(d.t, whoAmI(d.t.Context(), client))
	return client
}

func whoAmI(ctx context.Context, client kubernetes.Interface) error {
	_, err := client.AuthenticationV1().SelfSubjectReviews().Create(ctx, &authenticationv1.SelfSubjectReview{}, metav1.CreateOptions{})
	return err
}

func (d scheduled) expectRevoked(client kubernetes.Interface) {
	d.t.Helper()
	eventually(d.t, "the token is rejected", func() string {
		if err := whoAmI(d.t.Context(), client); !apierrors.IsUnauthorized(err) {
			return fmt.Sprint("the request ended with ", err)
		}
		return ""
	})
}

// expectOnlyAllowedAccess asks the API server of us1 what the thief of a token from eu1 could do there.
func (d scheduled) expectOnlyAllowedAccess(tasks ...string) {
	d.t.Helper()
	database, jobs, ca := d.settings.Name, d.jobsNamespace(), "quorate-"+d.settings.Name+"-ca"
	for _, task := range tasks {
		thief := d.stealToken(task, "eu1", "us1")
		_, err := thief.CoreV1().Secrets(ca).Get(d.t.Context(), ca, metav1.GetOptions{})
		assert.Check(d.t, apierrors.IsForbidden(err), "%s reads the CA: %v", task, err)
		forbidden := []authorizationv1.ResourceAttributes{
			{Namespace: database, Verb: "create", Resource: "pods", Subresource: "exec", Name: "another-pod"},
			{Namespace: database, Verb: "get", Resource: "secrets", Name: "archive"},
			{Namespace: database, Verb: "get", Resource: "secrets", Name: "quorate-" + database + "-certificates"},
			{Namespace: jobs, Verb: "get", Resource: "secrets", Name: "quorate-renewal"},
			{Namespace: jobs, Verb: "create", Resource: "serviceaccounts", Subresource: "token", Name: "quorate-" + task},
			{Namespace: jobs, Verb: "create", Resource: "serviceaccounts", Subresource: "token", Name: "quorate-" + task + ".ap1"},
		}
		forbidden = append(forbidden, writesOfWorkloadsAndRBAC(database, jobs, "quorate-"+database+"-copy", "")...)
		if task == "monitor" {
			forbidden = append(forbidden,
				authorizationv1.ResourceAttributes{Namespace: database, Verb: "update", Resource: "configmaps", Name: "quorate-" +
					database},
				authorizationv1.ResourceAttributes{Namespace: jobs, Verb: "patch", Resource: "configmaps", Name: "quorate-monitor"})
		}
		for _, request := range forbidden {
			review, err := thief.AuthorizationV1().SelfSubjectAccessReviews().Create(d.t.Context(),
				&authorizationv1.SelfSubjectAccessReview{
					Spec: authorizationv1.SelfSubjectAccessReviewSpec{ResourceAttributes: &request},
				}, metav1.CreateOptions{})
			assert.NilError(d.t, err)
			assert.Check(d.t, !review.Status.Allowed, "%s may %+v", task, request)
		}
		d.expectStateProtected(thief.CoreV1().ConfigMaps(database))
	}
}

func (d scheduled) expectStateProtected(configMaps typedcorev1.ConfigMapInterface) {
	for name, edit := range map[string]func(*corev1.ConfigMap){
		"topologies": func(c *corev1.ConfigMap) { c.BinaryData = nil },
		"added key":  func(c *corev1.ConfigMap) { c.Data["profile.json"] = "{}" },
		"lost key":   func(c *corev1.ConfigMap) { delete(c.Data, "inventory.json") },
		"edited key": func(c *corev1.ConfigMap) { c.Data["database.json"] = "{}" },
		"immutable":  func(c *corev1.ConfigMap) { c.Immutable = new(true) },
		"owner": func(c *corev1.ConfigMap) {
			c.OwnerReferences = []metav1.OwnerReference{{APIVersion: "v1", Kind: "Pod", Name: "gone", UID: "gone"}}
		},
	} {
		state, err := configMaps.Get(d.t.Context(), "quorate-"+d.settings.Name, metav1.GetOptions{})
		assert.NilError(d.t, err)
		edit(state)
		state.ResourceVersion = "" // a Job may be recording its result
		_, err = configMaps.Update(d.t.Context(), state, metav1.UpdateOptions{DryRun: []string{metav1.DryRunAll}})
		assert.Check(d.t, apierrors.IsForbidden(err) || apierrors.IsInvalid(err), "%s: %v", name, err)
	}
}

func writesOfWorkloadsAndRBAC(database string, namespaces ...string) (out []authorizationv1.ResourceAttributes) {
	for _, namespace := range append(namespaces, database) {
		for _, resource := range []string{
			"/pods", "/persistentvolumes", "apps/statefulsets", "apps/deployments", "batch/jobs", "batch/cronjobs",
			"rbac.authorization.k8s.io/roles", "rbac.authorization.k8s.io/rolebindings", "rbac.authorization.k8s.io/clusterrolebindings",
			"admissionregistration.k8s.io/validatingwebhookconfigurations",
		} {
			group, name, _ := strings.Cut(resource, "/")
			for _, verb := range []string{"create", "patch", "update", "delete"} {
				out = append(out, authorizationv1.ResourceAttributes{
					Namespace: namespace, Verb: verb, Group: group, Resource: name, Name: database,
				})
			}
		}
	}
	return out
}

// ageTokens replaces every token of the schedules with one that was issued almost 24 hours ago, by a provider that allows no more.
func (d scheduled) ageTokens(expires time.Time) {
	const annotation = "quorate.dev/credentials"
	for _, cluster := range clusterNames {
		secrets := d.sandbox.clients[cluster].CoreV1().Secrets(d.jobsNamespace())
		list, err := secrets.List(d.t.Context(), metav1.ListOptions{LabelSelector: "app.kubernetes.io/managed-by=quorate"})
		assert.NilError(d.t, err)
		for _, secret := range list.Items {
			var metadata map[string]map[string]any
			assert.NilError(d.t, json.Unmarshal([]byte(secret.Annotations[annotation]), &metadata))
			for target, entry := range metadata {
				issued, key := expires.Add(-24*time.Hour), regions.CredentialsTokenKey(target)
				secret.Data[key] = subprocess.TokenWithValidity(d.t, d.sandbox.kubeconfig, secret.Data[key], target, issued, expires)
				entry["issued"], entry["expires"] = issued, expires
			}
			encoded, err := json.Marshal(metadata)
			assert.NilError(d.t, err)
			secret.Annotations[annotation] = string(encoded)
			_, err = secrets.Update(d.t.Context(), &secret, metav1.UpdateOptions{})
			assert.NilError(d.t, err)
		}
	}
}
