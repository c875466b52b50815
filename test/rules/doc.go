// Package rules tests that each rule of the store holds on each way in, on a cluster in memory. It does not test what
// only one API has, such as its spellings and its messages: the package of that front end does.
//
// rules_test.go has the table, with one row for each rule. ways_test.go lists the ways, and the codes by which each API
// says that it refuses. Every row is tried on every way, each time with a new user. trial_test.go judges the answers:
// an accepted request must have its effect, and a refused one must neither change nor show a key.
//
// To add a rule, add a row. To add a way, write an adapter and list it; all rows then apply to it. If a way departs
// from a rule on purpose, give the row an exception, which says what the way answers instead, and why. An exception
// that is not needed fails the test.
//
//	go test -tags full ./test/rules -run 'TestRules/quota'
package rules
