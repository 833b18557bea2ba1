package servers

import (
	"testing"
)

// Deprecated: Use [CoreDNSEnvVar].
const CoreDNSVariable = CoreDNSEnvVar

// Deprecated: Use [ForEachKind].
func Each(t *testing.T, cfg Config, test func(*testing.T, *TestServer), kinds ...Kind) {
	ForEachKind(t, cfg, test, kinds...)
}

// Deprecated: Use [DownstreamConfig].
type Following = DownstreamConfig

// Deprecated: Use [SkipUnlessEnabled].
func Needed(t testing.TB) { SkipUnlessEnabled(t) }

// Deprecated: Use [StartResolver].
func Resolver(t testing.TB, kind Kind, authority, zone string, f DownstreamConfig) *TestServer {
	return StartResolver(t, kind, authority, zone, f)
}

// Deprecated: Use [SecondaryKinds].
func Secondaries() []Kind { return SecondaryKinds() }

// Deprecated: Use [StartSecondary].
func Secondary(t testing.TB, kind Kind, primary, zone string, f DownstreamConfig) *TestServer {
	return StartSecondary(t, kind, primary, zone, f)
}

// Deprecated: Use [UpdatableKinds].
func Updatable() []Kind { return UpdatableKinds() }

// Deprecated: Use [EnableEnvVar].
const Variable = EnableEnvVar

// Deprecated: Use [TestServer].
type Primary = TestServer
