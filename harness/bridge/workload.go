package bridge

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
)

// A Workload is a running workload program, which generates operations or checks a history.
// docs/reference/WORKLOAD-PROTOCOL.md is the reference of its protocol. After an error it can only
// be closed. It is not safe for concurrent use.
type Workload struct {
	WorkloadGreeting

	process *process
}

// WorkloadHello is the first message to a workload program.
type WorkloadHello struct {
	Model harness.ConsistencyModel `json:"promises"`
	// The other fields are set if the program is started to generate operations.
	Nodes       []harness.NodeID `json:"nodes"`
	Concurrency int              `json:"concurrency"`
	Seed        uint64           `json:"seed"`
}

// WorkloadGreeting is how a workload program describes itself.
type WorkloadGreeting struct {
	Name      string      // optional
	Guarantee string      // what its checker verifies; optional
	Needs     []string    // the functions of its operations
	Rate      float64     // default operations a second; optional
	Final     *harness.Op // the final read of each key; optional
}

// Examples of the lines that a workload program writes.
const (
	greetingExample  = `{"protocol":1,"needs":["enqueue","dequeue"]}`
	operationExample = `{"f":"enqueue","args":5}`
	verdictExample   = `{"verdict":"invalid","anomalies":[{"kind":"lost","story":"5 is gone"}]}`
)

// Workload starts the command as a workload program, and reads its greeting.
func (o Options) Workload(ctx context.Context, h WorkloadHello) (*Workload, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(o.GreetingTimeout, greetingDefault))
	defer cancel()

	p, err := o.startProcess("workload")
	if err != nil {
		return nil, err
	}

	w := &Workload{process: p}
	if h.Nodes == nil {
		h.Nodes = []harness.NodeID{}
	}

	hello := struct {
		Protocol int `json:"protocol"`
		WorkloadHello
	}{Version, h}

	err = w.call(ctx, RuleGreetsFirst, hello, greetingExample, func(text []byte) (err error) {
		w.WorkloadGreeting, err = parseWorkloadGreeting(text)
		return err
	})
	if err != nil {
		return nil, err
	}
	return w, nil
}

// Generate asks the program for the next operation of a client process. completed lists the
// operations that completed since the last call. The caller sets the time of the result.
func (w *Workload) Generate(
	ctx context.Context, process int, at time.Duration, completed []harness.Op,
) (d harness.Draw, err error) {
	request := struct {
		Do        string        `json:"do"`
		Process   int           `json:"process"`
		Time      time.Duration `json:"time"`
		Completed []harness.Op  `json:"completed"`
	}{"generate", process, at, append([]harness.Op{}, completed...)}
	err = w.call(ctx, RuleAnswersOnce, request, operationExample, func(text []byte) (err error) {
		d, err = parseGeneratorResponse(text, w.Needs)
		return err
	})
	d.Op.Process = process
	return d, err
}

// Check asks the program for its verdict on a history, with its summary and anomalies.
func (w *Workload) Check(ctx context.Context, h []harness.Op) (f harness.Finding, err error) {
	request := func(out io.Writer) error { return writeCheckRequest(out, h) }
	err = w.callWithLineWriter(ctx, RuleAnswersOnce, request, verdictExample, func(text []byte) (err error) {
		f, err = parseVerdict(text)
		return err
	})
	return f, err
}

// writeCheckRequest encodes one operation at a time, because the whole line may be huge.
func writeCheckRequest(out io.Writer, h []harness.Op) error {
	buffered := bufio.NewWriterSize(out, 64<<10) // it keeps its first error
	_, _ = buffered.WriteString(`{"do":"check","history":[`)
	for i := range h {
		line, err := encodeASCIIJSONLine(&h[i])
		if err != nil {
			return err
		}
		if i > 0 {
			_ = buffered.WriteByte(',')
		}
		if _, err := buffered.Write(bytes.TrimSuffix(line, []byte("\n"))); err != nil {
			return err
		}
	}

	_, _ = buffered.WriteString("]}\n")
	return buffered.Flush()
}

// Close ends the program's input and waits for it. It returns an error if the program then prints
// more or exits with an error, since its answers may not be what it meant.
func (w *Workload) Close() error {
	p := w.process
	if p == nil {
		return nil
	}

	_ = p.in.Close() // nothing is buffered
	_ = p.out.from.SetReadDeadline(time.Now().Add(p.exitGrace))
	text, err := p.out.readLine()
	if err == nil || errors.As(err, new(*ProtocolError)) {
		return w.stopWithError("printed more lines than it was asked for, such as " + quoteOutput(p.out.mask(text)))
	}
	if killed := p.stop(p.exitGrace); !killed && !p.cmd.ProcessState.Success() {
		return w.stopWithError(fmt.Sprintf("ended with %v", p.cmd.ProcessState))
	}

	w.process = nil
	return nil
}

// call sends one line and parses the answer. After an error the process has ended.
func (w *Workload) call(ctx context.Context, rule string, request any, example string, parse func([]byte) error) error {
	data, err := encodeASCIIJSONLine(request)
	if err != nil {
		return w.stopWithError("was not asked: " + err.Error())
	}
	return w.callWithLineWriter(ctx, rule, lineWriterFor(data), example, parse)
}

func (w *Workload) callWithLineWriter(
	ctx context.Context, rule string, request lineWriter, example string, parse func([]byte) error,
) error {
	send := w.process.roundTrip
	if rule == RuleGreetsFirst { // it may have greeted already
		send = w.process.writeAndReadLine
	}

	began := time.Now()
	text, err := send(ctx, request)
	if err == nil {
		err = parse([]byte(text))
	}

	e, isFormatError := errors.AsType[*formatError](err)
	b, isProtocolError := errors.AsType[*ProtocolError](err)
	switch {
	case err == nil:
		return nil
	case isFormatError:
		return w.stopWithError(fmt.Sprintf("printed %s, which %s (write a line such as %s, and log to "+
			"standard error)", quoteOutput(w.process.out.mask(text)), e.problem, example))
	case errors.Is(err, errTimedOut):
		return w.stopWithError(fmt.Sprintf("gave no answer in %v", time.Since(began).Round(time.Second/10)))
	case errors.Is(err, errExited):
		w.process.stop(w.process.exitGrace)
		return w.stopWithError(fmt.Sprintf("ended before it answered, with %v", w.process.cmd.ProcessState))
	case isProtocolError:
		return w.stopWithError(strings.TrimPrefix(b.Problem, "the client ") + " (log to standard error)")
	}
	return w.stopWithError("could not be asked: " + err.Error())
}

// stopWithError stops the process, and returns an error that describes the failure and quotes the
// end of its standard error.
func (w *Workload) stopWithError(what string) error {
	p := w.process
	w.process = nil
	p.stop(0)
	if last := p.stderr.tail; len(last) > 0 {
		what += ", and its standard error ends with: " + strings.Join(last, " | ")
	}
	return errors.New("the workload program " + what)
}

func parseWorkloadGreeting(text []byte) (g WorkloadGreeting, err error) {
	o, err := parseObject(text, []string{"protocol", "name", "guarantee", "needs", "rate", "final"})
	err = cmp.Or(err, o.readString("name", &g.Name), o.readString("guarantee", &g.Guarantee),
		o.readField("needs", "a list of functions", &g.Needs), o.readField("rate", "a number", &g.Rate))
	switch {
	case err != nil:
		return g, err
	case string(o["protocol"]) != fmt.Sprint(Version):
		return g, &formatError{problem: `lacks "protocol":1`}
	case len(g.Needs) == 0:
		return g, &formatError{problem: `lists no function in "needs"`}
	case slices.ContainsFunc(g.Needs, isReservedFunction):
		return g, &formatError{problem: "needs a function whose name is empty or reserved"}
	case g.Rate < 0:
		return g, &formatError{problem: `has a negative "rate"`}
	case o["final"] == nil:
		return g, nil
	}

	final, err := parseOperation(o["final"], g.Needs)
	if err == nil && final.Key != "" {
		err = &formatError{problem: `has a "final" with a "key"`}
	}
	g.Final = &final
	return g, err
}

// parseGeneratorResponse reads an operation, {"wait":true} or {"done":true}.
func parseGeneratorResponse(text []byte, functions []string) (d harness.Draw, err error) {
	switch o, _ := parseObject(text, []string{"wait", "done"}); { // otherwise it is an operation
	case len(o) == 1 && string(o["wait"]) == "true":
		d.State = harness.Pending
	case len(o) == 1 && string(o["done"]) == "true":
		d.State = harness.Done
	default:
		d.State = harness.Ready
		d.Op, err = parseOperation(text, functions)
	}
	return d, err
}

// parseOperation reads an operation with one of the given functions.
func parseOperation(text []byte, functions []string) (op harness.Op, err error) {
	o, err := parseObject(text, []string{"f", "key", "keys", "args", "read_only", "value", "element", "context"})
	err = cmp.Or(
		err,
		o.readString("f", &op.F),
		o.readString("key", &op.Key),
		o.readField("keys", "a list of texts", &op.Keys),
		o.readString("value", &op.Value),
		o.readString("element", &op.Element),
		o.readBase64("context", &op.Context),
		o.readField("read_only", "true or false", &op.ReadOnly),
	)

	op.Args = o["args"]
	if err == nil && !slices.Contains(functions, op.F) {
		err = &formatError{problem: `has no "f" that the greeting lists in "needs"`}
	}
	return op, err
}

func parseVerdict(text []byte) (f harness.Finding, err error) {
	o, err := parseObject(text, []string{"verdict", "summary", "anomalies"})
	var anomalies []json.RawMessage
	err = cmp.Or(err, o.readString("verdict", (*string)(&f.Verdict)), o.readString("summary", &f.Summary),
		o.readField("anomalies", "a list", &anomalies))
	verdicts := []harness.Verdict{harness.Valid, harness.Invalid, harness.Unknown}
	if err == nil && !slices.Contains(verdicts, f.Verdict) {
		err = &formatError{problem: `has no "verdict" that is "valid", "invalid" or "unknown"`}
	}

	for _, raw := range anomalies {
		var a harness.Anomaly
		var story string
		o, parseErr := parseObject(raw, []string{"kind", "story", "ops", "key"})
		err = cmp.Or(err, parseErr, o.readString("kind", &a.Kind), o.readString("story", &story),
			o.readString("key", &a.Key), o.readField("ops", "a list of indices", &a.Ops))
		if story = strings.TrimSpace(story); story != "" {
			a.Story = strings.Split(story, "\n")
		}
		f.Anomalies = append(f.Anomalies, a)
	}
	return f, err
}
