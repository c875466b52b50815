package show

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/cluster/diagnose"
	"paxos/internal/cluster/local"
	"paxos/internal/ctl/cli"
	"paxos/internal/page/scene"
)

// terminal presents a scene as text. A scene is a scripted demonstration, such as an election, that runs on real nodes.
type terminal struct {
	*cli.Env
	lang   string
	yes    bool
	events bool
	lines  chan string // typed by the viewer; nil if nobody is at the keyboard
}

// Scene returns the command that plays a scene.
func Scene(env *cli.Env) *cobra.Command {
	t := &terminal{Env: env}
	cmd := &cobra.Command{
		Use: "scene [NAME]", Short: "Plays a story about consensus on the real nodes, or lists the stories.",
		Long: `A scene stops, cuts and starts the nodes of a local cluster, checks the result in their events, and
restores the cluster. On Kubernetes it prints the kubectl lines to type. It pauses after each step
if standard input is a terminal.`,
		Example: "  paxosctl scene\n  paxosctl scene election\n  paxosctl scene quorum --kube --lang pt",
		Args:    cobra.MaximumNArgs(1),
	}
	for _, s := range scene.All {
		cmd.ValidArgs = append(cmd.ValidArgs, s.Name+"\t"+s.Title.EN)
	}
	cmd.Flags().StringVar(&t.lang, "lang", "en", "language of the story: en or pt")
	cmd.Flags().BoolVar(&t.yes, "yes", false, "do not ask before a scene deletes an acceptor's disk")
	cmd.Flags().BoolVar(&t.events, "events", false, "print the protocol events that show each step")
	env.RemoteFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if t.lang != "en" && t.lang != "pt" {
			return exit.Usagef("--lang %q is not en or pt", t.lang)
		}
		if len(args) == 0 {
			return t.list()
		}
		return t.play(cmd, args[0])
	}
	return cmd
}

func (t *terminal) translate(text scene.Text) string {
	if t.lang == "pt" {
		return text.PT
	}
	return text.EN
}

func (t *terminal) list() error {
	return t.Print(scene.All, func(row func(...any)) {
		row("SCENE", "NEEDS", "STORY")
		for _, s := range scene.All {
			needs := "-"
			if s.Local {
				needs = "a local cluster"
			} else if s.Interactive {
				needs = "the web page"
			}
			row(s.Name, needs, t.translate(s.About))
		}
	})
}

func (t *terminal) play(cmd *cobra.Command, name string) error {
	s := scene.Find(name)
	if s == nil {
		return exit.Errorf(exit.Usage, "paxosctl scene lists them", "there is no scene %q", name)
	}
	if s.Interactive {
		return exit.Errorf(exit.Usage, "paxosctl ui opens it; docs/guides/course.md makes the same moves with curl",
			"the scene %s is played on the web page", name)
	}
	return t.WithCluster(cmd, func(ctx context.Context, p *cli.Cluster) error {
		if _, err := t.GossipMembers(ctx, p); err != nil {
			return err
		}
		stage := t.newStage(ctx, p)
		if why := t.translate(s.Obstacle(stage)); why != "" {
			return exit.Usagef("%s", strings.TrimSuffix(why, "."))
		}
		t.startReadingInput()
		if s.Deletes && !t.yes {
			if t.lines == nil {
				return exit.Errorf(exit.Usage, "add --yes to play it", "the scene %s deletes an acceptor's disk", name)
			}
			question := scene.Text{EN: "This scene deletes an acceptor's disk. Type yes to go on: ",
				PT: "Esta cena apaga o disco de um acceptor. Digite sim para continuar: "}
			if answer, err := t.prompt(ctx, question); err != nil || answer != "yes" && answer != "sim" {
				return errors.Join(err, errors.New("nothing was changed"))
			}
		}
		return s.Play(ctx, stage)
	})
}

// newStage returns the scene's access to the cluster: its nodes, clients, and the means to inject faults.
func (t *terminal) newStage(ctx context.Context, p *cli.Cluster) *scene.Stage {
	stage := &scene.Stage{Life: context.WithoutCancel(ctx), Show: t.show,
		Client: func(address string) (*client.Client, error) { return p.ClientFor([]string{address}) }}
	stage.Targets = func() []diagnose.Target {
		lookupCtx, cancel := context.WithTimeout(ctx, p.AnswerTimeout())
		defer cancel()
		p.Reload(lookupCtx)              // a scene may add nodes
		list, _ := t.Nodes(lookupCtx, p) // on an error the list is empty, which the scene reports
		return list
	}
	remedies := p.Remedies()
	stage.Kubectl = remedies.Kubectl
	if c, _ := t.SavedCluster(); c != nil && remedies.Local {
		stage.Faults = &local.Faults{Dir: c.Dir(), Authorization: p.Authorization()}
	}
	return stage
}

// startReadingInput begins to read lines, if standard input is a terminal.
func (t *terminal) startReadingInput() {
	if in, ok := t.In.(*os.File); ok && term.IsTerminal(int(in.Fd())) && !t.IsJSON() {
		t.lines = make(chan string)
		go func() {
			defer close(t.lines)
			for lines := bufio.NewScanner(in); lines.Scan(); {
				t.lines <- strings.ToLower(strings.TrimSpace(lines.Text()))
			}
		}()
	}
}

// prompt returns the next line, or "" at once if nobody is at the keyboard.
func (t *terminal) prompt(ctx context.Context, question scene.Text) (string, error) {
	if t.lines == nil {
		return "", nil
	}
	fmt.Fprint(t.Err, t.translate(question))
	select {
	case line := <-t.lines:
		return line, nil
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

func (t *terminal) show(ctx context.Context, step scene.Step) error {
	if t.IsJSON() {
		return cli.WriteJSON(t.Out, step, "")
	}
	if step.Kind != scene.Failed { // a failure is printed as the command's error
		fmt.Fprintf(t.Out, "\n%s\n", wrap(fmt.Sprintf("(%d/%d) %s", step.Number, step.Of, t.translate(step.Text))))
	}
	if step.Command != "" {
		fmt.Fprintf(t.Out, "\n    %s\n", step.Command)
	}
	for _, e := range step.Events {
		if t.events {
			fmt.Fprintf(t.Out, "    %s\n", describeEvent(e))
		}
	}
	switch {
	case step.Kind == scene.Ask:
		return t.ask(ctx, step)
	case step.Waits:
		_, err := t.prompt(ctx, scene.Text{EN: "[Enter] ", PT: "[Enter] "})
		return err
	}
	return nil
}

func (t *terminal) ask(ctx context.Context, step scene.Step) error {
	for i, option := range step.Options {
		fmt.Fprintf(t.Out, "  %d) %s\n", i+1, t.translate(option))
	}
	answer, err := t.prompt(ctx, scene.Text{EN: "Your guess: ", PT: "O seu palpite: "})
	if answer == strconv.Itoa(step.Answer+1) {
		fmt.Fprintln(t.Out, t.translate(scene.Text{EN: "Right. Now we try it.", PT: "Certo. Agora vamos testar."}))
	} else if answer != "" {
		fmt.Fprintln(t.Out, t.translate(scene.Text{EN: "Not quite. Watch.", PT: "Não é bem assim. Veja."}))
	}
	return err
}

func describeEvent(e client.Event) string {
	line := fmt.Sprintf("%-10s %-12s", e.Node, e.Kind)
	for _, field := range [][2]string{{"peer", string(e.Peer)}, {"ballot", e.Ballot}, {"slot", fmt.Sprint(e.Slot)},
		{"reason", e.Reason}} {
		if field[1] != "" && field[1] != "0" {
			line += " " + field[0] + "=" + field[1]
		}
	}
	return strings.TrimSpace(line)
}

// wrap breaks a text into lines of about 80 columns.
func wrap(text string) string {
	var b strings.Builder
	column := 0
	for word := range strings.FieldsSeq(text) {
		if width := len([]rune(word)); column > 0 && column+width >= 80 {
			b.WriteByte('\n')
			column = 0
		} else if column > 0 {
			b.WriteByte(' ')
			column++
		}
		b.WriteString(word)
		column += len([]rune(word))
	}
	return b.String()
}
