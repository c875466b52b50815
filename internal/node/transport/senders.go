package transport

import (
	"slices"

	"paxos/paxos"
)

// kindsByRole lists the kinds of messages that each role sends to other nodes. A test in sim compares the list with
// what the roles really send. An acceptor passes an operator's Init or Begin on to the first acceptor.
var kindsByRole = map[paxos.RoleName][]paxos.Kind{
	paxos.ProposerRole: {paxos.KindSurvey, paxos.KindPrepare, paxos.KindAccept, paxos.KindHeartbeat, paxos.KindHandover,
		paxos.KindProposed, paxos.KindRefused, paxos.KindConfigured, paxos.KindLocate, paxos.KindRoute,
		paxos.KindPropose, paxos.KindFinish},
	paxos.AcceptorRole: {paxos.KindSurveyed, paxos.KindPromise, paxos.KindAccepted, paxos.KindNack, paxos.KindHeard,
		paxos.KindHighestIs, paxos.KindLearn, paxos.KindVoted, paxos.KindInitialised, paxos.KindForm, paxos.KindFormed,
		paxos.KindEnroll, paxos.KindInit, paxos.KindBegin, paxos.KindSurvey, paxos.KindConfigured},
	paxos.LearnerRole: {paxos.KindSurvey, paxos.KindHighest, paxos.KindCatchUp, paxos.KindChosen, paxos.KindFinish,
		paxos.KindPropose, paxos.KindNotify, paxos.KindKept, paxos.KindStateIs, paxos.KindSnapshotAsk,
		paxos.KindSnapshotPart, paxos.KindConfigured},
	paxos.ClientRole: {paxos.KindSurvey, paxos.KindPropose, paxos.KindLocate},
}

// RoleSends reports whether nodes of this role send messages of this kind.
func RoleSends(role paxos.RoleName, kind paxos.Kind) bool {
	return slices.Contains(kindsByRole[role], kind)
}
