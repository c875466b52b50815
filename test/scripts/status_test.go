//go:build full

package scripts

import (
	"strings"
	"testing"
)

func TestStatusSummary(t *testing.T) {
	t.Parallel()
	const hostileText = `"x[$(id)]` + "\x1b" + `%s"`
	const shownText = `x[$(id)]\u001b%s`
	for name, c := range map[string]struct {
		health string
		want   []string
	}{
		"serving": {
			`{"status":"ok","serving":true,"state":{"pending":2,"unknown":1,"contact":{"leader":"p3"}}}`,
			[]string{"Client service client1 at ", "that it can serve", "Leader: p3\n", "2 pending, 1 recently ended"},
		},
		"forwarded": {
			`{"status":"ok","serving":true,"state":{"contact":{"leader":"p3","via":"p1"}}}`,
			[]string{"Leader: p3, reached through p1\n"},
		},
		"full": {
			`{"status":"ok","serving":true,"state":{"contact":{"leader":"p3","full":true}}}`,
			[]string{"only commands that free space"},
		},
		"no quorum": {
			`{"status":"unavailable","why":"no \"quorum\"","serving":false,"state":{"leader":"p3","contact":{}}}`,
			[]string{`cannot serve writes now: no "quorum"`, "the last one known was p3"},
		},
		"waiting": {
			`{"status":"waiting","why":"no cluster","state":{"leader":""}}`,
			[]string{"cannot serve writes now: no cluster", "Leader: none known"},
		},
		"hostile text": {
			strings.ReplaceAll(`{"node":@,"status":@,"why":@,"serving":@,`+
				`"state":{"pending":@,"unknown":@,"contact":{"leader":@,"via":@}}}`, "@", hostileText),
			[]string{"service " + shownText, "now: " + shownText, "through " + shownText, shownText + " pending"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := pretend(t, says(200, c.health))
			_, url, _ := strings.Cut(s.env[0], "client1=")
			got := s.run(t, "status")
			got.want(t, 0, append(c.want, "All fields: curl -s "+url+"/health\n")...)
			if n := strings.Count(got.out, "\n"); n != 5 {
				t.Errorf("%d lines, want 5:\n%s", n, got.out)
			}
			s.run(t, "--lang", "pt", "status").want(t, 0, "Serviço de cliente", "Líder: ", "Todos os campos: curl")
		})
	}
}

func TestProblemsAreExplainedInPortuguese(t *testing.T) {
	t.Parallel()
	for kind, want := range map[string]string{
		"urn:paxos:no-quorum": "não há quórum",
		"urn:paxos:new":       "o nó informou um erro",
		"":                    "o nó informou um erro",
	} {
		s := pretend(t, says(503, `{"type":"`+kind+`","detail":"1 of 3 answer","hint":"wait"}`))
		s.run(t, "--lang", "pt", "get", "door").want(t, 5, want, "[em inglês: 1 of 3 answer (wait)]")
		s.run(t, "get", "door").want(t, 5, ": 1 of 3 answer (wait)\n")
	}
}
