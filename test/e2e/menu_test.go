//go:build e2e

package e2e

import (
	"regexp"
	"strings"
)

// menuTexts holds, by language, the texts that the interactive menu of scripts/paxos-client.sh must print in
// checkMenuItems.
var menuTexts = map[string]struct{ selected, applied, leads, chosen, nodes string }{
	"en": {"Selected client: client2", "Applied at slot", " leads at ", "Chosen at slot", "10 of 10 nodes answer"},
	"pt": {"Cliente escolhido: client2", "Aplicado no slot", " lidera em ", "Escolhido no slot", "10 de 10 nós"},
}

// checkMenuAndMonitor uses each item of the menu and the documented flags of scripts/monitor.sh, in both languages.
func (w *testEnv) checkMenuAndMonitor() {
	for language := range menuTexts {
		w.checkMenuItems(language)
		w.checkMonitorFlags(language)
	}
}

// checkMenuItems types each item's number, and the answers to its prompts, into the menu.
func (w *testEnv) checkMenuItems(language string) {
	w.t.Helper()
	texts, key := menuTexts[language], "menu-"+language
	for _, item := range []struct{ input, want string }{
		{"1\nclient2", texts.selected},
		{"2\nolá " + key, texts.applied},
		{"3", `SLOT +POSITION +VALUE`},
		{"1\nclient2\n2\nasked\n4", `learner\d +applied .* send "asked"`},
		{"5", `(?m)^client1 .* alive `},
		{"6", texts.leads},
		{"7\n\nproposed", texts.chosen},
		{"8", texts.nodes},
		{"9\n" + key + "\nit's $HOME", texts.applied},
		{"10\n" + key + "\n", `it's \$HOME`},
		{"12\nmenu-\n", key + ` .*it's \$HOME`},
		{"11\n" + key, texts.applied},
		{"13", `acceptor3`},
	} {
		p := w.runScript(item.input+"\nq\n", "paxos-client.sh", "--lang", language)
		if !regexp.MustCompile(item.want).MatchString(p.stdout) {
			w.t.Errorf("the menu's answer to %q lacks %q: %v", item.input, item.want, p)
		}
	}
}

func (w *testEnv) checkMonitorFlags(language string) {
	w.t.Helper()
	monitor := func(flags ...string) string {
		return w.runScript("", "monitor.sh", append(flags, "--lang", language, "--no-follow")...).stdout
	}
	out := monitor("--last", "20", "--learners")
	if !strings.Contains(out, "applied") || strings.Contains(out, "promise") {
		w.t.Errorf("the monitor must show the events of learners alone:\n%s", out)
	}
	if out := monitor("--last", "5", "--kubectl-logs"); !strings.Contains(out, "[pod/") {
		w.t.Errorf("the monitor must show the pods' own logs:\n%s", out)
	}
}
