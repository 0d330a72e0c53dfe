//go:build integration

package bench

import (
	"fmt"
	"strings"
)

// chart returns an SVG bar chart of each setup's throughput relative to that of base, with
// one panel for each share of duplicates. Whiskers show the interquartile range.
func chart(setups []*setup, base *setup) string {
	const left, top, panelWidth, rowHeight, unit = 250, 66, 220, 28, 100 // in pixels; unit is the length of base's bar
	var svg strings.Builder
	add := func(format string, args ...any) { fmt.Fprintf(&svg, format+"\n", args...) }
	bottom := top + rowHeight*len(setups)

	add(`<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 %d %d" font-family="sans-serif" font-size="13">`, left+panelWidth*len(duplicateShares)+20, bottom+10)
	add(`<rect width="100%%" height="100%%" fill="white"/>`)
	add(`<text x="12" y="24" font-weight="bold">Throughput relative to in-app deduplication (higher is better)</text>`)
	for row, s := range setups {
		add(`<text x="12" y="%d">%s</text>`, top+row*rowHeight+15, s.name)
	}
	for i, percent := range duplicateShares {
		add(`<g transform="translate(%d)">`, left+i*panelWidth)
		add(`<text y="%d">%d%% duplicates</text>`, top-12, percent)
		for row, s := range setups {
			low, median, high := s.busy[i].rate().over(base.busy[i].rate()).quartiles()
			y, color := top+row*rowHeight, "#b8bec6"
			if s.proxy != nil {
				color = "#5b9be0"
			}
			add(`<rect y="%d" width="%.0f" height="20" fill="%s"/>`, y, median*unit, color)
			add(`<path d="M%.0f %dH%.0f" stroke="black"/>`, low*unit, y+10, high*unit)
			add(`<text x="%.0f" y="%d">%.2f</text>`, high*unit+6, y+15, median)
		}
		add(`</g>`)
	}
	add(`</svg>`)
	return svg.String()
}
