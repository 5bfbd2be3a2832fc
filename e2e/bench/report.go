// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"
	"time"
)

// Targets for a real k0s binary.
const (
	maxRatio  = 1.25
	maxWrites = 30
	maxReads  = 30
)

// targets bounds the ratio of hosted to standalone startup time, and the manager's request counts. A zero ratio has no target.
type targets struct {
	ratio         float64
	writes, reads int
}

// report prints the results and compares them with the targets. The first run is a warm-up and is excluded from the statistics.
type report struct {
	runs    []result
	targets targets
}

func (r report) print(out io.Writer) error {
	if err := errors.Join(r.printRuns(out), r.printStages(out)); err != nil {
		return fmt.Errorf("writing the report: %w", err)
	}
	if r.targets.ratio == 0 {
		fmt.Fprintf(out, "\nThe ratio target of %.2f does not apply because the lab uses the k0s stand-in.\n",
			maxRatio)
	}
	if exceeded := r.exceeded(); exceeded != nil {
		fmt.Fprintf(out, "\nAbove the targets:\n%v\n", exceeded)
	} else {
		fmt.Fprintln(out, "\nAll results are within the targets.")
	}
	return nil
}

func (r report) counted() []result { return r.runs[1:] }

func (r report) standalone() time.Duration {
	return median(r.counted(), func(run result) time.Duration { return run.standalone })
}

func (r report) hosted() time.Duration {
	return median(r.counted(), func(run result) time.Duration { return run.hosted.elapsed })
}

// ratio returns the median of the per-run ratios, which cancels out changes in background load between runs.
func (r report) ratio() float64 {
	return median(r.counted(), func(run result) float64 { return run.hosted.elapsed.Seconds() / run.standalone.Seconds() })
}

// exceeded returns an error that lists the exceeded targets, or nil.
func (r report) exceeded() error {
	var errs []error
	if ratio := r.ratio(); r.targets.ratio > 0 && ratio > r.targets.ratio {
		errs = append(errs, fmt.Errorf("hosted takes %.2f × standalone; the target is %.2f", ratio, r.targets.ratio))
	}
	for _, run := range r.counted() {
		if run.hosted.writes > r.targets.writes {
			errs = append(errs,
				fmt.Errorf("%s: the manager wrote %d times; the target is %d", run.name, run.hosted.writes, r.targets.writes))
		}
		if run.hosted.reads > r.targets.reads {
			errs = append(errs,
				fmt.Errorf("%s: the manager read %d times; the target is %d", run.name, run.hosted.reads, r.targets.reads))
		}
	}
	return errors.Join(errs...)
}

func (r report) printRuns(out io.Writer) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(table, "\nseconds\tstandalone\thosted\tratio\tmanager writes\treads\t")
	for i, run := range r.runs {
		note := ""
		if i == 0 {
			note = " excluded"
		}
		fmt.Fprintf(
			table,
			"%s\t%.1f\t%.1f\t%.2f\t%d\t%d\t%s\n",
			run.name,
			run.standalone.Seconds(),
			run.hosted.elapsed.Seconds(),
			run.hosted.elapsed.Seconds()/run.standalone.Seconds(),
			run.hosted.writes,
			run.hosted.reads,
			note,
		)
	}
	standalone, hosted := r.standalone().Seconds(), r.hosted().Seconds()
	fmt.Fprintf(table, "median\t%.1f\t%.1f\t%.2f\t\t\t\n", standalone, hosted, r.ratio())
	fmt.Fprintf(table, "target\t\t\t%.2f\t%d\t%d\t\n", maxRatio, r.targets.writes, r.targets.reads)
	return table.Flush()
}

// printStages prints the time at which the hosted control plane reached each stage.
func (r report) printStages(out io.Writer) error {
	table := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprint(table, "\nseconds after the Cluster was accepted")
	for _, run := range r.counted() {
		fmt.Fprintf(table, "\t%s", run.name)
	}
	fmt.Fprintln(table, "\tmedian")
	for i, stage := range r.runs[0].hosted.stages {
		fmt.Fprint(table, stage.name)
		for _, run := range r.counted() {
			fmt.Fprint(table, "\t", cell(run.hosted.stages[i].after))
		}
		middle := median(r.counted(), func(run result) time.Duration { return run.hosted.stages[i].after })
		fmt.Fprintln(table, "\t"+cell(middle))
	}
	return table.Flush()
}

func cell(after time.Duration) string {
	if after < 0 {
		return "-"
	}
	return fmt.Sprintf("%.1f", after.Seconds())
}

// median returns the median of a value across the results.
func median[T time.Duration | float64](results []result, of func(result) T) T {
	all := make([]T, 0, len(results))
	for _, r := range results {
		all = append(all, of(r))
	}
	slices.Sort(all)
	return (all[(len(all)-1)/2] + all[len(all)/2]) / 2
}
