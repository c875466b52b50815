package manifests

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
)

// installed describes what a release has left in its namespace.
type installed struct {
	settings        map[string]string // of the ConfigMap; nil after helm uninstall
	hasProgram      bool              // the Secret paxos-program, and its annotation on the ConfigMap
	authorityMade   string            // the day on which paxos-authority was made, or ""; the ConfigMap is of the 15th
	authorityIsOpen bool
}

// objects returns the objects by kind and name, in JSON. The name "" stands for a list.
func (i installed) objects() ([]byte, error) {
	type object = map[string]any
	metadata := func(day string, annotations object) object {
		return object{"creationTimestamp": "2027-01-" + day + "T00:00:00Z", "annotations": annotations}
	}
	claim := object{"metadata": object{"labels": object{"role": "machine"}}}
	secrets, configMaps, ofConfig, ofAuthority := object{}, object{}, object{}, object{}
	if i.hasProgram {
		secrets["paxos-program"], ofConfig["paxos/program"] = object{"data": object{}}, "true"
	}
	if i.authorityIsOpen {
		ofAuthority["paxos/insecure"] = "true"
	}
	if i.authorityMade != "" {
		secrets["paxos-authority"] = object{"metadata": metadata(i.authorityMade, ofAuthority)}
	}
	if i.settings != nil {
		configMaps["paxos-config"] = object{"metadata": metadata("15", ofConfig), "data": i.settings}
	}
	return json.Marshal(object{"Secret": secrets, "ConfigMap": configMaps,
		"PersistentVolumeClaim": object{"": object{"items": []object{claim}}}})
}

// lookupCall matches a template's call of lookup, and its kind and name.
var lookupCall = regexp.MustCompile(`lookup "[a-z/1]+" ("\w+") \S+ ("[^"]*"|\.)`)

// renderOver renders the chart for a namespace that has a release. Under helm template, lookup finds nothing, so it
// renders a copy of the chart that looks the objects up in a literal.
func renderOver(t *testing.T, release installed, values string) *rendering {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	objects, err := release.objects()
	must(err)
	chart := t.TempDir()
	must(os.CopyFS(chart, os.DirFS(chartDirectory)))
	templates, err := filepath.Glob(chart + "/templates/*")
	must(err)
	for _, path := range templates {
		text, err := os.ReadFile(path)
		must(err)
		text = lookupCall.ReplaceAll(text, []byte("dig $1 $2 (dict) (fromJson `"+string(objects)+"`)"))
		must(os.WriteFile(path, text, 0o600))
	}
	r, err := helmTemplateOf(chart, values)
	must(err)
	return r
}

// withTLS returns the settings of a release with TLS. An empty insecure stands for a release without that setting.
func withTLS(require, insecure string) map[string]string {
	settings := map[string]string{"PAXOS_TLS_CERT": "file", "PAXOS_TLS_REQUIRE": require}
	if insecure != "" {
		settings["PAXOS_INSECURE"] = insecure
	}
	return settings
}

func TestChartKeepsTheModeAndTheHostNamesOfARelease(t *testing.T) {
	plain := func(insecure, hosts string) installed {
		return installed{settings: map[string]string{"PAXOS_INSECURE": insecure, "PAXOS_HOSTS": hosts}}
	}
	closed := installed{settings: withTLS("all", "false"), hasProgram: true, authorityMade: "15"}
	for name, c := range map[string]struct {
		release         installed
		values          string
		insecure, hosts string
	}{
		"open":                 {plain("true", ""), "", "true", ""},
		"older":                {plain("", ""), "", "true", "*"},
		"older, second time":   {plain("true", "*"), "", "true", "*"},
		"older, names given":   {plain("true", "*"), "settings.PAXOS_HOSTS=kv.example.com", "true", "kv.example.com"},
		"older, moving to TLS": {plain("", ""), "tls.enabled=true,tls.require=none", "true", "*"},
		"older, with TLS":      {installed{settings: withTLS("all", ""), authorityMade: "15"}, "", "true", "*"},
		"older, moved to TLS":  {installed{withTLS("all", ""), true, "20", false}, "", "true", "*"},
		"closed":               {closed, "", "false", ""},
		"closed, reinstalled":  {installed{withTLS("all", ""), true, "10", false}, "", "false", ""},
		"closed, to be opened": {closed, "users.enabled=false", "true", ""},

		"uninstalled, plain":    {installed{}, "", "true", ""},
		"uninstalled, closed":   {installed{hasProgram: true, authorityMade: "10"}, "", "false", ""},
		"uninstalled, open TLS": {installed{authorityMade: "10", authorityIsOpen: true}, "", "true", ""},
	} {
		objects := copiesByName(renderOver(t, c.release, c.values))
		settings := objects["ConfigMap paxos-config"].(*corev1.ConfigMap).Data
		if settings["PAXOS_INSECURE"] != c.insecure || settings["PAXOS_HOSTS"] != c.hosts {
			t.Errorf("%s: PAXOS_INSECURE=%s and PAXOS_HOSTS=%s, want %q and %q", name, settings["PAXOS_INSECURE"],
				settings["PAXOS_HOSTS"], c.insecure, c.hosts)
		}
		if objects["Job paxos-pre-upgrade"] != nil {
			t.Errorf("%s: the upgrade enables users", name)
		}
	}
}

func TestChartEnablesUsersBeforeItClosesARelease(t *testing.T) {
	for _, hasProgram := range []bool{false, true} {
		release := installed{settings: withTLS("nodes", "true"), hasProgram: hasProgram, authorityMade: "20"}
		objects := copiesByName(renderOver(t, release, "users.enabled=true"))
		if got := objects["ConfigMap paxos-config"].(*corev1.ConfigMap).Data["PAXOS_INSECURE"]; got != "false" {
			t.Errorf("PAXOS_INSECURE=%s", got)
		}
		job, found := objects["Job paxos-pre-upgrade"].(*batchv1.Job)
		if !found {
			t.Fatal("no hook runs before the upgrade")
		}
		pod := job.Spec.Template.Spec
		addsUser := slices.ContainsFunc(pod.InitContainers, func(c corev1.Container) bool { return c.Name == "user" })
		if last := strings.Join(pod.Containers[0].Args, " "); !strings.HasPrefix(last, "auth enable") ||
			addsUser != hasProgram {
			t.Errorf("with a program: %t; the hook adds a user: %t, and ends with %q", hasProgram, addsUser, last)
		}
	}
}
