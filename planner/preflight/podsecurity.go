package preflight

import (
	"fmt"
	"strings"
)

// podSecurity checks that the namespace admits the pods. A rejection would otherwise appear only when their controller creates them.
func (j *judge) podSecurity() {
	const check = "pod-security"
	if len(j.site.Trials) == 0 {
		return
	}
	var taken, unknown []string
	for _, t := range j.site.Trials {
		switch {
		case t.Refused != "":
			j.say(Failed, check, fmt.Sprintf("the namespace does not admit the pods of %s: %s", t.Ref, t.Refused), j.settings.SecurityHint)
		case t.Unknown != "":
			unknown = append(unknown, t.Unknown)
		default:
			taken = append(taken, t.Ref.String())
		}
	}
	switch {
	case len(unknown) > 0:
		j.say(Warning, check, "cannot check with a dry run whether the namespace admits the pods: "+distinct(unknown)[0],
			"grant permission to create pods, which the dry run needs (see `quorate rbac --mode plan`). If you cannot, check the pods "+
				"manually against the namespace's Pod Security labels (pod-security.kubernetes.io/…)")
	case len(taken) == len(j.site.Trials):
		j.say(OK, check, "the namespace admits the pods of "+strings.Join(taken, ", "), "")
	}
}
