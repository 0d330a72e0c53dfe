package dashboard

import (
	"fmt"
	"time"

	"oncegate/admin"
	"oncegate/telemetry/outcome"
)

// A chart is deliveries by the hour, as stacked bars. Widths are in per cent and heights in
// pixels, so that it fills any window and its words keep their size.
type chart struct {
	Top    int64 // what the upper line stands for
	Series [seriesCount]series
	Bars   []bar // those that are not empty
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
	// Of the drawing in parts.html.
	baseline, plotHeight = 124, 100
	minHeight            = 3 // one failure among thousands is still seen
)

// seriesOf sorts the result words into as few kinds as an eye tells apart.
func seriesOf(word string) int {
	switch result := outcome.Result(word); {
	case result == outcome.Fresh:
		return 0
	case result == outcome.Replay, result == outcome.Waited, result == outcome.Superseded:
		return 1
	case result.ReachedUnclaimed():
		return 2
	case admin.IsRefusal(word):
		return 4
	case result == outcome.Accepted:
		return 5
	}
	return 3
}

// newChart draws routes together; nil where nothing came.
func newChart(routes ...admin.RouteReport) *chart {
	if len(routes) == 0 {
		return nil
	}
	c := &chart{Series: [...]series{
		{"ran", "ran", 0}, {"stopped", "stopped", 0}, {"passed", "passed on", 0}, {"failed", "failed or put off", 0}, {"refused", "refused", 0},
		{"stored", "stored", 0},
	}}
	step := 100 / float64(len(routes[0].Buckets))
	for i, bucket := range routes[0].Buckets {
		b := bar{Start: bucket.Start, X: fmt.Sprintf("%.2f%%", step*(float64(i)+0.1)), Width: fmt.Sprintf("%.2f%%", step*0.8)}
		for _, route := range routes {
			for word, n := range route.Buckets[i].Results {
				b.Total += n
				b.Parts[seriesOf(word)].Count += n
				c.Series[seriesOf(word)].Total += n
			}
		}
		if b.Total > 0 {
			c.Bars, c.Top = append(c.Bars, b), max(c.Top, roundUp(b.Total))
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

// roundUp returns the next number that is one digit and zeros.
func roundUp(n int64) int64 {
	if n <= 10 {
		return n
	}
	return 10 * roundUp((n+9)/10)
}
