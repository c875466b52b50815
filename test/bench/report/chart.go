package report

import (
	"errors"
	"fmt"
	"html"
	"slices"
	"strings"

	"paxos/test/support/tool"
)

// The chart has no background. Each colour has a contrast of about 4 to both white and black.
const (
	textColour = "#737b85"
	ourColour  = "#2f7fe0"
	peerColour = "#c06a1c"
)

// The layout of the chart, in pixels: two columns of panels below a heading.
const (
	panelWidth    = 440
	panelHeight   = 68
	headingHeight = 56
	barLeft       = 34
	barWidth      = 170
)

// Chart returns an SVG image with one panel for each comparison (row) of the groups that was measured on simulated
// machines, through etcd's client. Each panel has our bar above etcd's.
func Chart(all []Comparison) (string, error) {
	var list []Comparison
	for _, g := range groups {
		list = append(list, g.selectRows(all)...)
	}
	list = slices.DeleteFunc(list, func(c Comparison) bool {
		return !c.Ours.HasMachines() || c.Ours.Protocol != "grpc" || len(c.Ratios()) == 0
	})
	if len(list) == 0 {
		return "", errors.New("no row of machines has been measured")
	}
	const title = "Three machines against etcd's three members, with etcd's client on both"
	width, height := 2*panelWidth, headingHeight+(len(list)+1)/2*panelHeight
	var b strings.Builder
	fmt.Fprintf(&b, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d" `+
		`role="img" font-family="Helvetica, Arial, sans-serif" font-size="13" fill="%s">`+"\n",
		width, height, textColour)
	fmt.Fprintf(&b, "<title>%s</title>\n", title)
	fmt.Fprintf(&b, `<text y="17" font-size="16" font-weight="bold">%s</text>`+"\n", title)
	b.WriteString(`<text y="36">Shorter is better, except for rates. Bars are medians; ` +
		"a factor is the median of the ratios of pairs of runs.</text>\n")
	for i, c := range list {
		fmt.Fprintf(&b, `<g transform="translate(%d %d)">`+"\n", i%2*panelWidth, headingHeight+i/2*panelHeight)
		writePanel(&b, c)
		b.WriteString("</g>\n")
	}
	b.WriteString("</svg>\n")
	return b.String(), nil
}

// writePanel draws one row. Its bars begin at zero, and the longer one has the full width.
func writePanel(b *strings.Builder, c Comparison) {
	ours, peer, _ := c.Medians()
	fmt.Fprintf(b, `<text y="12" font-weight="bold">%s</text>`+"\n", html.EscapeString(c.Description))
	for i, bar := range []struct {
		name, colour, note string
		value              float64
	}{
		{"ours", ourColour, " (" + formatFactor(Median(c.Ratios())) + ")", ours},
		{"etcd", peerColour, "", peer},
	} {
		y, length := 19+18*i, barWidth*bar.value/max(ours, peer)
		fmt.Fprintf(b, `<text y="%d">%s</text><rect x="%d" y="%d" width="%.1f" height="14" fill="%s"/>`,
			y+12, bar.name, barLeft, y, length, bar.colour)
		fmt.Fprintf(b, `<text x="%.1f" y="%d">%s</text>`+"\n", barLeft+length+6, y+12,
			html.EscapeString(formatNumber(bar.value)+" "+c.Figure.unit()+bar.note))
	}
}

// WriteChart draws the chart of a file of results into the file image.
func WriteChart(image, file string) error {
	f, err := Read(file)
	if err != nil {
		return err
	}
	svg, err := Chart(f.Rows)
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	return tool.ReplaceFile(image, []byte(svg))
}
