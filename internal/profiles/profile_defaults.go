package profiles

import (
	"cmp"
	"reflect"

	"quorate.dev/quorate/internal/survival"
)

// The defaults of a profile. The built-in profiles set these keys explicitly.
const (
	DefaultTimeout             = "30s"
	DefaultHealthCheckInterval = "5s"
)

func (d *Profile) applyDefaults() {
	if d.DefaultVoters == nil && d.Model != survival.ModelQuorumGroup {
		d.DefaultVoters = map[survival.Failure]int{survival.FailureNode: 3, survival.FailureZone: 3, survival.FailureRegion: 5}
	}
	if check := d.Hooks.HealthCheck; check != nil {
		check.Interval = cmp.Or(check.Interval, DefaultHealthCheckInterval)
	}
	applyDefaultTimeouts(reflect.ValueOf(d).Elem())
}

// applyDefaultTimeouts sets the timeout of every command under an addressable value, unless it has one.
func applyDefaultTimeouts(v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer:
		applyDefaultTimeouts(v.Elem())
	case reflect.Slice:
		for i := range v.Len() {
			applyDefaultTimeouts(v.Index(i))
		}
	case reflect.Struct:
		if argv, timeout := v.FieldByName("Argv"), v.FieldByName("Timeout"); argv.IsValid() && argv.Len() > 0 && timeout.IsValid() {
			if isDefault := v.FieldByName("HasDefaultTimeout"); isDefault.IsValid() && timeout.String() == "" {
				isDefault.SetBool(true)
			}
			timeout.SetString(cmp.Or(timeout.String(), DefaultTimeout))
		}
		for field, value := range v.Fields() {
			if field.IsExported() {
				applyDefaultTimeouts(value)
			}
		}
	default: // other values contain no commands
	}
}
