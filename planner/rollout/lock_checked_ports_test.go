package rollout

import (
	"errors"
	"reflect"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

// uncheckedPortMethods lists the port methods that do not check the deployment lock, each with the reason.
func uncheckedPortMethods() map[string]string {
	const readOnly, locking = "read-only", "part of acquiring, renewing or releasing the lock"
	return map[string]string{
		"Observer.Observe":                     readOnly,
		"Planner.Replan":                       readOnly,
		"ConfigMaps.ConfigMap":                 readOnly,
		"Observer.Watch":                       readOnly,
		"DNS.Lookup":                           readOnly,
		"DNS.LookupByViewer":                   readOnly,
		"DNS.CheckServers":                     readOnly,
		"DNSNames.CheckNewName":                readOnly,
		"Certificates.PresentsCertificate":     readOnly,
		"MountedCertificates.HasCABundle":      readOnly,
		"UserCertificates.ReadUserCertificate": readOnly,
		"Proxies.Report":                       readOnly,
		"Retention.Find":                       readOnly,
		"Deletions.Terminating":                readOnly,
		"Secrets.ReadSecret":                   readOnly,
		"Accounts.ReadNamedSecret":             readOnly,
		"Accounts.CompareAccounts":             readOnly,
		"Secrets.RandomValue":                  readOnly,
		"Fence.Term":                           readOnly,
		"Fence.SetTerm":                        locking,
		"Fence.Mark":                           locking,
		"Leases.Acquire":                       locking,
		"Leases.Renew":                         locking,
		"Lender.Offer":                         locking,
		"Leases.Release":                       locking,
		"Faults.Revert":                        "a run may always revert a failure that it injected",
		"Journal.Append":                       "writes only the run's own journal",
	}
}

// callPort calls a port method through the lock wrappers, with zero arguments. The ports behind the wrappers are nil, so a call that
// reaches one panics.
func callPort(l *deploymentLock, port, method string) (reached bool, err error) {
	wrapped := lockCheckedPorts{Ports{}, l}.wrapWriters()
	field := reflect.ValueOf(wrapped).FieldByName(port)
	if field.IsNil() {
		return true, nil // not wrapped
	}
	call := field.MethodByName(method)
	var args []reflect.Value
	for in := range call.Type().Ins() {
		args = append(args, reflect.Zero(in))
	}
	defer func() { reached = recover() != nil }()
	results := call.Call(args)
	err, _ = reflect.TypeAssert[error](results[len(results)-1])
	return false, err
}

func TestEveryWriteChecksTheLock(t *testing.T) {
	t.Parallel()
	now, errTaken := time.Now(), errors.New("another run holds the Lease")
	renewed := func(ago time.Duration) *deploymentLock {
		l := newDeploymentLock(func() time.Time { return now }, time.Minute)
		l.setQuorum(regions.EffectiveLockQuorum{LockQuorum: regions.LockQuorum{Voters: []string{"east"}}}, 1)
		l.recordRenewal("east", now.Add(-ago))
		return l
	}
	held, expired, lost := renewed(0), renewed(time.Minute), renewed(0)
	lost.recordLeaseLost("east", errTaken)

	unchecked := uncheckedPortMethods()
	for port := range reflect.TypeFor[Ports]().Fields() {
		if port.Type.Kind() != reflect.Interface {
			assert.Check(t, port.Name == "Now" || port.Name == "Clock" || port.Name == "Emit", "port %s must be an interface", port.Name)
			continue
		}
		for method := range port.Type.Methods() {
			name := port.Name + "." + method.Name
			reached, _ := callPort(held, port.Name, method.Name)
			assert.Check(t, reached, "%s is refused although the lock is held", name)

			reached, err := callPort(lost, port.Name, method.Name)
			if unchecked[name] != "" {
				assert.Check(t, reached, "%s is listed as unchecked, but checks the lock", name)
				delete(unchecked, name)
				continue
			}
			assert.Check(t, !reached && errors.Is(err, errTaken), "%s must check the lock, or be listed in uncheckedPortMethods", name)

			reached, err = callPort(expired, port.Name, method.Name)
			assert.Check(t, !reached && err != nil, "%s is not refused while the Lease renewal is overdue", name)
		}
	}
	assert.Check(t, len(unchecked) == 0, "listed methods that do not exist: %v", unchecked)
}
