package e2e

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	authorizationv1 "k8s.io/api/authorization/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// grants holds the roles that `quorate rbac` printed for one cluster.
type grants struct {
	roles        []*rbacv1.Role
	clusterRoles []*rbacv1.ClusterRole
}

// grant creates the objects that `quorate rbac` prints for a user, in all clusters.
func (b *bank) grant(mode, user string) map[string]*grants {
	b.t.Helper()
	out := map[string]*grants{}
	for _, cluster := range clusterNames {
		out[cluster] = &grants{}
		printed := b.expect(0, "rbac", "--mode", mode, "--user", user, "--cluster", cluster).stdout
		for document := range strings.SplitSeq(printed, "---\n") {
			b.create(cluster, document, out[cluster])
		}
	}
	for _, cluster := range clusterNames {
		b.awaitRights(cluster, user, true, out[cluster].rights()...)
	}
	return out
}

// awaitRights waits until the API server allows or denies all the permissions. Its authorizer sees RBAC changes asynchronously.
func (b *bank) awaitRights(cluster, user string, allowed bool, rights ...regions.Right) {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	for _, r := range rights {
		resource, subresource, _ := strings.Cut(r.Resource, "/")
		review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
			User: user,
			ResourceAttributes: &authorizationv1.ResourceAttributes{
				Verb: r.Verb, Group: r.Group, Resource: resource, Subresource: subresource, Namespace: r.Namespace, Name: r.Name,
			},
		}}
		err := wait.PollUntilContextCancel(ctx, 20*time.Millisecond, true, func(ctx context.Context) (bool, error) {
			got, err := b.sandbox.clients[cluster].AuthorizationV1().SubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
			return err == nil && got.Status.Allowed == allowed, err
		})
		if err != nil {
			b.t.Fatalf("cluster %s: permission of %s to %s: want %t: %v", cluster, user, r, allowed, err)
		}
	}
}

// makesNamespaces creates the deployment's namespace in every cluster, which must exist before Roles are created in it.
func (b *bank) makesNamespaces() {
	b.t.Helper()
	for _, cluster := range clusterNames {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: b.settings.Name}}
		if _, err := b.sandbox.clients[cluster].CoreV1().Namespaces().Create(b.t.Context(), namespace, metav1.CreateOptions{}); err != nil {
			b.t.Fatal(err)
		}
	}
}

func (b *bank) create(cluster, document string, into *grants) {
	b.t.Helper()
	var head metav1.TypeMeta
	api, ctx := b.sandbox.clients[cluster].RbacV1(), b.t.Context()
	read := func(object any) {
		if err := yaml.UnmarshalStrict([]byte(document), object); err != nil {
			b.t.Fatalf("%v:\n%s", err, document)
		}
	}
	if err := yaml.Unmarshal([]byte(document), &head); err != nil {
		b.t.Fatalf("%v:\n%s", err, document)
	}
	var err error
	switch head.Kind {
	case "Role":
		var object rbacv1.Role
		read(&object)
		into.roles = append(into.roles, &object)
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
		b.t.Fatalf("unexpected document:\n%s", document)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

func (g *grants) rights() []regions.Right {
	var out []regions.Right
	add := func(namespace string, rules []rbacv1.PolicyRule) {
		for _, rule := range rules {
			names := rule.ResourceNames
			if len(names) == 0 {
				names = []string{""}
			}
			for _, name := range names {
				for _, verb := range rule.Verbs {
					out = append(out, regions.Right{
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

// unused returns the printed permissions that no request used. It omits those that only other scenarios need.
func (r *recorder) unused(cluster string, printed []regions.Right) []string {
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
		for d := range r.done[cluster] {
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
func TestExactlyThePrintedRights(t *testing.T) {
	t.Parallel()
	admin := newBank(t, sandbox(t, "gate-on"), "rights")
	admin.write(func(s *settings) {
		s.TLS = ""
	})
	admin.makesNamespaces()
	printed := admin.grant("apply", "rights-apply")
	operator := *admin
	var record *recorder
	operator.sandbox, record = admin.sandbox.as(t, "rights-apply")
	operator.refusedWithout(record, printed["use1"].roles[0])
	operator.apply()
	operator.certified(admin)
	operator.write(func(s *settings) { s.Image = "v25.4.1" })
	operator.apply()
	operator.expectSettled()
	operator.expectEmpty()
	for _, cluster := range clusterNames {
		if left := record.unused(cluster, printed[cluster].rights()); len(left) > 0 {
			t.Errorf("%s: permissions printed but never used:\n  %s", cluster, strings.Join(left, "\n  "))
		}
	}
	operator.updatesWithout(printed["use1"].roles[0])
	admin.settings = operator.settings
	admin.watchers()
}

// certified checks that lost certificates are reissued while the replicas run, even if another field manager owns the Secret's fields
// after a restore.
func (b *bank) certified(admin *bank) {
	b.t.Helper()
	secrets := admin.sandbox.clients["use1"].CoreV1().Secrets(b.settings.Name)
	secret, err := secrets.Get(b.t.Context(), regions.CertificatesName(b.settings.Name), metav1.GetOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	secret.Data["ca.crt"] = append(secret.Data["ca.crt"], '\n')
	if _, err := secrets.Update(b.t.Context(), secret, metav1.UpdateOptions{FieldManager: "kubectl-client-side-apply"}); err != nil {
		b.t.Fatal(err)
	}
	for _, cluster := range clusterNames {
		err := admin.sandbox.clients[cluster].CoreV1().ConfigMaps(b.settings.Name).Delete(b.t.Context(),
			regions.CertificatesName(b.settings.Name), metav1.DeleteOptions{})
		if err != nil {
			b.t.Fatal(err)
		}
	}
	b.apply()
	b.expect(0, "certs", "check")
}

// refusedWithout revokes one permission, checks the refusal and restores the permission.
func (b *bank) refusedWithout(record *recorder, role *rbacv1.Role) {
	b.t.Helper()
	roles := b.sandbox.clients["use1"].RbacV1().Roles(role.Namespace)
	less := role.DeepCopy()
	for i, rule := range less.Rules {
		if rule.Resources[0] == "leases" && len(rule.ResourceNames) > 0 {
			less.Rules[i].Verbs = []string{"get"}
		}
	}
	if _, err := roles.Update(b.t.Context(), less, metav1.UpdateOptions{}); err != nil {
		b.t.Fatal(err)
	}
	b.awaitRights("use1", "rights-apply", false, regions.Right{
		Verb: "update", Group: "coordination.k8s.io", Resource: "leases", Namespace: role.Namespace, Name: "quorate-rights",
	})
	r := b.expect(12, "apply", "--auto-approve")
	for _, want := range []string{
		"cluster use1", "update leases.coordination.k8s.io quorate-rights in namespace rights", "quorate rbac --mode apply --cluster use1",
	} {
		if !strings.Contains(r.stderr, want) {
			b.t.Errorf("the refusal does not say %q:\n%s", want, r.stderr)
		}
	}
	if strings.Contains(r.stderr, "cluster usw1") || strings.Count(r.stderr, " in namespace ") != 1 {
		b.t.Errorf("the refusal lists more than the missing permissions:\n%s", r.stderr)
	}
	if len(record.writes()) > 0 {
		b.t.Errorf("something was written before the refusal: %q", record.writes())
	}
	if _, err := roles.Update(b.t.Context(), role, metav1.UpdateOptions{}); err != nil {
		b.t.Fatal(err)
	}
	b.awaitRights("use1", "rights-apply", true, (&grants{roles: []*rbacv1.Role{role}}).rights()...)
}

// updatesWithout upgrades with an older Role that cannot block evictions. The run must succeed and warn once.
func (b *bank) updatesWithout(role *rbacv1.Role) {
	b.t.Helper()
	less := role.DeepCopy()
	less.Rules = slices.DeleteFunc(less.Rules, func(rule rbacv1.PolicyRule) bool {
		return strings.HasPrefix(rule.Resources[0], "poddisruptionbudgets") && len(rule.ResourceNames) == 0
	})
	if len(less.Rules) != len(role.Rules)-2 {
		b.t.Fatalf("%d of %d rules are left", len(less.Rules), len(role.Rules))
	}
	if _, err := b.sandbox.clients["use1"].RbacV1().Roles(role.Namespace).Update(b.t.Context(), less, metav1.UpdateOptions{}); err != nil {
		b.t.Fatal(err)
	}
	b.awaitRights("use1", "rights-apply", false, regions.Right{
		Verb: "list", Group: "policy", Resource: "poddisruptionbudgets", Namespace: role.Namespace,
	})
	b.write(func(s *settings) { s.Image = "v25.4.2" })
	if r := b.expect(0, "apply", "--auto-approve"); strings.Count(r.stderr, "list poddisruptionbudgets in namespace rights") != 1 {
		b.t.Errorf("expected the missing permission to be reported once:\n%s", r.stderr)
	}
	b.expectSettled()
}

func (b *bank) watchers() {
	b.t.Helper()
	for _, mode := range []string{"read-only", "plan"} {
		printed := b.grant(mode, "rights-"+mode)
		watcher := *b
		var record *recorder
		watcher.sandbox, record = b.sandbox.as(b.t, "rights-"+mode)
		if full := watcher.status(0).Fullness; mode == "read-only" && (len(full.Disks) > 0 || len(full.Unknown) != 1) {
			b.t.Errorf("disk usage in the status without query permissions: %+v", full)
		}
		watcher.write(func(s *settings) { s.Image = "v25.4.3" })
		r := watcher.expect(2, "plan", "--detailed-exitcode")
		objects := watcher.plan().Objects
		if dry := !slices.ContainsFunc(objects, func(o planner.ObjectChange) bool { return o.Note != "" }); dry != (mode == "plan") {
			b.t.Errorf("%s: a dry run was made: %t\n%+v", mode, dry, objects)
		}
		if !strings.Contains(r.stderr, "update leases") {
			b.t.Errorf("%s: the permissions that apply lacks are not listed:\n%s", mode, r.stderr)
		}
		if r := watcher.expect(2, "plan", "--read-only", "--detailed-exitcode"); strings.Contains(r.stderr, "update leases") {
			b.t.Errorf("%s: plan --read-only reviewed permissions, which is not a GET:\n%s", mode, r.stderr)
		}
		watcher.expect(12, "apply", "--auto-approve")
		if len(record.writes()) > 0 {
			b.t.Errorf("%s wrote: %q", mode, record.writes())
		}
		for _, cluster := range clusterNames {
			var left []string
			for _, text := range record.unused(cluster, printed[cluster].rights()) {
				if !strings.HasPrefix(text, "create ") { // all objects already exist
					left = append(left, text)
				}
			}
			if len(left) > 0 {
				b.t.Errorf("%s in %s: permissions printed but never used:\n  %s", mode, cluster, strings.Join(left, "\n  "))
			}
		}
	}
}
