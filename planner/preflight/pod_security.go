package preflight

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/internal/lists"
)

// checkPodSecurity checks that the namespace admits the pods. A rejection would otherwise appear only when their controller creates them.
func (ch *checker) checkPodSecurity() {
	const check = "pod-security"
	if len(ch.cluster.Trials) == 0 {
		return
	}
	var admitted, unknown []string
	for _, t := range ch.cluster.Trials {
		switch {
		case t.Refused != "":
			ch.addFinding(Failed, check, fmt.Sprintf("the namespace does not admit the pods of %s: %s", t.Ref, t.Refused),
				ch.settings.SecurityHint)
		case t.Unknown != "":
			unknown = append(unknown, t.Unknown)
		default:
			admitted = append(admitted, t.Ref.String())
		}
	}
	switch {
	case len(unknown) > 0:
		ch.addFinding(Warning, check, "cannot check with a dry run whether the namespace admits the pods: "+lists.SortedUnique(unknown)[0],
			"grant permission to create pods, which the dry run needs (see `quorate rbac --mode plan`). If you cannot, check the pods "+
				"manually against the namespace's Pod Security labels (pod-security.kubernetes.io/…)")
	case len(admitted) == len(ch.cluster.Trials):
		ch.addFinding(OK, check, "the namespace admits the pods of "+strings.Join(admitted, ", "), "")
	}
}
