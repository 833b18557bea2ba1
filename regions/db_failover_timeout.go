package regions

import "time"

// FailoverTimeout returns spec.failoverTimeout, or else the profile's default. It is 0 if the profile does not support the field.
func (t *Topology) FailoverTimeout() time.Duration {
	if c := t.ProfileFacts().Configuration; t.Spec.FailoverTimeout == "" && c != nil && c.FailoverSeconds != nil {
		return time.Duration(c.FailoverSeconds.Recommended) * time.Second
	}
	timeout, _ := time.ParseDuration(t.Spec.FailoverTimeout) // it is valid or unset
	return timeout
}
