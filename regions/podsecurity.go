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
		return "give the pods the securityContext that the Pod Security level requires, or use a namespace with a different level"
	}
	return "set podSecurity: " + PodSecurityRestricted + " in the topology (on OpenShift: " + PodSecurityOpenShift +
		"), or use a namespace with a different Pod Security level"
}
