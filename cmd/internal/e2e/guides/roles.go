package guides

import (
	"cmp"
	"context"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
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
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/tools/clientcmd"
	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// identity is the kubeconfig of the guides' shell. Each RBAC mode is bound to the group of the same name.
type identity struct {
	Sandbox
	file       string
	grantedFor map[string]string // by mode: the topology from which its roles were printed
}

// assumeRole makes the kubeconfig act with only the command's role. dir is the shell's working directory.
func (g identity) assumeRole(t *testing.T, c command, dir string) {
	t.Helper()
	config, err := clientcmd.LoadFromFile(g.Kubeconfig)
	assert.NilError(t, err)
	if c.role != roleAdministrator {
		for _, user := range config.AuthInfos {
			user.Impersonate, user.ImpersonateGroups = "reader-of-the-guides", c.modes()
		}
	} else if strings.Contains(c.text, "kubectl") {
		clear(g.grantedFor) // it may change or delete the roles
	}
	assert.NilError(t, clientcmd.WriteToFile(*config, g.file))
	file := "topology.yaml"
	if match := regexp.MustCompile(`^quorate .* -f (\S+)`).FindStringSubmatch(c.text); match != nil {
		file = match[1]
	}
	for _, mode := range c.modes() {
		g.grantMode(t, mode, filepath.Join(dir, file))
	}
	if strings.HasPrefix(c.text, "quorate destroy") {
		clear(g.grantedFor) // an administrator has to install the schedules' roles again
	}
}

// grantMode applies the output of `quorate rbac` as an administrator, and does so again when the topology changes.
func (g identity) grantMode(t *testing.T, mode, file string) {
	t.Helper()
	topology, _ := os.ReadFile(file) // mode init needs none
	if previous, granted := g.grantedFor[mode]; granted && previous == string(topology) {
		return
	}
	g.grantedFor[mode] = string(topology)
	if regexp.MustCompile(`(?m)^  (schedules|monitor):`).Match(topology) {
		g.installSchedules(t, file)
	}
	printed, err := subprocess.Output(exec.Command(g.Quorate, "rbac", "--mode", mode, "--group", mode, "-f", file))
	assert.NilError(t, err)
	clusters := slices.Collect(maps.Keys(g.Clients))
	var role rbacv1.Role // precedes its binding
	for document := range strings.SplitSeq(printed, "---\n") {
		if rest, found := strings.CutPrefix(document, "# cluster "); found {
			clusters = strings.Fields(rest)[:1]
		}
		var object rbacv1.Role
		assert.NilError(t, yaml.Unmarshal([]byte(document), &object))
		for _, cluster := range clusters {
			g.applyRBACObject(t, cluster, object, document)
			if len(object.Rules) == 0 {
				g.waitUntilBound(t, cluster, role, mode)
			}
		}
		role = object
	}
}

// installSchedules applies the objects that only an administrator may install.
func (g identity) installSchedules(t *testing.T, file string) {
	t.Helper()
	printed, err := subprocess.Output(exec.Command(g.Quorate, "rbac", "--mode", "schedules", "-f", file))
	assert.NilError(t, err)
	for _, section := range regexp.MustCompile(`(?m)^# cluster `).Split(printed, -1)[1:] {
		heading, objects, _ := strings.Cut(section, "\n")
		kubectl := exec.Command(os.Getenv("QUORATE_KUBECTL"), "--kubeconfig", g.Kubeconfig, "--context", strings.Fields(heading)[0],
			"apply",
			"-f", "-")
		kubectl.Stdin = strings.NewReader(objects)
		_, err = subprocess.Output(kubectl)
		assert.NilError(t, err)
	}
}

func (g identity) applyRBACObject(t *testing.T, cluster string, head rbacv1.Role, document string) {
	t.Helper()
	client := g.Clients[cluster]
	if head.Namespace != "" {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: head.Namespace}}
		_, err := client.CoreV1().Namespaces().Create(t.Context(), namespace, metav1.CreateOptions{})
		assert.Assert(t, err == nil || apierrors.IsAlreadyExists(err), err)
	}
	assert.NilError(t, client.RbacV1().RESTClient().Patch(types.ApplyPatchType).NamespaceIfScoped(head.Namespace, head.Namespace != "").
		Resource(strings.ToLower(head.Kind)+"s").Name(head.Name).Param("fieldManager", "administrator").Param("force", "true").
		Body([]byte(document)).Do(t.Context()).Error())
}

// waitUntilBound waits for the authorizer, which sees RBAC changes asynchronously.
func (g identity) waitUntilBound(t *testing.T, cluster string, role rbacv1.Role, group string) {
	t.Helper()
	rule := role.Rules[0]
	review := &authorizationv1.SubjectAccessReview{Spec: authorizationv1.SubjectAccessReviewSpec{
		Groups: []string{group}, ResourceAttributes: &authorizationv1.ResourceAttributes{
			Verb: rule.Verbs[0], Group: rule.APIGroups[0], Resource: rule.Resources[0], Namespace: role.Namespace,
			Name: cmp.Or(rule.ResourceNames...),
		},
	}}
	err := wait.PollUntilContextTimeout(t.Context(), 10*time.Millisecond, 3*time.Minute, true, func(ctx context.Context) (bool, error) {
		got, err := g.Clients[cluster].AuthorizationV1().SubjectAccessReviews().Create(ctx, review, metav1.CreateOptions{})
		return err == nil && got.Status.Allowed, err
	})
	assert.NilError(t, err, "%s in %s", role.Name, cluster)
}
