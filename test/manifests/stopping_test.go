package manifests

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"strconv"
	"time"
)

// stopLimit returns the longest time that a node takes to stop: to hand over, to finish requests, and to leave gossip.
// The constants are not exported, so it reads them from the source.
func stopLimit() (time.Duration, error) {
	drain, drainErr := durationConstant("internal/node/assembly/node.go", "drainLimit")
	requests, requestsErr := durationConstant("internal/node/assembly/node.go", "requestsLimit")
	leave, leaveErr := durationConstant("gossip/gossip.go", "leaveTimeout")
	// handOver waits half a second longer than the drain.
	return drain + 500*time.Millisecond + requests + leave, errors.Join(drainErr, requestsErr, leaveErr)
}

func durationConstant(source, name string) (time.Duration, error) {
	file, err := parser.ParseFile(token.NewFileSet(), filepath.Join(repository, source), nil,
		parser.SkipObjectResolution)
	if err != nil {
		return 0, err
	}
	for n := range ast.Preorder(file) {
		if spec, ok := n.(*ast.ValueSpec); ok && spec.Names[0].Name == name && len(spec.Values) > 0 {
			if d, ok := evalDuration(spec.Values[0]); ok {
				return d, nil
			}
		}
	}
	return 0, fmt.Errorf("%s has no constant %s any more", source, name)
}

// evalDuration evaluates an expression such as time.Second or 500 * time.Millisecond.
func evalDuration(e ast.Expr) (time.Duration, bool) {
	switch e := e.(type) {
	case *ast.SelectorExpr:
		d, ok := map[string]time.Duration{"Millisecond": time.Millisecond, "Second": time.Second,
			"Minute": time.Minute}[e.Sel.Name]
		return d, ok
	case *ast.BasicLit:
		n, err := strconv.Atoi(e.Value)
		return time.Duration(n), err == nil
	case *ast.BinaryExpr:
		x, ok := evalDuration(e.X)
		y, okY := evalDuration(e.Y)
		return x * y, ok && okY && e.Op == token.MUL
	}
	return 0, false
}
