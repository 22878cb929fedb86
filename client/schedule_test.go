package client_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // for a machine without zone files

	"github.com/drystone-store/drystone/client"
)

func TestEveryCountsFromAFixedEpoch(t *testing.T) {
	after := time.Date(2025, 1, 1, 15, 45, 0, 0, time.FixedZone("Kathmandu", 20700)) // 10:00 UTC
	for period, want := range map[time.Duration]string{
		time.Second:        "2025-01-01T10:00:01Z",
		time.Hour:          "2025-01-01T11:00:00Z",
		7 * 24 * time.Hour: "2025-01-06T00:00:00Z",
	} {
		if got := client.Every(period).Next(after).UTC().Format(time.RFC3339Nano); got != want {
			t.Errorf("Every(%v) gives %s, want %s", period, got, want)
		}
	}
}

const quarterHour = 15 * time.Minute

// watchClock reads a zone's clock at each quarter of an hour in 2025, and returns the readings of
// each day. Unlike Daily, it never converts a reading to a time.
func watchClock(zone *time.Location) (days [365][]time.Time) {
	at := time.Date(2024, 12, 30, 0, 0, 0, 0, time.UTC).In(zone)
	for ; at.Year() <= 2025; at = at.Add(quarterHour) {
		if at.Year() == 2025 {
			days[at.YearDay()-1] = append(days[at.YearDay()-1], at)
		}
	}
	return days
}

// findReading returns the first time of a day at which the clock shows a quarter. If the clock
// skips it, the quarter moves by as much as the day is short: forward, or else backward.
func findReading(day []time.Time, quarter int) time.Time {
	missing := 96 - len(day)
	for _, want := range []int{quarter, quarter + missing, quarter - missing} {
		for _, at := range day[max(0, min(want-4, len(day))):] { // no clock here skips more than an hour
			if hour, minute, _ := at.Clock(); hour*4+minute/15 == want {
				return at
			}
		}
	}
	return time.Time{}
}

// Santiago skips the first hour of a day, Nuuk the last, and Lord Howe half an hour.
func TestDailyOverAYear(t *testing.T) {
	t.Parallel()
	for _, name := range []string{
		"Europe/Berlin", "America/New_York", "America/Santiago", "Australia/Lord_Howe", "America/Nuuk",
	} {
		zone, err := time.LoadLocation(name)
		if err != nil {
			t.Fatal(err)
		}
		days := watchClock(zone)
		for quarter := range 96 {
			schedule := client.Daily(quarter/4, quarter%4*15, zone)
			expect := func(after, want time.Time) {
				if got := schedule.Next(after.UTC()); !got.Equal(want) {
					t.Fatalf("%s, quarter %d: Next(%v) is %v, want %v", name, quarter, after, got, want)
				}
			}
			previous := days[0][0].Add(-time.Nanosecond)
			changes := 0
			for i, day := range days {
				want := findReading(day, quarter)
				expect(previous, want)
				expect(want.Add(-time.Nanosecond), want)
				if len(day) != 96 {
					changes++
				}
				if len(day) != 96 || i > 0 && len(days[i-1]) != 96 {
					for after := previous; after.Before(want); after = after.Add(quarterHour) {
						expect(after, want)
					}
				}
				previous = want
			}
			if changes != 2 {
				t.Fatalf("the clocks of %s change %d times, want 2", name, changes)
			}
		}
	}
}

func TestDailyInTheLastMinute(t *testing.T) {
	want := time.Date(2000, 1, 1, 23, 59, 0, 0, time.UTC)
	if got := client.Daily(23, 59, time.UTC).Next(bubbleStart); !got.Equal(want) {
		t.Errorf("the first time is %v, want %v", got, want)
	}
}

func TestWeeklyUsesTheDaysOfItsZone(t *testing.T) {
	zone := time.FixedZone("east", 13*3600) // its Monday begins on Sunday in UTC
	s := client.Weekly(2, 30, zone, time.Monday, time.Friday)
	var got []string
	for at := time.Date(2027, 3, 24, 0, 0, 0, 0, time.UTC); len(got) < 3; {
		at = s.Next(at.UTC())
		got = append(got, at.Format("Mon 02 15:04"))
	}
	if fmt.Sprint(got) != "[Fri 26 02:30 Mon 29 02:30 Fri 02 02:30]" {
		t.Error(got)
	}
}

func TestWeeklyRefusesInvalidArguments(t *testing.T) {
	c, err := client.New(client.Options{})
	must(err)
	defer c.Close()
	do := func(context.Context, time.Time, *client.Job) error { return nil }
	for _, s := range []client.Schedule{
		client.Weekly(9, 0, time.UTC), client.Weekly(9, 0, time.UTC, 7),
		client.Weekly(9, 0, time.UTC, -1), client.Weekly(24, 0, time.UTC, time.Sunday),
		client.Weekly(9, 0, nil, time.Saturday),
	} {
		err := c.Repeat(t.Context(), "reports", s, do, client.WorkOptions{})
		if !errors.Is(err, client.ErrNotApplied) || !strings.Contains(err.Error(), "Weekly") {
			t.Errorf("%v: %v", s, err)
		}
	}
	weekend := client.Weekly(9, 0, time.UTC, time.Saturday, time.Sunday)
	if next := weekend.Next(time.Date(2027, 1, 8, 0, 0, 0, 0, time.UTC)); next.Day() != 9 {
		t.Error(next)
	}
}
