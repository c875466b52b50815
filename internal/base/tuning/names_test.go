package tuning

import (
	"strings"
	"testing"
)

func TestTuningValueNamesTheEnabledFeatures(t *testing.T) {
	for _, c := range []struct {
		value   string
		ok      bool
		enabled string // which of collector and monitor are enabled
	}{
		{"all", true, "collector monitor"},
		{"none", true, ""},
		{"monitor", true, "monitor"},
		{"monitor,collector", true, "collector monitor"},
		{"fast,monitor", false, ""},
		{"all,monitor", false, ""},
		{"none,monitor", false, ""},
		{"fast", false, ""},
		{"", false, ""},
	} {
		value := strings.Split(c.value, ",")
		if err := Check(value); (err == nil) != c.ok {
			t.Errorf("%q: %v", c.value, err)
		}
		for _, name := range []string{Collector, Monitor} {
			if c.ok && Has(value, name) != strings.Contains(c.enabled, name) {
				t.Errorf("Has(%q, %s) = %v, want the opposite", c.value, name, Has(value, name))
			}
		}
	}
}
