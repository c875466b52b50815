package cli

import (
	"context"
	"errors"
	"strings"

	"paxos/client"
	"paxos/internal/base/exit"
	"paxos/internal/cluster/kube"
	"paxos/internal/cluster/local"
	"paxos/internal/service"
	"paxos/internal/wire/httpcall"
)

// ExitCode returns the exit code for an error.
func ExitCode(err error) int {
	var exitErr *exit.Error
	var node *local.NotFoundError
	var child exit.Status
	switch {
	case err == nil:
		return exit.OK
	case errors.As(err, &child):
		return int(child)
	case errors.Is(err, exit.ErrInterrupted):
		return exit.Interrupted
	case errors.As(err, &exitErr):
		return exitErr.Code
	case errors.Is(err, service.ErrUsage), errors.Is(err, client.ErrBadRequest), errors.Is(err, local.ErrNoDirectory):
		return exit.Usage
	case errors.Is(err, client.ErrNotFound), errors.Is(err, client.ErrCompacted), errors.As(err, &node):
		return exit.NotFound
	case errors.Is(err, client.ErrConflict), errors.Is(err, client.ErrExpired), errors.Is(err, local.ErrRefused):
		return exit.Conflict
	case errors.Is(err, client.ErrDenied):
		return exit.Denied
	case errors.Is(err, client.ErrUnknown):
		return exit.Unknown
	case errors.Is(err, client.ErrUnavailable), errors.Is(err, context.DeadlineExceeded):
		return exit.Unavailable
	}
	return exit.Failure
}

// NoAnswerHint is the hint when no service answered.
const NoAnswerHint = "nothing was changed; is the cluster there? See --endpoints, and paxosctl local status"

// Sentence returns the sentence of Describe, without the hint.
func Sentence(err error) string {
	sentence, _ := Describe(err)
	return sentence
}

// NeedsRoom begins the hint of a command that stops with an error for which IsFull is true.
const NeedsRoom = "once there is room (delete keys, or raise the quota or the store's limit), "

// IsFull reports whether a write was refused because a quota or the store lacks room.
func IsFull(err error) bool {
	problem, ok := errors.AsType[*client.Problem](err)
	return ok && problem.Kind() == "disk-full"
}

// Describe returns an error as a sentence, and a hint or "".
func Describe(err error) (sentence, hint string) {
	var exitErr *exit.Error
	var problem *client.Problem
	var kubeErr *kube.Error
	switch {
	case errors.Is(err, exit.ErrInterrupted):
		return err.Error(), ""
	case errors.As(err, &exitErr):
		return exitErr.Error(), exitErr.Hint
	case errors.As(err, &problem):
		return problem.Detail, translateHint(problem.Hint)
	case errors.Is(err, service.ErrUsage):
		return strings.TrimPrefix(err.Error(), service.ErrUsage.Error()+": "), "see --help"
	case httpcall.IsCertificateRefused(err):
		return strings.TrimPrefix(err.Error(), client.ErrDenied.Error()+": "), RefusedCertificateHint
	case errors.Is(err, client.ErrUnavailable) && errors.As(err, &kubeErr) && kubeErr.AffectsCluster():
		return kubeErr.Detail, kubeErr.Hint
	case errors.Is(err, client.ErrUnavailable):
		return strings.TrimPrefix(err.Error(), client.ErrUnavailable.Error()+": "), NoAnswerHint
	}
	for _, sentinel := range []error{client.ErrConflict, client.ErrNotFound, client.ErrCompacted,
		client.ErrBadRequest} {
		if sentence, ok := strings.CutPrefix(err.Error(), sentinel.Error()+": "); ok {
			if sentinel == client.ErrBadRequest {
				return sentence, "no request was sent; see --help"
			}
			return sentence, "" // the exit code already conveys the prefix
		}
	}
	return err.Error(), ""
}

// hintReplacer maps phrases in REST's hints to paxosctl's commands and flags.
var hintReplacer = strings.NewReplacer(
	"?timeout=", "--timeout", "?consistency=stale", "--consistency stale", "?prefix", "--prefix",
	"?force", "--force", "?end=…", "--end",
	"see /gossip/nodes for a list of the nodes", "paxosctl members lists the nodes",
	"see /gossip/nodes for that node's address", "paxosctl members shows that node's address",
	"use https:// and the cluster's authority", "--tls-ca FILE names the authority to trust",
	"see /livez", "see paxosctl status", "send less in one request", "nothing was changed",
	"look up the outcome, or DELETE it to cancel the command if it is not yet applied; "+
		"a resend with the same Idempotency-Key is safe", unknownHint,
)

const unknownHint = "paxosctl outcome shows the outcome; paxosctl burn cancels the command if it is not yet " +
	"applied; a resend with the same --key is safe"

func translateHint(hint string) string {
	if example, ok := strings.CutPrefix(hint, "for example "); ok && strings.ContainsAny(example, "{/?") {
		return "see --help" // the example is a request body, which paxosctl builds itself
	}
	return hintReplacer.Replace(hint)
}

// KindOf returns the kind, such as "no-quorum", of a node's error response (client.Problem) in err, or "" if err has
// none.
func KindOf(err error) string {
	if problem, ok := errors.AsType[*client.Problem](err); ok {
		return problem.Kind()
	}
	return ""
}

// LacksQuorum reports whether a node refused because too few acceptors answer.
func LacksQuorum(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	return ok && (p.Kind() == "no-quorum" || p.Needed != nil)
}

func lacksLearner(err error) bool {
	return KindOf(err) == "no-learner"
}
