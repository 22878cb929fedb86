package main

import (
	"fmt"
	"math"

	"gonum.org/v1/gonum/stat"
	"gonum.org/v1/gonum/stat/distuv"
)

// ratio is a quotient of two totals, with its 95 % confidence interval.
type ratio struct {
	value  float64
	margin float64 // half the interval's width; infinite after a single round
}

// estimateRatio returns the ratio of the means of ours and theirs, which have one figure for each
// round. The benchmark turns of a round run on the same clusters and at nearly the same time, so
// only whole rounds count as independent observations.
func estimateRatio(ours, theirs []float64) ratio {
	r := ratio{mean(ours) / mean(theirs), math.Inf(1)}
	if len(ours) == 1 {
		return r
	}
	var squares float64
	for i := range ours {
		squares += math.Pow(ours[i]-r.value*theirs[i], 2)
	}
	n := float64(len(ours))
	studentT := distuv.StudentsT{Sigma: 1, Nu: n - 1}
	r.margin = studentT.Quantile(0.975) * math.Sqrt(squares/(n-1)/n) / mean(theirs)
	return r
}

// inverse returns the reciprocal, with the same relative margin.
func (r ratio) inverse() ratio { return ratio{1 / r.value, r.margin / (r.value * r.value)} }

func (r ratio) hasMargin() bool { return !math.IsInf(r.margin, 0) }

func (r ratio) String() string {
	decimals := 2
	if r.value < 0.1 {
		decimals = 3
	}
	if !r.hasMargin() {
		return fmt.Sprintf("%.*f", decimals, r.value)
	}
	return fmt.Sprintf("%.*f ± %.*f", decimals, r.value, decimals, r.margin)
}

func mean(values []float64) float64 { return stat.Mean(values, nil) }
