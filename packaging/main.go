// Command packaging writes the generated files of a release: manual pages, completions, the SBOM, the licences of
// linked code, and the root certificates that the container image trusts. It builds and packs nothing:
// scripts/release.sh does that.
//
//	go run . DIRECTORY VERSION PROGRAM...
//
// The same input, with the same SOURCE_DATE_EPOCH, makes the same bytes.
package main

import (
	"encoding/pem"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

func main() {
	if len(os.Args) < 4 {
		fmt.Fprintln(os.Stderr, "usage: packaging DIRECTORY VERSION PROGRAM...")
		os.Exit(2)
	}
	if err := write(os.Args[1], os.Args[2], os.Args[3:]); err != nil {
		fmt.Fprintln(os.Stderr, "packaging:", err)
		os.Exit(1)
	}
}

func write(dir, version string, programs []string) error {
	modules, err := linkedModules(programs)
	if err != nil {
		return err
	}
	return errors.Join(
		writeManuals(filepath.Join(dir, "man", "man1"), version),
		writeCompletions(filepath.Join(dir, "completions")),
		writeSBOM(filepath.Join(dir, "sbom.cdx.json"), version, modules),
		writeLicences(filepath.Join(dir, "THIRD-PARTY-LICENCES"), modules),
		writeRootCertificates(filepath.Join(dir, "ca-certificates.crt")))
}

// writeRootCertificates writes Mozilla's list of root certificates. Unlike the build machine's list, it is pinned to a
// version.
func writeRootCertificates(path string) error {
	var text []byte
	for root := range bundle.Roots() {
		if root.Constraint == nil { // PEM cannot express a constraint
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return os.WriteFile(path, text, 0o644)
}
