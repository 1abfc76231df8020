package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"
)

// results are figures by row and arm, and print themselves: those of one run of this
// program, or those of the results file, where each is of the newest run that measured it.
type results struct {
	s        settings
	run      *origin
	figures  map[string]*figures // by row and arm
	failures []string
	others   []float64 // percent of the machine that other processes used, a repetition each
}

// figures are those of one row in one arm.
type figures struct {
	Row    string    `json:"row"`
	Arm    string    `json:"arm"`
	Reps   []metrics `json:"repetitions"` // null for one that failed
	Failed []string  `json:"failed,omitempty"`
	Run    *origin   `json:"run"`
}

// origin says when, where and how the figures of one run were measured.
type origin struct {
	Date       string `json:"date"`   // UTC
	Commit     string `json:"commit"` // that Troupe was built from
	Machine    string `json:"machine"`
	Command    string `json:"command"`
	Lines      int    `json:"lines"`
	Connectors int    `json:"connectors,omitempty"` // of the flag
	Others     string `json:"others,omitempty"`     // what other processes used of the machine
}

func newResults(s settings) *results {
	return &results{s: s, run: &origin{Date: time.Now().UTC().Format(time.DateTime), Lines: s.lines, Connectors: s.many}, figures: map[string]*figures{}}
}

func (r *results) of(row, arm string) *figures {
	f := r.figures[row+"/"+arm]
	if f == nil {
		f = &figures{Row: row, Arm: arm, Run: r.run}
		r.figures[row+"/"+arm] = f
	}
	return f
}

func (r *results) add(row, arm string, m metrics) {
	if m != nil {
		short := metrics{} // of more digits none is true
		for k, v := range m {
			short[k], _ = strconv.ParseFloat(strconv.FormatFloat(v, 'g', 6, 64), 64)
		}
		m = short
	}
	f := r.of(row, arm)
	f.Reps = append(f.Reps, m)
}

// failed keeps the place of the failed repetition, so that the others stay pairs.
func (r *results) failed(row, arm string, err error) {
	r.add(row, arm, nil)
	first, _, _ := strings.Cut(err.Error(), "\n")
	f := r.of(row, arm)
	f.Failed = append(f.Failed, first)
	r.failures = append(r.failures, fmt.Sprintf("%s, %s: %v", row, arm, err))
}

// values are a metric's figures in the sequence of the repetitions, NaN for a failed one.
// There are none for a metric that the arm's run did not look at.
func (r *results) values(row, arm, metric string) []float64 {
	f := r.figures[row+"/"+arm]
	if f == nil {
		return nil
	}
	var v []float64
	looked := false
	for _, m := range f.Reps {
		x, ok := m[metric]
		if !ok {
			x = nan
		}
		looked = looked || ok || m == nil
		v = append(v, x)
	}
	if !looked {
		return nil
	}
	return v
}

// ratios divides the figures of the same repetition, so that more than 1 is better for
// the first arm. Of arms that were measured in different runs it compares the medians,
// and nothing if the machine or the work was another.
func (r *results) ratios(row string, m metric, arm, other string) []float64 {
	a, b := r.values(row, arm, m.name), r.values(row, other, m.name)
	if len(a) == 0 || len(b) == 0 {
		return nil
	}
	if x, y := r.of(row, arm).Run, r.of(row, other).Run; x != y {
		if x.Machine != y.Machine || x.Lines != y.Lines || x.Connectors != y.Connectors {
			return nil
		}
		first, _, _, _ := spread(a)
		second, _, _, _ := spread(b)
		a, b = []float64{first}, []float64{second}
	}
	var v []float64
	for i := range min(len(a), len(b)) {
		if m.moreIsBetter {
			v = append(v, a[i]/b[i])
		} else {
			v = append(v, b[i]/a[i])
		}
	}
	return v
}

// spread is the median and the ends of what is a number; ok is false when
// nothing is.
func spread(v []float64) (median, low, high float64, ok bool) {
	v = slices.DeleteFunc(slices.Clone(v), func(x float64) bool { return math.IsNaN(x) || math.IsInf(x, 0) })
	if len(v) == 0 {
		return nan, nan, nan, false
	}
	slices.Sort(v)
	median = v[len(v)/2]
	if len(v)%2 == 0 {
		median = (v[len(v)/2-1] + v[len(v)/2]) / 2
	}
	return median, v[0], v[len(v)-1], true
}

// number has three significant digits, as many as the figures deserve.
func number(x float64) string {
	switch {
	case math.Abs(x) >= 99.95 || x == math.Trunc(x):
		return fmt.Sprintf("%.0f", x)
	case math.Abs(x) >= 9.995:
		return fmt.Sprintf("%.1f", x)
	default:
		return fmt.Sprintf("%.2f", x)
	}
}

func cell(v []float64) string {
	median, low, high, ok := spread(v)
	switch {
	case !ok && len(v) > 0:
		return "none"
	case !ok:
		return ""
	case len(v) == 1:
		return number(median)
	}
	return fmt.Sprintf("%s (%s–%s)", number(median), number(low), number(high))
}

func ratioCell(v []float64) string {
	if c := cell(v); c != "" && c != "none" {
		return c + " ×"
	}
	return ""
}

// line is one run in short, for the progress on standard output.
func (m metrics) line(r row) string {
	if r.table != nil {
		return "" // too many for a line
	}
	var parts []string
	for _, x := range r.metrics {
		if v, ok := m[x.name]; ok && !math.IsNaN(v) {
			parts = append(parts, strings.TrimSpace(fmt.Sprintf("%s %s %s", x.title, number(v), x.unit)))
		}
	}
	return strings.Join(parts, ", ")
}

func (t target) text(m metric) string {
	switch t.kind {
	case atMost:
		return strings.TrimSpace("≤ " + number(t.value) + " " + m.unit)
	case atLeast:
		return strings.TrimSpace("≥ " + number(t.value) + " " + m.unit)
	case timesConnect:
		return "≥ " + number(t.value) + " × Kafka Connect"
	case timesBare:
		return "≥ " + number(t.value) + " × bare"
	case atMostAboveConnect:
		return "≤ Kafka Connect + " + number(t.value) + " " + m.unit
	case timesConnectOrBare:
		return fmt.Sprintf("≥ %s × Kafka Connect (≥ %s × bare where bare is < 2 × Kafka Connect)", number(t.value), number(nearBare))
	default:
		return "not worse than Kafka Connect"
	}
}

// met says whether Troupe's figures keep the target; known is false when an arm
// that it compares was not run.
func (r *results) met(row string, m metric, t target) (met, known bool) {
	switch t.kind {
	case atMost:
		median, _, _, ok := spread(r.values(row, armTroupe, m.name))
		return median <= t.value, ok
	case atLeast:
		median, _, _, ok := spread(r.values(row, armTroupe, m.name))
		return median >= t.value, ok
	case timesConnect:
		median, _, _, ok := spread(r.ratios(row, m, armTroupe, armConnect))
		return median >= t.value, ok
	case timesBare:
		median, _, _, ok := spread(r.ratios(row, m, armTroupe, armBare))
		return median >= t.value, ok
	case atMostAboveConnect:
		ours, _, _, ok := spread(r.values(row, armTroupe, m.name))
		theirs, _, _, both := spread(r.values(row, armConnect, m.name))
		return ours <= theirs+t.value, ok && both
	case timesConnectOrBare:
		median, _, _, ok := spread(r.ratios(row, m, armTroupe, armConnect))
		ceiling, _, _, _ := spread(r.ratios(row, m, armBare, armConnect))
		near, _, _, _ := spread(r.ratios(row, m, armTroupe, armBare))
		return median >= t.value || ceiling < 2 && near >= nearBare, ok // not a number is neither
	default:
		median, _, _, ok := spread(r.ratios(row, m, armTroupe, armConnect))
		return median >= 1, ok
	}
}

// hasFailed reports whether a repetition of a row failed in Troupe.
func (r *results) hasFailed(row string) bool {
	f := r.figures[row+"/"+armTroupe]
	return f != nil && slices.ContainsFunc(f.Reps, func(x metrics) bool { return x == nil })
}

// verdict names each target that is missed, and a loss to Kafka Connect even
// where the target allows it.
func (r *results) verdict(row string, m metric) string {
	if r.hasFailed(row) {
		return "**FAILED**"
	}
	var missed []string
	known := false
	for _, t := range m.targets {
		met, ok := r.met(row, m, t)
		known = known || ok
		if ok && !met {
			missed = append(missed, t.text(m))
		}
	}
	if lost, _, _, ok := spread(r.ratios(row, m, armTroupe, armConnect)); ok && lost < 1 && len(m.targets) > 0 {
		return "**LOST**"
	}
	switch {
	case len(missed) > 0:
		return "**no**: " + strings.Join(missed, ", ")
	case !known:
		return ""
	}
	return "yes"
}

// allArms are in the sequence of the report.
var allArms = []string{armConnect, armTroupe, armBare}

// runs are those that the figures are of, the oldest first.
func (r *results) runs() []*origin {
	var all []*origin
	for _, f := range r.figures {
		if !slices.Contains(all, f.Run) {
			all = append(all, f.Run)
		}
	}
	slices.SortFunc(all, func(a, b *origin) int {
		return cmp.Or(strings.Compare(a.Date, b.Date), strings.Compare(a.Command, b.Command), strings.Compare(a.Commit, b.Commit), cmp.Compare(a.Lines, b.Lines))
	})
	return all
}

// runOf names the run of a row by its number, or that of each arm where they differ.
func (r *results) runOf(row string) string {
	all := r.runs()
	var each, numbers []string
	for _, arm := range allArms {
		if f := r.figures[row+"/"+arm]; f != nil {
			n := fmt.Sprint(slices.Index(all, f.Run) + 1)
			each = append(each, armTitles[arm]+" "+n)
			if !slices.Contains(numbers, n) {
				numbers = append(numbers, n)
			}
		}
	}
	if len(numbers) == 1 {
		return numbers[0]
	}
	return strings.Join(each, ", ")
}

var armTitles = map[string]string{armConnect: "Kafka Connect", armTroupe: "Troupe", armBare: "bare"}

// write merges the figures into the data file, where they replace older ones of the same row and arm,
// and writes that file and the page.
func (r *results) write(page string) error {
	all, err := readResults(page)
	if err != nil {
		return err
	}
	cpu, memory := machine()
	r.run.Machine = fmt.Sprintf("%s, %d cores, %s GB of memory, %s/%s", cpu, runtime.NumCPU(), number(memory), runtime.GOOS, runtime.GOARCH)
	r.run.Command, r.run.Commit = commandLine(), commitOf(r.s.troupe)
	if median, _, most, ok := spread(r.others); ok {
		r.run.Others = fmt.Sprintf("%.0f %% (at most %.0f %%)%s", median, most, busyNote(most))
	}
	maps.Copy(all.figures, r.figures)
	data, err := all.data()
	if err == nil {
		err = os.WriteFile(dataFile(page), data, 0o644)
	}
	if err == nil {
		err = os.WriteFile(page, []byte(all.page(filepath.Base(dataFile(page)))), 0o644)
	}
	if err != nil {
		return fmt.Errorf("writing the results: %w", err)
	}
	return nil
}

// dataFile returns the path of the JSON file beside a results page.
func dataFile(page string) string { return strings.TrimSuffix(page, filepath.Ext(page)) + ".json" }

// data returns the content of the data file: an array with one line for each row and arm. It drops the
// figures of rows that no longer exist.
func (r *results) data() ([]byte, error) {
	var lines [][]byte
	known := map[string]*figures{}
	for _, row := range rows {
		for _, arm := range allArms {
			f := r.figures[row.key+"/"+arm]
			if f == nil {
				continue
			}
			line, err := json.Marshal(f)
			if err != nil {
				return nil, fmt.Errorf("encoding the figures of %s, %s: %w", row.key, arm, err)
			}
			lines, known[row.key+"/"+arm] = append(lines, line), f
		}
	}
	r.figures = known
	return fmt.Appendf(nil, "[\n%s\n]\n", bytes.Join(lines, []byte(",\n"))), nil
}

// readResults reads the data file of a results page. If neither exists, there are no figures.
func readResults(page string) (*results, error) {
	r, path := newResults(settings{}), dataFile(page)
	data, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(page); err == nil {
			return nil, fmt.Errorf("%s exists without its figures in %s; move it away, or name another page with -o", page, path)
		}
		return r, nil
	}
	var all []figures
	if err == nil {
		err = json.Unmarshal(data, &all)
	}
	if err != nil {
		return nil, fmt.Errorf("reading %s: %w", path, err)
	}
	runs := map[origin]*origin{}
	for _, f := range all {
		if f.Run == nil {
			return nil, fmt.Errorf("reading %s: the figures of %s, %s name no run", path, f.Row, f.Arm)
		}
		if runs[*f.Run] == nil {
			runs[*f.Run] = f.Run
		}
		f.Run = runs[*f.Run]
		r.figures[f.Row+"/"+f.Arm] = &f
	}
	return r, nil
}

// MarshalJSON writes what is not a number as null.
func (m metrics) MarshalJSON() ([]byte, error) {
	if m == nil {
		return []byte("null"), nil
	}
	out := map[string]*float64{}
	for k, v := range m {
		out[k] = nil
		if !math.IsNaN(v) && !math.IsInf(v, 0) {
			out[k] = &v
		}
	}
	return json.Marshal(out)
}

// UnmarshalJSON reads what MarshalJSON wrote.
func (m *metrics) UnmarshalJSON(b []byte) error {
	var in map[string]*float64
	if err := json.Unmarshal(b, &in); err != nil || in == nil {
		return err
	}
	*m = metrics{}
	for k, v := range in {
		(*m)[k] = nan
		if v != nil {
			(*m)[k] = *v
		}
	}
	return nil
}

// commitOf is what the built program says that it was built from.
func commitOf(program string) string {
	out, err := exec.Command(program, "version").Output()
	if _, rest, ok := strings.Cut(string(out), "(commit "); err == nil && ok {
		commit, _, _ := strings.Cut(rest, ",")
		return commit
	}
	return "unknown"
}

// quietPercent is how much of the machine others may use before the figures
// say more about them.
const quietPercent = 10

const notQuiet = "**not quiet, compare with care**"

func busyNote(most float64) string {
	if most <= quietPercent {
		return ""
	}
	return ": " + notQuiet
}

// commandLine is how to run this again; go run's path of the program is no one's.
func commandLine() string {
	return strings.Join(append([]string{"go run ./bench"}, os.Args[1:]...), " ")
}
