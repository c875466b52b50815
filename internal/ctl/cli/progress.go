package cli

import (
	"time"

	"github.com/cheggaaa/pb/v3"
)

// Progress shows how many keys are done. Any goroutine may call Add. Finish clears the bar, and may be called again.
type Progress = pb.ProgressBar

// progressLine is the template of a line such as
//
//	[=====>         ]  40%  400 of 1000 keys written  125/s  4s left
const progressLine = `{{bar . "[" "=" ">" " " "]"}} {{percent . "%3.0f%%"}}  {{counters . "%s of %s"}} keys ` +
	`{{string . "verb"}}  {{speed . "%s/s" "?/s"}}  {{rtime . "%s" "%s" "?"}} left`

const (
	progressColumns      = 79
	progressLineInterval = 5 * time.Second // without a terminal
)

// StartProgress shows how many of total keys are done: as a bar on a terminal, otherwise as a line now and then, and
// not at all if the output is JSON. verb says what is done to the keys. The caller must call Finish.
func (pr *Printer) StartProgress(verb string, total int) *Progress {
	bar := pb.New(total).SetWriter(pr.Err).SetWidth(progressColumns).Set("verb", verb)
	switch {
	case pr.IsJSON():
		return bar
	case IsTerminal(pr.Err):
		bar.SetTemplate(progressLine).Set(pb.CleanOnFinish, true)
	default: // no final line, so that a short run prints nothing
		bar.SetTemplate("{{if not .IsFinished}}" + progressLine + "\n{{end}}").SetRefreshRate(progressLineInterval)
	}
	return bar.Start()
}
