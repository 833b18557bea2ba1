package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

func (b *bank) opens(token []byte, cluster string) bool {
	b.t.Helper()
	review, err := b.sandbox.clients[cluster].AuthenticationV1().TokenReviews().Create(b.t.Context(),
		&authenticationv1.TokenReview{Spec: authenticationv1.TokenReviewSpec{Token: string(token)}}, metav1.CreateOptions{})
	if err != nil {
		b.t.Fatal(err)
	}
	return review.Status.Authenticated
}

// elsewhere avoids a conflict with the DNS servers of another deployment in the same clusters.
func (b *bank) elsewhere() {
	b.t.Helper()
	data, err := os.ReadFile(b.file())
	if err == nil {
		err = os.WriteFile(b.file(), []byte(strings.ReplaceAll(string(data), ".53]", ".54]")), 0o600)
	}
	if err != nil {
		b.t.Fatal(err)
	}
}

// became converts the JSON output of `dns credentials` to sorted "cluster watched-cluster: action" lines.
func became(t *testing.T, document string) []string {
	t.Helper()
	var said struct {
		Credentials []struct{ Cluster, Watches, Action string }
	}
	if err := json.Unmarshal([]byte(document), &said); err != nil {
		t.Fatalf("%v:\n%s", err, document)
	}
	var out []string
	for _, c := range said.Credentials {
		out = append(out, fmt.Sprintf("%s %s: %s", c.Cluster, c.Watches, c.Action))
	}
	slices.Sort(out)
	return out
}

// Revocation invalidates the tokens that one cluster holds. The tokens of other clusters stay valid, and new ones can be issued.
func TestRevokedCredentials(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "leaked")
	b.write(func(*settings) {})
	b.putInside()
	b.elsewhere()
	b.expect(0, "apply", "--auto-approve")
	stolen := b.credentials("use1").Data[regions.CredentialsToken("usw1")]
	others := b.credentials("euw1").Data[regions.CredentialsToken("usw1")]
	if !b.opens(stolen, "usw1") || !b.opens(others, "usw1") {
		t.Fatal("the tokens do not grant access to usw1")
	}
	if got, want := became(t, b.expect(0, "dns", "credentials", "--revoke", "use1", "--output", "json").stdout),
		[]string{"use1 euw1: revoked", "use1 usw1: revoked"}; !slices.Equal(got, want) {
		t.Errorf("revoked: %q, want %q", got, want)
	}
	for deadline := time.Now().Add(time.Minute); b.opens(stolen, "usw1"); pause(t.Context()) {
		if time.Now().After(deadline) {
			t.Fatal("the token still grants access to usw1")
		}
	}
	if !b.opens(others, "usw1") {
		t.Error("the token of another cluster was also revoked")
	}
	if got, want := became(t, b.expect(0, "dns", "credentials", "--revoke", "use1", "--output", "json").stdout),
		[]string{"use1 euw1: missing", "use1 usw1: missing"}; !slices.Equal(got, want) {
		t.Errorf("again: %q, want %q", got, want)
	}
	issued := became(t, b.expect(0, "dns", "credentials", "--output", "json").stdout)
	if text := strings.Join(issued, "\n"); strings.Count(text, "issued") != 2 || strings.Count(text, "kept") != 4 ||
		!slices.Contains(issued, "use1 usw1: issued") {
		t.Errorf("reissued: %q", issued)
	}
	if !b.opens(b.credentials("use1").Data[regions.CredentialsToken("usw1")], "usw1") {
		t.Error("the new token does not grant access to usw1")
	}
	b.expect(10, "dns", "credentials", "--revoke", "nowhere")
}
