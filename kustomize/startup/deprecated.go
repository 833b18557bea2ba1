package startup

// Deprecated: Use [ContainerChange].
type Change = ContainerChange

// Deprecated: Use [Command.IsFlagEnabled].
func (c Command) On(flag string) bool { return c.IsFlagEnabled(flag) }

// Deprecated: Use [Command.FlagValue].
func (c Command) Value(flags []string) (string, bool) { return c.FlagValue(flags) }

// Deprecated: Use [ParsePodTemplate].
func Of(template map[string]any, service, namespace, domain string) (PodTemplate, error) {
	return ParsePodTemplate(template, service, namespace, domain)
}

// Deprecated: Use [PodTemplate].
type Pods = PodTemplate

// Deprecated: Use [PodTemplate.AdvertisedAddresses].
func (p PodTemplate) Advertised() []Address { return p.AdvertisedAddresses() }

// Deprecated: Use [PodTemplate.PodFQDN].
func (p PodTemplate) Host() string { return p.PodFQDN() }

// Deprecated: Use [PodTemplate.ChangeForRegionExpansion].
func (p PodTemplate) Spread(s Invocation) ContainerChange { return p.ChangeForRegionExpansion(s) }

// Deprecated: Use [PodTemplate.FindInvocation].
func (p PodTemplate) Start() (Invocation, bool) { return p.FindInvocation() }

// Deprecated: Use [PodTemplate.ProbesWithoutClientCert].
func (p PodTemplate) Uncertified(s Invocation, client, directory string) []string {
	return p.ProbesWithoutClientCert(s, client, directory)
}

// Deprecated: Use [Invocation].
type Start = Invocation

// Deprecated: Use [Invocation.FlagOrEnvValue].
func (s Invocation) Given(name string) string { return s.FlagOrEnvValue(name) }

// Deprecated: Use [Invocation.AdvertisesHTTPS].
func (s Invocation) Secure() bool { return s.AdvertisesHTTPS() }

// Deprecated: Use [Invocation.IsSettingEnabled].
func (s Invocation) Turned(flag string) bool { return s.IsSettingEnabled(flag) }

// Deprecated: Use [Invocation.FlagsBlockingExpansion].
func (s Invocation) Unspread() []string { return s.FlagsBlockingExpansion() }

// Deprecated: Use [Invocation.EnvValue].
func (s Invocation) Variable(name string) string { return s.EnvValue(name) }
