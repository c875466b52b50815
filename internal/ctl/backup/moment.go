package backup

import (
	"errors"
	"fmt"
	"math"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
	_ "time/tzdata" // the image has no zones
)

const (
	day        = 24 * time.Hour
	timeHint   = `write it as '10 minutes ago', as '2027-01-31 14:05:00' in local time, or as 2027-01-31T13:05:00Z`
	offsetForm = "-07:00"
)

var (
	durationPart = regexp.MustCompile(`^(\d+(?:\.\d+)?|an? )\s*([a-z]+)[\s,]*(?:and\s+)?`)
	units        = map[string]time.Duration{
		"ms": time.Millisecond, "s": time.Second, "sec": time.Second, "second": time.Second,
		"m": time.Minute, "min": time.Minute, "minute": time.Minute, "h": time.Hour, "hr": time.Hour, "hour": time.Hour,
		"d": day, "day": day, "w": 7 * day, "week": 7 * day,
	}
	capitalM    = regexp.MustCompile(`\d\s*M($|[^A-Za-z])`)
	errCapitalM = errors.New("a capital M is ambiguous: write minutes as m, and months in days, such as 180d")
	dateAndTime = regexp.MustCompile(`^(\d{4}-\d\d-\d\d)(?:[Tt]|\s+)(\d\d?:\d\d)(:\d\d(?:[.,]\d+)?)?\s*(\S*)$`)
)

// parseDuration parses a duration such as 7d, 1h30m or "2 hours 5 minutes".
func parseDuration(text string) (time.Duration, error) {
	if capitalM.MatchString(text) {
		return 0, errCapitalM
	}
	var length float64
	for rest := strings.ToLower(strings.TrimSpace(text)); ; {
		part := durationPart.FindStringSubmatch(rest)
		if part == nil {
			break
		}
		unit, known := units[part[2]]
		if !known {
			unit, known = units[strings.TrimSuffix(part[2], "s")]
		}
		n, err := strconv.ParseFloat(part[1], 64)
		if err != nil {
			n = 1 // "an hour"
		}
		if length, rest = length+n*float64(unit), rest[len(part[0]):]; !known || length >= math.MaxInt64 {
			break
		} else if rest == "" {
			return time.Duration(length), nil
		}
	}
	return 0, errors.New("it is not a length of time, such as 36h or 7d")
}

// parseMoment parses a moment in the past: a duration ago, or a date and a time. Without a zone, these are in the zone
// of now. It refuses a text that could mean two moments.
func parseMoment(text string, now time.Time) (time.Time, error) {
	if capitalM.MatchString(text) {
		return time.Time{}, errCapitalM
	}
	text = strings.TrimSpace(text)
	if length, err := parseDuration(strings.TrimSuffix(strings.ToLower(text), "ago")); err == nil {
		return now.Add(-length).Truncate(time.Millisecond), nil
	}
	parts := dateAndTime.FindStringSubmatch(text)
	if parts == nil {
		return time.Time{}, errors.New("it needs a date as year-month-day and a time of day, or a length of time")
	}
	if parts[3] == "" {
		parts[3] = ":00"
	}
	wall, err := time.Parse(time.DateTime, parts[1]+" "+parts[2]+parts[3])
	if err != nil {
		return time.Time{}, errors.New("there is no such date or time")
	}
	moment, err := inZone(wall, parts[4], now.Location())
	if err == nil && moment.After(now) {
		err = fmt.Errorf("it is in the future: now is %s", utcAndLocalTime(now))
	}
	return moment, err
}

// inZone returns the moment at which the clocks of a zone show wall. An empty zone means local.
func inZone(wall time.Time, zone string, local *time.Location) (time.Time, error) {
	switch upper := strings.ToUpper(zone); {
	case upper == "Z", upper == "UTC", upper == "GMT":
		return wall, nil
	case zone == "" && !matchesTZ(local):
		return time.Time{}, fmt.Errorf("TZ=%s is not the name of a zone: add a zone to the time, such as "+
			"Europe/Paris or -03:00", os.Getenv("TZ"))
	case zone == "":
		return inLocation(wall, local)
	case strings.Contains(zone, "/"):
		named, err := time.LoadLocation(zone)
		if err != nil {
			return time.Time{}, fmt.Errorf("there is no zone %s: write it like Europe/Paris", zone)
		}
		return inLocation(wall, named)
	}
	for _, layout := range []string{offsetForm, "-0700", "-07"} {
		if t, err := time.Parse(layout, zone); err == nil {
			_, offset := t.Zone()
			return wall.Add(-time.Duration(offset) * time.Second), nil
		}
	}
	return time.Time{}, fmt.Errorf("%s is ambiguous: use the 24-hour clock, and UTC, an offset such as -05:00 or a "+
		"zone such as Europe/Paris", zone)
}

// matchesTZ reports whether a location is the one that date(1) uses. Go takes UTC for a TZ that it cannot load.
func matchesTZ(local *time.Location) bool {
	tz := strings.TrimPrefix(os.Getenv("TZ"), ":")
	return local.String() != "UTC" || tz == "" || tz == "UTC" || tz == "UTC0"
}

// inLocation returns the moment at which the clocks of local show wall. It tries the zone's offsets a day before and a
// day after, which differ when the clocks are changed.
func inLocation(wall time.Time, local *time.Location) (time.Time, error) {
	var found []time.Time
	for _, near := range []time.Time{wall.Add(-day), wall.Add(day)} {
		_, offset := near.In(local).Zone()
		moment := wall.Add(-time.Duration(offset) * time.Second).In(local)
		if _, then := moment.Zone(); then == offset && (len(found) == 0 || !found[0].Equal(moment)) {
			found = append(found, moment)
		}
	}
	switch len(found) {
	case 0:
		return time.Time{}, errors.New("local clocks skipped that time when they were put forward")
	case 1:
		return found[0], nil
	}
	return time.Time{}, fmt.Errorf("it is ambiguous, because local clocks showed that time twice: add %s or %s",
		found[0].Format(offsetForm), found[1].Format(offsetForm))
}

// utcTime returns a moment in a form that parseMoment reads.
func utcTime(t time.Time) string { return t.UTC().Format(time.DateTime + " UTC") }

func utcAndLocalTime(t time.Time) string {
	if !matchesTZ(time.Local) {
		return utcTime(t)
	}
	return fmt.Sprintf("%s (local time %s)", utcTime(t), t.Local().Format(time.DateTime+" "+offsetForm))
}

// momentFlag is a pflag.Value for parseMoment.
type momentFlag struct {
	time.Time
	isRelative bool // such as "10 minutes ago"
}

func (f *momentFlag) Set(text string) (err error) {
	if f.Time, err = parseMoment(text, time.Now()); err != nil {
		return fmt.Errorf("%w; %s", err, timeHint)
	}
	f.isRelative = !dateAndTime.MatchString(strings.TrimSpace(text))
	return nil
}

func (f *momentFlag) String() string { return "" }
func (f *momentFlag) Type() string   { return "time" }

// durationFlag is a pflag.Value for parseDuration.
type durationFlag struct{ time.Duration }

func (f *durationFlag) Set(text string) (err error) {
	f.Duration, err = parseDuration(text)
	return err
}

func (f *durationFlag) String() string { return "" }
func (f *durationFlag) Type() string   { return "period" }
