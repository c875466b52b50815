package main

import (
	"bytes"
	"debug/buildinfo"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"golang.org/x/mod/module"
)

// standardLibrary is the name under which scanners look up Go's own vulnerabilities.
const standardLibrary = "stdlib"

// goLicenceModule has the same LICENSE and PATENTS files as Go itself. Distributions move or rewrite these files in
// GOROOT, whereas this module's copy is the same on every host.
const goLicenceModule = "golang.org/x/sys"

// linkedModules returns the modules that are linked into any of the programs, sorted.
func linkedModules(programs []string) ([]module.Version, error) {
	linked := map[module.Version]bool{}
	for _, program := range programs {
		info, err := buildinfo.ReadFile(program)
		if err != nil {
			return nil, err
		}
		linked[module.Version{Path: standardLibrary, Version: strings.TrimPrefix(info.GoVersion, "go")}] = true
		for _, m := range info.Deps {
			if m.Replace == nil { // only this repository's modules replace each other
				linked[module.Version{Path: m.Path, Version: m.Version}] = true
			}
		}
	}
	list := slices.Collect(maps.Keys(linked))
	module.Sort(list)
	return list, nil
}

func writeSBOM(path, version string, modules []module.Version) error {
	var components []cdx.Component
	for _, m := range modules {
		components = append(components, cdx.Component{Type: cdx.ComponentTypeLibrary, Name: m.Path, Version: m.Version,
			PackageURL: "pkg:golang/" + strings.ReplaceAll(m.String(), "+", "%2B")})
	}
	bom, product := cdx.NewBOM(), cdx.Component{Type: cdx.ComponentTypeApplication, Name: "paxos", Version: version}
	bom.Metadata, bom.Components = &cdx.Metadata{Component: &product}, &components
	var text bytes.Buffer
	if err := cdx.NewBOMEncoder(&text, cdx.BOMFileFormatJSON).SetPretty(true).Encode(bom); err != nil {
		return err
	}
	return os.WriteFile(path, text.Bytes(), 0o644)
}

// writeLicences collects the licences and notices of all modules. It fails if a module has none.
func writeLicences(path string, modules []module.Version) error {
	cache, err := exec.Command("go", "env", "GOMODCACHE").Output()
	if err != nil {
		return fmt.Errorf("go env: %w", err)
	}
	goLicence := slices.IndexFunc(modules, func(m module.Version) bool { return m.Path == goLicenceModule })
	if goLicence < 0 {
		return fmt.Errorf("no program links %s, which has the licence of Go", goLicenceModule)
	}
	all := []byte("The programs contain these Go modules, unmodified. \"go mod download\" fetches their source.\n")
	for _, m := range modules {
		source := m
		if m.Path == standardLibrary {
			source = modules[goLicence]
		}
		escaped, err := module.EscapePath(source.Path)
		if err != nil {
			return err
		}
		text, err := licencesIn(os.DirFS(filepath.Join(strings.TrimSpace(string(cache)), escaped+"@"+source.Version)), m)
		if err != nil {
			return err
		}
		all = append(all, text...)
	}
	return os.WriteFile(path, all, 0o644)
}

var licencePattern = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying|notice|patents)([-_.]|$)`)

func licencesIn(source fs.FS, m module.Version) (all []byte, err error) {
	err = fs.WalkDir(source, ".", func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (entry.Name() == "testdata" || m.Path == standardLibrary && path != "."):
			return fs.SkipDir
		case entry.IsDir(), !licencePattern.MatchString(entry.Name()), filepath.Ext(path) == ".go":
			return nil
		}
		text, err := fs.ReadFile(source, path)
		all = fmt.Appendf(all, "\n======== %s: %s\n\n%s", m, path, text)
		return err
	})
	if err == nil && len(all) == 0 {
		err = fmt.Errorf("%s has no licence file", m)
	}
	return all, err
}
