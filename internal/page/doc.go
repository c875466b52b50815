// Package page serves the web page of a client service: its files, its feed, its scenes and its faults.
//
// The files are in internal/page/ui, the feed is gathered by internal/page/observe, and the scenes, which are scripted
// demonstrations of Paxos, are in internal/page/scene. The page reads and writes keys through the ordinary routes, with
// its user's token, so those routes check the user's rights. This package checks rights only for labels. A label is a
// short description of the value that an acceptor has voted for in a slot, and shows a key and the start of its value.
//
// # The feed
//
// GET /ui/api/feed streams the state of all nodes as server-sent events, at most five a second:
//   - snapshot: the first event: all fields below, with the last 1,000 protocol events.
//   - change: the fields that changed. Its id is one above the previous id.
//   - alive: comes every second, so that you can tell a quiet cluster from a frozen client service.
//   - resync: you fell 32 changes behind, and they were dropped. A snapshot follows.
//
// Their fields are:
//   - nodes: all nodes: role, phase, ballot, leader, next slot. away says why a node does not answer. An acceptor's
//     silent_ms and timeout_ms describe the election timer.
//   - events: new protocol events, as in /view-logs.
//   - skipped: how many events were left out, by node and kind.
//   - diagnosis: the JSON of paxosctl explain.
//   - samples: new rates per second and mean latencies.
//   - place: this client service, its platform, the other client services, and the faults that are on.
//
// # The other routes
//
//   - GET /ui/api/log: returns GET /slots of all acceptors and learners that answer, as rows.
//   - GET /ui/api/slots/SLOT: returns the events of all nodes about one slot.
//   - GET /ui/api/nodes/ID: returns that node's /view-logs.
//   - GET /ui/api/values: returns GET /labels of all acceptors (see below). If you may not read a label's keys, the
//     label has only its slot, its ballot and the verb "hidden". The status is 503 if your rights cannot be checked,
//     because no learner has applied the slots before the newest label.
//   - GET /ui/api/scenes: lists the scenes. obstacle says why one cannot play on this cluster.
//   - POST /ui/api/hand/ID/MESSAGE: passes hold, release, prepare or accept on to a node. It returns the status, the
//     answer, and the command for curl.
//   - POST /ui/api/scenes/NAME: plays a scene, and streams a server-sent event named "step" for each of its steps. A
//     scene that deletes a disk plays only with ?confirm. Closing the stream ends the scene, and so does the end of
//     its caller's login.
//   - POST /ui/api/next: continues a scene after a step with "waits":true.
//   - POST /ui/api/faults: in a local cluster: kind is kill, pause or cut, of one node or machine, for 1 to 300 seconds
//     (default 30).
//   - DELETE /ui/api/faults: ends all faults.
//
// An acceptor's GET /labels takes from and limit (default 1, at most 16 slots). A label has slot, ballot, the verb
// (such as put) and key of the first command, 64 bytes of its value, and the number of further commands in the slot.
package page
