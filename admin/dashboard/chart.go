package dashboard

import (
	"fmt"
	"time"

	"oncegate/admin"
)

// A chart shows deliveries per hour as stacked bars. Widths are percentages and heights are
// pixels, so the chart fits any window without scaling its text.
type chart struct {
	Top    int64 // the value at the top of the y axis
	Series [seriesCount]series
	Bars   []bar // empty bars are omitted
}

type series struct {
	Class, Label string
	Total        int64
}

type bar struct {
	Start    time.Time
	X, Width string
	Total    int64
	Parts    [seriesCount]part
}

type part struct {
	Count, Y, Height int64
}

const (
	seriesCount = 6
	// These coordinates must match the SVG in partials.html.
	baseline, plotHeight = 124, 100
	minHeight            = 3 // keeps one failure among thousands visible
)

// countsOf returns the figures that a chart draws, in the order of chart.Series.
func countsOf(f *admin.Figures) [seriesCount]int64 {
	return [...]int64{f.Ran, f.Stopped + f.Avoided, f.Passed, f.Failed, f.Rejected, f.Stored}
}

// newChart returns a combined chart of the routes, or nil if they had no deliveries.
func newChart(routes ...admin.RouteReport) *chart {
	if len(routes) == 0 {
		return nil
	}
	c := &chart{Series: [...]series{
		{"ran", "ran", 0}, {"stopped", "stopped", 0}, {"passed", "passed through", 0}, {"failed", "failed", 0}, {"rejected", "rejected", 0},
		{"stored", "stored", 0},
	}}
	step := 100 / float64(len(routes[0].Buckets))
	for i, bucket := range routes[0].Buckets {
		b := bar{Start: bucket.Start, X: fmt.Sprintf("%.2f%%", step*(float64(i)+0.1)), Width: fmt.Sprintf("%.2f%%", step*0.8)}
		for _, route := range routes {
			for s, n := range countsOf(&route.Buckets[i].Figures) {
				b.Total += n
				b.Parts[s].Count += n
				c.Series[s].Total += n
			}
		}
		if b.Total > 0 {
			c.Bars = append(c.Bars, b)
			c.Top = max(c.Top, roundUp(b.Total))
		}
	}
	if c.Bars == nil {
		return nil
	}
	for i := range c.Bars {
		c.Bars[i].stack(c.Top)
	}
	return c
}

func (b *bar) stack(top int64) {
	y := int64(baseline)
	for i := range b.Parts {
		if p := &b.Parts[i]; p.Count > 0 {
			p.Height = max(minHeight, p.Count*plotHeight/top)
			y -= p.Height
			p.Y = y
		}
	}
}

// roundUp rounds n up to one significant digit.
func roundUp(n int64) int64 {
	if n <= 10 {
		return n
	}
	return 10 * roundUp((n+9)/10)
}
