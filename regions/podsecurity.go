package regions

// PodTrial says whether a cluster would accept the pods of a workload.
type PodTrial struct {
	Ref ObjectRef
	// Refused says why its security rules refuse them (Pod Security, OpenShift's security context constraints).
	Refused string
	// Unknown says why that could not be determined.
	Unknown string
}

// SecurityHint says what to do if the rules of a namespace refuse the deployment's pods.
func (t *Topology) SecurityHint() string {
	if t.Spec.Base != "" || t.Spec.PodSecurity != "" {
		return "set a pod securityContext that meets the namespace's Pod Security level, or use a namespace with a less strict level"
	}
	return "set podSecurity: " + PodSecurityRestricted + " in the topology (on OpenShift: " + PodSecurityOpenShift + "). Alternatively, " +
		"use a namespace with a less strict Pod Security level"
}
