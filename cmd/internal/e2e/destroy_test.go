package e2e

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"quorate.dev/quorate/regions"
)

// A destroyed deployment can be reinstalled with its data. With --delete-data nothing remains, not even the namespace.
func TestDestroy(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "removed")
	b.write(func(s *settings) { s.TLS = "builtin" })
	b.expect(0, "destroy", "--auto-approve") // nothing is installed yet
	b.expect(0, "apply", "--dry-run")
	b.expect(2, "plan", "--detailed-exitcode") // the dry run installed nothing
	b.apply()
	inits := len(b.sandbox.inits(t, "removed"))
	printed := b.grant("destroy", "rights-destroy")
	operator := *b
	var record *recorder
	operator.sandbox, record = b.sandbox.as(t, "rights-destroy")

	operator.expect(0, "destroy", "--auto-approve")
	for cluster, client := range b.sandbox.clients {
		pods, err := client.CoreV1().Pods("removed").List(t.Context(), metav1.ListOptions{})
		assert.NilError(t, err)
		claims, err := client.CoreV1().PersistentVolumeClaims("removed").List(t.Context(), metav1.ListOptions{})
		assert.NilError(t, err)
		assert.Equal(t, len(pods.Items), 0, cluster)
		assert.Equal(t, len(claims.Items), 2, cluster)
	}
	if left := record.unused("use1", printed["use1"].rights()); len(left) > 0 {
		t.Errorf("permissions printed but never used:\n  %s", strings.Join(left, "\n  "))
	}
	b.apply()
	b.expectSettled()
	b.expectEmpty()
	assert.Equal(t, len(b.sandbox.inits(t, "removed")), inits, "the database was bootstrapped again")

	b.expect(10, "destroy", "--delete-data", "another", "--auto-approve")
	b.expect(0, "destroy", "--delete-data", "removed", "--dry-run")
	b.expectEmpty()
	b.grant("destroy-data", "rights-destroy-data")
	operator.sandbox, _ = b.sandbox.as(t, "rights-destroy-data")
	operator.killedInErasing()
	operator.expect(0, "destroy", "--delete-data", "removed", "--auto-approve")
	for cluster, client := range b.sandbox.clients { // a Role that quorate does not manage preserves the namespace
		_, err := client.CoreV1().Namespaces().Get(t.Context(), "removed", metav1.GetOptions{})
		assert.NilError(t, err, cluster)
		assert.NilError(t, client.RbacV1().RoleBindings("removed").DeleteCollection(t.Context(), metav1.DeleteOptions{},
			metav1.ListOptions{}))
		assert.NilError(t, client.RbacV1().Roles("removed").DeleteCollection(t.Context(), metav1.DeleteOptions{}, metav1.ListOptions{}))
	}
	b.expect(0, "destroy", "--delete-data", "removed", "--auto-approve")
	for cluster, client := range b.sandbox.clients {
		deadline := time.Now().Add(time.Minute)
		for {
			_, err := client.CoreV1().Namespaces().Get(t.Context(), "removed", metav1.GetOptions{})
			if apierrors.IsNotFound(err) {
				break
			}
			assert.Assert(t, time.Now().Before(deadline), "%s still has the namespace: %v", cluster, err)
			time.Sleep(200 * time.Millisecond)
		}
	}
	b.expect(0, "destroy", "--delete-data", "removed", "--auto-approve") // a no-op
}

// killedInErasing kills `destroy --delete-data` as soon as it has deleted the last state ConfigMap, before it releases the lock.
func (b *bank) killedInErasing() {
	b.t.Helper()
	run := b.start("destroy", "--delete-data", b.settings.Name, "--auto-approve")
	for _, client := range b.sandbox.clients {
		for deadline := time.Now().Add(time.Minute); !b.without(client); time.Sleep(10 * time.Millisecond) {
			assert.Assert(b.t, time.Now().Before(deadline), "the state ConfigMap still exists:\n%s", run.Output())
		}
	}
	assert.NilError(b.t, run.Signal(syscall.SIGKILL))
	run.Wait()
}

func (b *bank) without(client kubernetes.Interface) bool {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	_, err := client.CoreV1().ConfigMaps(b.settings.Name).Get(ctx, regions.RecordName(b.settings.Name), metav1.GetOptions{})
	return apierrors.IsNotFound(err)
}
