// SPDX-License-Identifier: Apache-2.0

package backup

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/robfig/cron/v3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// ParseSchedule parses spec.backup.schedule. It rejects time zones, dates that never occur, and intervals below a minute.
func ParseSchedule(text string) (cron.Schedule, error) {
	const format = `use five cron fields in UTC, such as "0 3 * * *", or a macro such as "@daily"`
	if strings.Contains(text, "TZ=") {
		return nil, errors.New("time zones are not supported; " + format)
	}
	schedule, err := cron.ParseStandard(text)
	if err != nil {
		return nil, fmt.Errorf("%w; %s", err, format)
	}
	switch first := schedule.Next(time.Unix(0, 0).UTC()); {
	case first.IsZero():
		return nil, errors.New("this date never occurs; " + format)
	case schedule.Next(first).Sub(first) < time.Minute:
		return nil, errors.New("the interval must be at least one minute")
	}
	return schedule, nil
}

// nextScheduled returns the first scheduled time after a given time, or the zero time if there is no valid schedule.
func nextScheduled(text string, after metav1.Time) time.Time {
	schedule, err := ParseSchedule(text)
	if err != nil {
		return time.Time{}
	}
	return schedule.Next(after.UTC())
}
