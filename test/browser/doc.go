// Package browser runs the web page's tests, which are JavaScript files in internal/page/ui/test. Each starts ten nodes
// and drives Chromium.
//
// It has no checks of its own: it builds the program, chooses ports, and lets go test report the result.
package browser
