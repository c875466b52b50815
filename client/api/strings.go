package api

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"paxos/internal/base/human"
)

// The String methods print one line and quote every text, so that data cannot be mistaken for
// syntax. A type that embeds another needs its own String method, or it would print only the
// embedded part.

// maxPrinted is the most bytes of a value that quoteValue prints.
const maxPrinted = 200

func quoteValue(text string) string {
	if len(text) <= maxPrinted {
		return strconv.Quote(text)
	}
	end := maxPrinted
	for utf8.ValidString(text) && !utf8.RuneStart(text[end]) {
		end--
	}
	return fmt.Sprintf("%s… (%d bytes)", strconv.Quote(text[:end]), len(text))
}

func joinStrings[T fmt.Stringer](list []T) string {
	texts := make([]string, len(list))
	for i, v := range list {
		texts[i] = v.String()
	}
	return strings.Join(texts, ", ")
}

// String returns the key, its value, its revision and its version.
func (k KV) String() string {
	if k.Value == nil && k.ValueBase64 == nil {
		return fmt.Sprintf("%q (revision %d, version %d)", k.Key, k.Mod, k.Version)
	}
	return fmt.Sprintf("%q = %s (revision %d, version %d)", k.Key, quoteValue(k.Text()), k.Mod, k.Version)
}

func (k KV) describeCurrent() string {
	return fmt.Sprintf("it is %s, at revision %d", quoteValue(k.Text()), k.Mod)
}

func (g Got) String() string { return g.KV.String() }

func (k Keys) String() string {
	return strings.TrimSuffix(fmt.Sprintf("%d of %s, at revision %d: %s",
		len(k.Keys), human.Count(k.Count, "key"), k.Revision, joinStrings(k.Keys)), ": ")
}

func (w Written) String() string {
	text := fmt.Sprintf("written at revision %d, slot %d", w.Revision, w.Slot)
	switch {
	case w.Key != nil:
		text = fmt.Sprintf("%v, slot %d", *w.Key, w.Slot)
	case w.Deleted != 0:
		text = fmt.Sprintf("%s deleted at revision %d, slot %d", human.Count(w.Deleted, "key"), w.Revision, w.Slot)
	}
	if len(w.Prev) > 0 {
		text += "; before: " + joinStrings(w.Prev)
	}
	return text
}

// String returns the lease's id, and its TTL, remaining time and keys if they are known.
func (l Lease) String() string {
	text := fmt.Sprintf("lease %v", l.ID)
	if l.TTL != 0 {
		text += fmt.Sprintf(", TTL %v", time.Duration(l.TTL)*time.Millisecond)
	}
	if l.Remaining != 0 {
		text += fmt.Sprintf(", %v left", time.Duration(l.Remaining)*time.Millisecond)
	}
	if len(l.Keys) > 0 {
		text += fmt.Sprintf(", keys %q", l.Keys)
	}
	return text
}

func (l Leased) String() string { return l.Lease.String() }

func (l Leases) String() string {
	return strings.TrimSuffix(human.Count(len(l.Leases), "lease")+": "+joinStrings(l.Leases), ": ")
}

func (p Place) String() string {
	state := "held"
	if !p.Held {
		state = fmt.Sprintf("%d ahead", p.Ahead)
	}
	return fmt.Sprintf("%q by %s: %s, token %d, lease %v", p.Name, quoteValue(p.Value), state, p.Token, p.Lease)
}

func (p Placed) String() string { return p.Place.String() }

func (q Queue) String() string {
	if q.Holder == nil {
		return fmt.Sprintf("%q: nobody", q.Name)
	}
	return fmt.Sprintf("%q by %s, token %d; %d waiting",
		q.Name, quoteValue(q.Holder.Value), q.Holder.Token, len(q.Queue))
}

func (e KeyEvent) String() string {
	if e.Type == "put" {
		return "put " + e.KV.String()
	}
	return fmt.Sprintf("%s %q", e.Type, e.Key)
}

func (c Changes) String() string {
	return fmt.Sprintf("revision %d: %s", c.Revision, joinStrings(c.Events))
}

func (s Sent) String() string {
	if s.Status == "pending" {
		return fmt.Sprintf("pending, command %v/%d", s.Session, s.Sequence)
	}
	return fmt.Sprintf("%s at slot %d, position %d", s.Status, s.Slot, s.Position)
}
