package tuning

import (
	"testing"
	"testing/fstest"
)

func TestMemoryHighIsTheLowestOfAllParents(t *testing.T) {
	root := fstest.MapFS{
		"sys/fs/cgroup/system.slice/memory.high":               {Data: []byte("300\n")},
		"sys/fs/cgroup/system.slice/paxos.service/memory.high": {Data: []byte("max\n")},
		"sys/fs/cgroup/memory.high":                            {Data: []byte("500\n")},
	}
	for cgroupFile, want := range map[string]uint64{
		"0::/system.slice/paxos.service\n": 300, "1:cpu:/\n0::/\n": 500, "": 0,
	} {
		root["proc/self/cgroup"] = &fstest.MapFile{Data: []byte(cgroupFile)}
		if got, err := memoryHigh(root); err != nil || got != want {
			t.Errorf("cgroup file %q: memoryHigh = %d, %v; want %d", cgroupFile, got, err, want)
		}
	}
}
