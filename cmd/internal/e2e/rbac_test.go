package e2e

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// grantedRoles holds the roles that `quorate rbac` printed for one cluster.
type grantedRoles struct {
	roles        []*rbacv1.Role
	clusterRoles []*rbacv1.ClusterRole
}

// grantRBACMode creates the objects that `quorate rbac` prints for a user, in all clusters.
func (d *testDeployment) grantRBACMode(mode, user string) map[string]*grantedRoles {
	d.t.Helper()
	out := map[string]*grantedRoles{}
	for _, cluster := range clusterNames {
		out[cluster] = &grantedRoles{}
		printed := d.expectExit(0, "rbac", "--mode", mode, "--user", user, "--cluster", cluster).stdout
		for document := range strings.SplitSeq(printed, "---\n") {
			d.createRBACObject(cluster, document, out[cluster])
		}
	}
	for _, cluster := range clusterNames {
		d.waitForPermissions(cluster, user, true, out[cluster].listPermissions()...)
	}
	return out
}

// waitForPermissions waits until the API server allows or denies all the permissions. Its authorizer sees RBAC changes asynchronously.
func (d *testDeployment) waitForPermissions(cluster, user string, allowed bool, permissions ...regions.Permission) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), waitTimeout)
	defer cancel()
	for _, r := range permissions {
		resource, subresource, _ := strings.Cut(r.Resource, "/")
		review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
			User: user,
			ResourceAttributes: &authorizationv1.ResourceAttributes{
				Verb: r.Verb, Group: r.Group, Resource: resource, Subresource: subresource, Namespace: r.Namespace, Name: r.Name,
			},
		}}
		err := wait.PollUntilContextCancel(ctx, 20*time.Millisecond, true, func(ctx context.Context) (bool, error) {
			got, err := d.sandbox.clients[cluster].AuthorizationV1().SubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
			return err == nil && got.Status.Allowed == allowed, err
		})
		if err != nil {
			d.t.Fatalf("cluster %s: permission of %s to %s: want %t: %v", cluster, user, r, allowed, err)
		}
	}
}

// createNamespaces creates the deployment's namespace in every cluster, which must exist before Roles are created in it.
func (d *testDeployment) createNamespaces() {
	d.t.Helper()
	for _, cluster := range clusterNames {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: d.settings.Name}}
		if _, err := d.sandbox.clients[cluster].CoreV1().Namespaces().Create(d.t.Context(), namespace, metav1.CreateOptions{}); err != nil {
			d.t.Fatal(err)
		}
	}
}

func (d *testDeployment) createRBACObject(cluster, document string, into *grantedRoles) {
	d.t.Helper()
	var head metav1.TypeMeta
	api, ctx := d.sandbox.clients[cluster].RbacV1(), d.t.Context()
	read := func(object any) {
		if err := yaml.UnmarshalStrict([]byte(document), object); err != nil {
			d.t.Fatalf("%v:\n%s", err, document)
		}
	}
	if err := yaml.Unmarshal([]byte(document), &head); err != nil {
		d.t.Fatalf("%v:\n%s", err, document)
	}
	var err error
	switch head.Kind {
	case "Role":
		var object rbacv1.Role
		read(&object)
		into.roles = append(into.roles, &object)
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: object.Namespace}}
		if _, err = d.sandbox.clients[cluster].CoreV1().Namespaces().Create(ctx, namespace, metav1.CreateOptions{}); err != nil {
			assert.Assert(d.t, apierrors.IsAlreadyExists(err), err)
		}
		_, err = api.Roles(object.Namespace).Create(ctx, &object, metav1.CreateOptions{})
	case "ClusterRole":
		var object rbacv1.ClusterRole
		read(&object)
		into.clusterRoles = append(into.clusterRoles, &object)
		_, err = api.ClusterRoles().Create(ctx, &object, metav1.CreateOptions{})
	case "RoleBinding":
		var object rbacv1.RoleBinding
		read(&object)
		_, err = api.RoleBindings(object.Namespace).Create(ctx, &object, metav1.CreateOptions{})
	case "ClusterRoleBinding":
		var object rbacv1.ClusterRoleBinding
		read(&object)
		_, err = api.ClusterRoleBindings().Create(ctx, &object, metav1.CreateOptions{})
	default:
		d.t.Fatalf("unexpected document:\n%s", document)
	}
	if err != nil {
		d.t.Fatal(err)
	}
}

func (g *grantedRoles) listPermissions() []regions.Permission {
	var out []regions.Permission
	add := func(namespace string, rules []rbacv1.PolicyRule) {
		for _, rule := range rules {
			names := rule.ResourceNames
			if len(names) == 0 {
				names = []string{""}
			}
			for _, name := range names {
				for _, verb := range rule.Verbs {
					out = append(out, regions.Permission{
						Verb: verb, Group: rule.APIGroups[0], Resource: rule.Resources[0], Namespace: namespace, Name: name,
					})
				}
			}
		}
	}
	for _, r := range g.roles {
		add(r.Namespace, r.Rules)
	}
	for _, r := range g.clusterRoles {
		add("", r.Rules)
	}
	return out
}

// unusedPermissions returns the printed permissions that no request used. It omits those that only other scenarios need.
func (r *permissionRecorder) unusedPermissions(cluster string, printed []regions.Permission) []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	var out []string
	for _, p := range printed {
		used := p.Verb == "delete" || // objects removed from the overlay; replicas stuck on an old revision
			// the API server itself checks this for WebSocket requests
			(p.Resource == "pods/exec" || p.Resource == "pods/portforward") && p.Verb == "create" ||
			p.Resource == "events" || // read while a pod is missing
			// read if a replica's node is unschedulable (TestUpgradeWaitsForCordonedZone) or its PVC is terminating
			p.Resource == "persistentvolumes" ||
			p.Resource == "pods" && p.Verb == "create" || // a drill's dry run, which must be denied
			p.Resource == "endpointslices" && p.Verb == "list" || // API servers without streaming lists
			p.Resource == "namespaces" && p.Verb == "patch" // dry runs and labels
		for d := range r.used[cluster] {
			used = used || d.Verb == p.Verb && d.Group == p.Group && d.Resource == p.Resource &&
				(p.Namespace == "" || d.Namespace == p.Namespace) && (p.Name == "" || p.Name == d.Name)
		}
		if !used {
			out = append(out, p.String())
		}
	}
	return out
}

// Every mode works with exactly its printed permissions and uses each of them. A missing permission is reported before anything changes.
func TestPrintedRBACIsSufficientAndMinimal(t *testing.T) {
	t.Parallel()
	admin := newTestDeployment(t, sharedSandbox(t, "gate-on"), "rights")
	admin.writeTopology(func(s *topologySettings) {
		s.TLS = ""
	})
	admin.createNamespaces()
	printed := admin.grantRBACMode("apply", "rights-apply")
	operator := *admin
	var usage *permissionRecorder
	operator.sandbox, usage = admin.sandbox.impersonateUser(t, "rights-apply")
	role := lists.Filter(printed["use1"].roles, func(r *rbacv1.Role) bool { return r.Namespace == "rights" })[0]
	operator.checkMissingPermissionRefusesApply(usage, role)
	operator.mustApply()
	operator.checkCertificatesAreReissued(admin)
	operator.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	operator.mustApply()
	operator.expectSteadyState()
	operator.expectEmptyPlan()
	for _, cluster := range clusterNames {
		if unused := usage.unusedPermissions(cluster, printed[cluster].listPermissions()); len(unused) > 0 {
			t.Errorf("%s: permissions printed but never used:\n  %s", cluster, strings.Join(unused, "\n  "))
		}
	}
	operator.checkUpgradeWithoutPDBPermissions(role)
	admin.settings = operator.settings
	admin.checkReadOnlyAndPlanModes()
}

// checkCertificatesAreReissued checks that lost certificates are reissued while the replicas run, even if another field manager owns the
// Secret's fields after a restore.
func (d *testDeployment) checkCertificatesAreReissued(admin *testDeployment) {
	d.t.Helper()
	secrets := admin.sandbox.clients["use1"].CoreV1().Secrets(d.settings.Name)
	secret, err := secrets.Get(d.t.Context(), regions.CertificatesName(d.settings.Name), metav1.GetOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	secret.Data["ca.crt"] = append(secret.Data["ca.crt"], '\n')
	if _, err := secrets.Update(d.t.Context(), secret, metav1.UpdateOptions{FieldManager: "kubectl-client-side-apply"}); err != nil {
		d.t.Fatal(err)
	}
	for _, cluster := range clusterNames {
		err := admin.sandbox.clients[cluster].CoreV1().ConfigMaps(d.settings.Name).Delete(d.t.Context(),
			regions.CertificatesName(d.settings.Name), metav1.DeleteOptions{})
		if err != nil {
			d.t.Fatal(err)
		}
	}
	d.mustApply()
	d.expectExit(0, "certs", "check")
}

// checkMissingPermissionRefusesApply revokes one permission, checks the refusal and restores the permission.
func (d *testDeployment) checkMissingPermissionRefusesApply(usage *permissionRecorder, role *rbacv1.Role) {
	d.t.Helper()
	roles := d.sandbox.clients["use1"].RbacV1().Roles(role.Namespace)
	reduced := role.DeepCopy()
	for i, rule := range reduced.Rules {
		if rule.Resources[0] == "leases" && len(rule.ResourceNames) > 0 {
			reduced.Rules[i].Verbs = []string{"get"}
		}
	}
	if _, err := roles.Update(d.t.Context(), reduced, metav1.UpdateOptions{}); err != nil {
		d.t.Fatal(err)
	}
	d.waitForPermissions("use1", "rights-apply", false, regions.Permission{
		Verb: "update", Group: "coordination.k8s.io", Resource: "leases", Namespace: role.Namespace, Name: "quorate-rights",
	})
	r := d.expectExit(12, "apply", "--auto-approve")
	for _, want := range []string{
		"cluster use1", "update leases.coordination.k8s.io quorate-rights in namespace rights", "quorate rbac --mode apply --cluster use1",
	} {
		if !strings.Contains(r.stderr, want) {
			d.t.Errorf("the refusal does not say %q:\n%s", want, r.stderr)
		}
	}
	if strings.Contains(r.stderr, "cluster usw1") || strings.Count(r.stderr, " in namespace ") != 1 {
		d.t.Errorf("the refusal lists more than the missing permissions:\n%s", r.stderr)
	}
	if len(usage.writeRequests()) > 0 {
		d.t.Errorf("something was written before the refusal: %q", usage.writeRequests())
	}
	if _, err := roles.Update(d.t.Context(), role, metav1.UpdateOptions{}); err != nil {
		d.t.Fatal(err)
	}
	d.waitForPermissions("use1", "rights-apply", true, (&grantedRoles{roles: []*rbacv1.Role{role}}).listPermissions()...)
}

// checkUpgradeWithoutPDBPermissions upgrades with an older Role that cannot block evictions. The run must succeed and warn once.
func (d *testDeployment) checkUpgradeWithoutPDBPermissions(role *rbacv1.Role) {
	d.t.Helper()
	reduced := role.DeepCopy()
	reduced.Rules = slices.DeleteFunc(reduced.Rules, func(rule rbacv1.PolicyRule) bool {
		return strings.HasPrefix(rule.Resources[0], "poddisruptionbudgets") && len(rule.ResourceNames) == 0
	})
	if len(reduced.Rules) != len(role.Rules)-2 {
		d.t.Fatalf("%d of %d rules are left", len(reduced.Rules), len(role.Rules))
	}
	if _, err := d.sandbox.clients["use1"].RbacV1().Roles(role.Namespace).Update(d.t.Context(), reduced,
		metav1.UpdateOptions{}); err != nil {
		d.t.Fatal(err)
	}
	d.waitForPermissions("use1", "rights-apply", false, regions.Permission{
		Verb: "list", Group: "policy", Resource: "poddisruptionbudgets", Namespace: role.Namespace,
	})
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.2" })
	if r := d.expectExit(0, "apply", "--auto-approve"); strings.Count(r.stderr, "list poddisruptionbudgets in namespace rights") != 1 {
		d.t.Errorf("expected the missing permission to be reported once:\n%s", r.stderr)
	}
	d.expectSteadyState()
}

func (d *testDeployment) checkReadOnlyAndPlanModes() {
	d.t.Helper()
	for _, mode := range []string{"read-only", "plan"} {
		printed := d.grantRBACMode(mode, "rights-"+mode)
		watcher := *d
		var usage *permissionRecorder
		watcher.sandbox, usage = d.sandbox.impersonateUser(d.t, "rights-"+mode)
		if diskUsage := watcher.readStatus(0).Fullness; mode == "read-only" && (len(diskUsage.Disks) > 0 || len(diskUsage.Unknown) != 1) {
			d.t.Errorf("disk usage in the status without query permissions: %+v", diskUsage)
		}
		watcher.writeTopology(func(s *topologySettings) { s.Image = "v25.4.3" })
		r := watcher.expectExit(2, "plan", "--detailed-exitcode")
		objects := watcher.mustPlan().Objects
		if dry := !slices.ContainsFunc(objects, func(o planner.ObjectChange) bool { return o.Note != "" }); dry != (mode == "plan") {
			d.t.Errorf("%s: a dry run was made: %t\n%+v", mode, dry, objects)
		}
		if !strings.Contains(r.stderr, "update leases") {
			d.t.Errorf("%s: the permissions that apply lacks are not listed:\n%s", mode, r.stderr)
		}
		if r := watcher.expectExit(2, "plan", "--read-only", "--detailed-exitcode"); strings.Contains(r.stderr, "update leases") {
			d.t.Errorf("%s: plan --read-only reviewed permissions, which is not a GET:\n%s", mode, r.stderr)
		}
		watcher.expectExit(12, "apply", "--auto-approve")
		if len(usage.writeRequests()) > 0 {
			d.t.Errorf("%s wrote: %q", mode, usage.writeRequests())
		}
		for _, cluster := range clusterNames {
			var unused []string
			for _, text := range usage.unusedPermissions(cluster, printed[cluster].listPermissions()) {
				if !strings.HasPrefix(text, "create ") { // all objects already exist
					unused = append(unused, text)
				}
			}
			if len(unused) > 0 {
				d.t.Errorf("%s in %s: permissions printed but never used:\n  %s", mode, cluster, strings.Join(unused, "\n  "))
			}
		}
	}
}
