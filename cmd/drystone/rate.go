package main

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/drystone-store/drystone/internal/base/jsonvalue"
	"github.com/drystone-store/drystone/internal/command/cli"
	"github.com/drystone-store/drystone/internal/store/keyspace"
)

// rateFlag is a number of deliveries in a period, such as 100/1m. The zero value is no rate.
type rateFlag struct {
	count int
	per   time.Duration
}

func (*rateFlag) Type() string { return "COUNT/PERIOD" }

func (r *rateFlag) String() string {
	if r.count == 0 {
		return ""
	}
	return formatRate(r.count, r.per)
}

func (r *rateFlag) Set(text string) error {
	text = strings.Replace(cli.Keyword(text), " per ", "/", 1)
	if text == "0" || text == "none" {
		*r = rateFlag{}
		return nil
	}
	countText, periodText, _ := strings.Cut(text, "/")
	count, err := strconv.Atoi(strings.TrimSpace(countText))
	per, hasPeriod := parsePeriod(strings.TrimSpace(periodText))
	switch {
	case err != nil && !errors.Is(err, strconv.ErrRange) || !hasPeriod:
		return errors.New("a rate is a whole number and a period, such as 20/s, 100/min or 1/2s")
	case count == 0:
		return errors.New("a rate cannot stop a queue; use `drystone pause`, or --rate none for no rate")
	case count < 0 || count > keyspace.MaxLimit:
		return fmt.Errorf("the number must be from 1 to %d", keyspace.MaxLimit)
	case per < time.Millisecond || per > keyspace.MaxPerMs*time.Millisecond:
		return errors.New("the period must be from 1ms to 24h")
	}
	// Round the period up to whole milliseconds, as SetLimit does.
	*r = rateFlag{count, (per + time.Millisecond - 1).Truncate(time.Millisecond)}
	return nil
}

// parsePeriod parses a duration, or a unit alone, as in "20/s".
func parsePeriod(text string) (time.Duration, bool) {
	if strings.IndexFunc(text, unicode.IsLetter) == 0 {
		text = "1" + text
	}
	return jsonvalue.ParseDuration(text)
}

// formatRate returns a rate in a form that rateFlag accepts, such as 100/1m.
func formatRate(count int, per time.Duration) string {
	period := per.String()
	if per%time.Minute == 0 {
		period = strings.TrimSuffix(period, "0s")
	}
	if per%time.Hour == 0 {
		period = strings.TrimSuffix(period, "0m")
	}
	return fmt.Sprintf("%d/%s", count, period)
}
