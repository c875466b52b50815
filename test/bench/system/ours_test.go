package system

import (
	"bytes"
	"os"
	"os/exec"
	"testing"
)

func TestProcessResourcesAreMeasured(t *testing.T) {
	before, err := MeasureUsage([]int{os.Getpid()})
	if err != nil {
		t.Fatal(err)
	}
	sum := 0
	for i := range 400_000_000 {
		sum += i * sum
	}
	block := bytes.Repeat([]byte{byte(sum) | 1}, 64<<20)
	after, err := MeasureUsage([]int{os.Getpid()})
	if err != nil {
		t.Fatal(err)
	}
	if after.CPU <= before.CPU || after.CPU > before.CPU+60 {
		t.Errorf("CPU time = %.2f s before the work and %.2f s after, want an increase", before.CPU, after.CPU)
	}
	if grown := after.Memory - before.Memory; grown < 48<<20 || after.Peak < after.Memory {
		t.Errorf("after allocating %d bytes, memory grew by %d bytes, with a peak of %d", len(block), grown, after.Peak)
	}
	if err := ResetPeak([]int{os.Getpid()}); err != nil {
		t.Error(err)
	}
}

func TestMeasuringAnExitedProcessFails(t *testing.T) {
	cmd := exec.Command("true")
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
	if _, err := MeasureUsage([]int{os.Getpid(), cmd.Process.Pid}); err == nil {
		t.Error("measuring an exited process did not fail")
	}
}

func TestMetricIsSummedOverItsLabels(t *testing.T) {
	page := "# HELP a_total x\na_total_more{x=\"1\"} 9\na_total{x=\"}\"} 1\na_total{x=\"2\"} 2.5\na_total 1e3 1700000000000\nb 7\n"
	if n, err := Metric(page, "a_total"); err != nil || n != 1003.5 {
		t.Errorf("Metric(a_total) = %v, %v; want 1003.5", n, err)
	}
	for _, wrong := range []string{"c", "a"} {
		if n, err := Metric(page, wrong); err == nil {
			t.Errorf("Metric(%s) = %v, want an error for a missing metric", wrong, n)
		}
	}
	if _, err := Metric("a x\n", "a"); err == nil {
		t.Error("Metric accepts a value that is not a number")
	}
}
