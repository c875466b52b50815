package inspect

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"sync"

	"paxos/internal/cluster/diagnose"
	"paxos/internal/ctl/cli"
	"paxos/internal/page/observe"
	"paxos/paxos"
)

const (
	slotsPerPage = 16 // the most slots that one request may name
	maxPages     = 16 // requests at once; with more, following would fall behind a busy cluster
	// labelsTimeout leaves a client service time to give up on a silent acceptor.
	labelsTimeout = 3 * diagnose.AnswerTimeout
)

// voteKey identifies a value: a slot may have a different value in each ballot.
type voteKey struct {
	slot   paxos.Slot
	ballot string
}

// labeler looks up labels, which are short descriptions of the values in slots. Events and responses are public and so
// carry no values. A client service returns a label if the caller may read the value and an acceptor still has it.
type labeler struct {
	note      func(format string, args ...any)
	cluster   *cli.Cluster
	hasWarned bool
}

// labels returns the labels of the votes in the given slots, newest first and for at most maxPages pages. If lookups
// fail, it warns once, and not again until a lookup has succeeded.
func (l *labeler) labels(ctx context.Context, slots []paxos.Slot) map[voteKey]string {
	var firsts []paxos.Slot
	for _, slot := range slices.Backward(slices.Sorted(slices.Values(slots))) {
		if len(firsts) == 0 || len(firsts) < maxPages && slot < firsts[len(firsts)-1] {
			firsts = append(firsts, max(slot, slotsPerPage)-slotsPerPage+1)
		}
	}
	pages, errs := make([]observe.Labels, len(firsts)), make([]error, len(firsts))
	var wg sync.WaitGroup
	for i, first := range firsts {
		wg.Go(func() { pages[i], errs[i] = l.page(ctx, first) })
	}
	wg.Wait()
	found := map[voteKey]string{}
	for i, page := range pages {
		if errs[i] != nil && !l.hasWarned && ctx.Err() == nil {
			l.note("values are missing: %s", cli.Sentence(errs[i]))
		}
		l.hasWarned = errs[i] != nil
		for _, label := range page.Labels {
			found[voteKey{label.Slot, label.Ballot}] = describeLabel(label)
		}
	}
	return found
}

// page asks the client services in turn for the labels from one slot on.
func (l *labeler) page(ctx context.Context, first paxos.Slot) (page observe.Labels, err error) {
	path := fmt.Sprintf("/ui/api/values?from=%d&limit=%d", first, slotsPerPage)
	for _, address := range l.cluster.Endpoints {
		attempt, cancel := context.WithTimeout(ctx, labelsTimeout)
		err = l.cluster.Nodes.Get(attempt, address, path, &page)
		cancel()
		if err == nil {
			break
		}
	}
	return page, err
}

// describeLabel returns a text such as: put "colour" "green" (+2 more).
func describeLabel(l observe.Label) string {
	text := l.Verb
	switch l.Verb {
	case "hidden":
		return "(you may not read it)"
	case "other":
		return "internal"
	}
	if l.Verb != "send" && len(l.Key) > 0 {
		text += " " + strconv.Quote(string(l.Key))
		if len(l.End) > 0 {
			text += ".."
		}
	}
	if l.Verb == "send" || l.Verb == "put" || len(l.Value) > 0 {
		text += " " + strconv.Quote(string(l.Value))
	}
	if l.Cut {
		text += "…"
	}
	if l.More > 0 {
		text += fmt.Sprintf(" (+%d more)", l.More)
	}
	return text
}
