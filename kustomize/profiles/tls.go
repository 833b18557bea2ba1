package profiles

// TLSFlags are the settings with which a database that others installed finds its certificates. A name without dashes is a variable.
type TLSFlags struct {
	// Client has the settings that may name files with which a client is let in, the likeliest first.
	Client []FileFlags `yaml:"client"`
	// Listeners has the files of each port, by the port's name.
	Listeners map[string]FileFlags `yaml:"listeners"`
	// Others are the remaining flags about certificates that own/spread.yaml sets or would contradict.
	Others []string `yaml:"others"`
	// Callers says how a replica checks another one that connects to it.
	Callers Callers `yaml:"callers"`
	// Since is the first version that knows all variables about certificates in own/spread.yaml.
	Since string `yaml:"since"`
	// Probes says how to probe a replica whose clients need certificates.
	Probes string `yaml:"probes"`
}

// FileFlags are the settings for the trusted authorities, a certificate and its key.
type FileFlags struct {
	CA   string `yaml:"ca"`
	Cert string `yaml:"cert"`
	Key  string `yaml:"key"`
}

// Callers is what a replica asks of the certificate of another one that connects to it.
type Callers struct {
	// Port is the name of the port at which it does.
	Port string `yaml:"port"`
	// Auto is the flag with which replicas make their own certificates for that, and take any.
	Auto string `yaml:"auto"`
	// Cert is the flag with the certificate that a caller shows, if that is not the one of this port.
	Cert string `yaml:"cert"`
	// AnyAddress are the flags that turn off the check that a name in the certificate leads to the caller's address.
	AnyAddress []string `yaml:"anyAddress"`
	// Users and Names are the flags with lists of common names and of host names, of which the certificate must have one.
	Users string `yaml:"users"`
	Names string `yaml:"names"`
}
