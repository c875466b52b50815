//go:build full

package cluster

import (
	"regexp"
	"slices"
	"strconv"
	"time"
)

// This oracle computes which points in time a set of archive files can restore. It uses no product code, and ignores
// diverged histories.

var archiveName = regexp.MustCompile(`paxos-archive-(\w+)-\w+-(\d+)-(\d+)-([0-9T.]+Z)-[\w.]+\.(base|log)$`)

// oracleFile is a base or a log segment of an archive. first and last are its slots.
type oracleFile struct {
	key         string
	first, last int
	time        time.Time
	isBase      bool
}

// checkpoint is a point in time, with the cluster's last slot and revision at that time.
type checkpoint struct {
	time           time.Time
	slot, revision int
}

// parseArchiveKeys parses the keys of one cluster's archive.
func parseArchiveKeys(cluster string, keys []string) (files []oracleFile) {
	for _, key := range keys {
		if m := archiveName.FindStringSubmatch(key); m != nil && m[1] == cluster {
			f := oracleFile{key: key, isBase: m[5] == "base"}
			f.first, _ = strconv.Atoi(m[2])
			f.last, _ = strconv.Atoi(m[3])
			f.time, _ = time.Parse("20060102T150405.000Z", m[4])
			files = append(files, f)
		}
	}
	return files
}

// covers reports whether the intact files can restore p. That needs a base from before p, and a log without gaps from
// that base up to a file that includes p's slot and is not older than p.
func covers(intact []oracleFile, p checkpoint) bool {
	hasSlot := func(slot int) bool {
		return slices.ContainsFunc(intact, func(f oracleFile) bool {
			return !f.isBase && f.first <= slot && slot <= f.last
		})
	}
	return slices.ContainsFunc(intact, func(base oracleFile) bool {
		if !base.isBase || base.time.After(p.time) {
			return false
		}
		reached := base.last
		for hasSlot(reached + 1) {
			reached++
		}
		return slices.ContainsFunc(intact, func(f oracleFile) bool {
			return p.slot <= f.last && f.last <= reached && !f.time.Before(p.time)
		})
	})
}
