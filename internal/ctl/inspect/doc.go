// Package inspect has the commands that look at a cluster: status, explain, leader, members, logs, responses, audit and
// version. Package diagnose draws the conclusions.
package inspect
