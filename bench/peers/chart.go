package main

import (
	"bytes"
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
)

// peerNames maps the first part of a system's name to its label in the chart. The chart shows only
// these peers.
var peerNames = map[string]string{
	"etcd": "etcd", "hashicorp": "hashicorp/raft", "dragonboat": "dragonboat",
}

// peer returns the chart's label for the baseline, or "" if the baseline is not in peerNames.
func (c comparison) peer() string {
	name, _, _ := strings.Cut(c.baseline.system(), "-")
	return peerNames[name]
}

// drawChart returns an SVG image with a bar for each row that compares throughput with a peer.
func drawChart(all []comparison) []byte {
	const (
		width, left, right = 760, 250, 190 // left and right are the margins beside the bars
		top, step, bar     = 64, 28, 16
		ink, grid, fill    = "#1f2328", "#d8dee4", "#4c8ed9"
	)
	all = slices.DeleteFunc(slices.Clone(all), func(c comparison) bool {
		return c.metric.unit != throughput.unit || c.peer() == ""
	})
	highest := 1.0
	for i := range all {
		r := &all[i].ratio
		if !r.hasMargin() {
			r.margin = 0
		}
		highest = max(highest, math.Ceil(r.value+r.margin))
	}
	x := func(ratio float64) float64 { return left + ratio/highest*(width-left-right) }
	bottom := float64(top + step*len(all))

	var svg bytes.Buffer
	text := func(x, y float64, attributes, content string) {
		fmt.Fprintf(&svg, `<text x="%.0f" y="%.0f"%s>%s</text>`+"\n", x, y, attributes,
			html.EscapeString(content))
	}
	line := func(x1, y1, x2, y2 float64, color string) {
		fmt.Fprintf(&svg, `<path d="M%.1f %.1fL%.1f %.1f" stroke="%s"/>`+"\n", x1, y1, x2, y2, color)
	}
	fmt.Fprintf(&svg, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%.0f" `+
		`font-family="sans-serif" font-size="13" fill="%s">`+"\n", width, bottom+36, ink)
	svg.WriteString(`<rect width="100%" height="100%" fill="white"/>` + "\n")
	text(16, 26, ` font-size="16" font-weight="bold"`,
		"Throughput, as a multiple of the fastest peer's")
	text(16, 46, "", "The line is the 95 % confidence interval.")
	for ratio := 0.0; ratio <= highest; ratio += math.Ceil(highest / 10) {
		line(x(ratio), top, x(ratio), bottom, grid)
		text(x(ratio), bottom+18, ` text-anchor="middle"`, fmt.Sprint(ratio, "×"))
	}
	for i, c := range all {
		middle := float64(top + step*i + step/2)
		text(left-10, middle+4, ` text-anchor="end"`, c.title)
		fmt.Fprintf(&svg, `<rect x="%d" y="%.0f" width="%.1f" height="%d" fill="%s"/>`+"\n", left,
			middle-bar/2, x(c.ratio.value)-left, bar, fill)
		line(x(max(0, c.ratio.value-c.ratio.margin)), middle,
			x(c.ratio.value+c.ratio.margin), middle, ink)
		text(width-right+14, middle+4, "", fmt.Sprintf("%.1f × %s", c.ratio.value, c.peer()))
	}
	svg.WriteString("</svg>\n")
	return svg.Bytes()
}
