package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/store"
	"cartwheel/store/client"
)

// A response is the answer of one member, or its error.
type response[T any] struct {
	member store.Member
	answer T
	err    error
}

// askAll asks every member at the same time. It fails only if it cannot get the list of members.
func askAll[T any](ctx context.Context, g *globals, question func(context.Context,
	*client.Admin) (T, error),
) ([]response[T], client.Layout, error) {
	layout, err := g.layout(ctx)
	if err != nil {
		return nil, layout, err
	}
	answers := make([]response[T], len(layout.Members))
	var wg sync.WaitGroup
	for i, m := range layout.Members {
		m.Address = g.reach(m)
		answers[i].member = m
		wg.Go(func() { answers[i].answer, answers[i].err = askOne(ctx, g, m, question) })
	}
	wg.Wait()
	return answers, layout, nil
}

// layout asks a node for the current layout.
func (g *globals) layout(ctx context.Context) (layout client.Layout, err error) {
	err = g.withClient(func(c *client.Client) (err error) {
		layout, err = c.Layout(ctx)
		return err
	})
	return layout, err
}

func askOne[T any](ctx context.Context, g *globals, m store.Member, question func(context.Context,
	*client.Admin) (T, error),
) (answer T, err error) {
	admin, err := client.DialAdmin(m.Address, client.Options{
		Timeout:     g.timeout,
		DialOptions: g.dial,
	})
	if err != nil {
		return answer, err
	}
	defer func() { err = errors.Join(err, admin.Close()) }()
	return question(ctx, admin)
}

// reach returns the address at which a member serves operators, as seen from here.
func (g *globals) reach(m store.Member) string {
	for _, pair := range g.mapped {
		if id, address, _ := strings.Cut(pair, "="); id == string(m.ID) {
			return address
		}
	}
	if host, _, err := net.SplitHostPort(m.Address); err == nil && g.adminPort != 0 {
		return net.JoinHostPort(host, strconv.Itoa(g.adminPort))
	}
	return m.Address
}

// failureText describes in a few words why a member did not answer.
func failureText(err error) string {
	switch {
	case isAnswer(err):
		return "error: " + err.Error()
	case errors.Is(err, context.DeadlineExceeded):
		return "no answer"
	}
	return "not reached"
}

// unreachable returns one error for all members that did not answer or returned an error, or nil
// if there are none.
func unreachable[T any](answers []response[T]) error {
	var missing []string
	var causes []error
	for _, a := range answers {
		if a.err != nil {
			missing = append(missing, fmt.Sprintf("%s at %s (%s)", a.member.ID, a.member.Address,
				failureText(a.err)))
			causes = append(causes, a.err)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	return &missingError{fmt.Sprintf("%d of %d members did not answer: %s", len(missing),
		len(answers), strings.Join(missing, ", ")), causes}
}

// printNone prints that nothing was found. If some members did not answer, it adds how many did.
// If none answered, it prints nothing.
func printNone[T any](w io.Writer, nothing string, answers []response[T]) error {
	whose, some := scope(answers)
	if !some {
		return nil
	}
	_, err := fmt.Fprintln(w, nothing+whose)
	return err
}

// scope returns a phrase such as " on the 2 of 3 members that answered", or "" if all answered.
// some is false if none answered.
func scope[T any](answers []response[T]) (text string, some bool) {
	answered := 0
	for _, a := range answers {
		if a.err == nil {
			answered++
		}
	}
	if answered == len(answers) {
		return "", true
	}
	return fmt.Sprintf(" on the %d of %d members that answered", answered, len(answers)),
		answered > 0
}

// A missingError names the members that did not answer in one line, and wraps their errors.
type missingError struct {
	text   string
	causes []error
}

func (e *missingError) Error() string   { return e.text }
func (e *missingError) Unwrap() []error { return e.causes }

func hintsCommand(g *globals) *cobra.Command {
	return &cobra.Command{
		Use: "hints", Short: "Show hints: writes that members keep for owners that are down",
		Args: arguments(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			answers, _, err := askAll(cmd.Context(), g, func(ctx context.Context,
				a *client.Admin,
			) ([]client.HintStat, error) {
				return a.HintStats(ctx)
			})
			if err != nil {
				return err
			}
			type hintJSON struct {
				On    store.NodeID `json:"on"`
				For   store.NodeID `json:"for"`
				Hints uint64       `json:"hints"`
				Bytes uint64       `json:"bytes"`
			}
			list, rows := []hintJSON{}, [][]string{{"ON", "FOR", "HINTS", "BYTES"}}
			for _, a := range answers {
				for _, h := range a.answer {
					list = append(list, hintJSON{a.member.ID, h.Target, h.Hints, h.Bytes})
					rows = append(rows, []string{
						string(a.member.ID), string(h.Target),
						fmt.Sprint(h.Hints), fmt.Sprint(h.Bytes),
					})
				}
			}
			switch {
			case g.json:
				err = printJSON(cmd.OutOrStdout(), list)
			case len(list) == 0:
				err = printNone(cmd.OutOrStdout(), "no hints wait", answers)
			default:
				err = table(cmd.OutOrStdout(), rows)
			}
			return errors.Join(err, unreachable(answers))
		},
	}
}

func statusCommand(g *globals) *cobra.Command {
	return &cobra.Command{
		Use: "status", Short: "Show the state of every member", Args: arguments(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			answers, _, err := askAll(cmd.Context(), g, func(ctx context.Context,
				a *client.Admin,
			) (client.Status, error) {
				return a.Status(ctx)
			})
			if err != nil {
				return err
			}
			list, rows := []statusJSON{}, [][]string{{
				"MEMBER", "ADDRESS", "STATE", "UPTIME",
				"LIFE", "HINTS", "IN FLIGHT", "BELIEVES DOWN", "RING", "CLOCK OFFSET",
			}}
			for _, a := range answers {
				if a.err != nil {
					rows = append(rows, []string{
						string(a.member.ID), a.member.Address,
						failureText(a.err),
					})
					list = append(list, statusJSON{Member: a.member.ID, Error: a.err.Error()})
					continue
				}
				s := a.answer
				list = append(list, statusOf(a.member.ID, s))
				rows = append(rows, []string{
					string(s.Node), a.member.Address, stateText(s),
					s.Uptime.Round(time.Second).String(), fmt.Sprint(s.Incarnation),
					fmt.Sprint(s.Hints), fmt.Sprint(s.InFlight), orDash(join(down(s))),
					ringDigest(s.RingDigest)[:8], offsetText(s),
				})
			}
			if g.json {
				err = printJSON(cmd.OutOrStdout(), list)
			} else {
				err = errors.Join(table(cmd.OutOrStdout(), rows),
					printDamage(cmd.OutOrStdout(), answers))
			}
			return errors.Join(err, unreachable(answers))
		},
	}
}

func down(s client.Status) (out []store.NodeID) {
	for _, p := range s.Peers {
		if !p.Up {
			out = append(out, p.Node)
		}
	}
	return out
}

// offsetText says how far a member's clock is ahead of the others', to a tenth of a second.
func offsetText(s client.Status) string {
	switch offset := s.ClockOffset.Round(100 * time.Millisecond); {
	case !s.ClockKnown:
		return "-"
	case offset > 0:
		return "+" + offset.String()
	default:
		return offset.String()
	}
}

func stateText(s client.Status) string {
	switch {
	case s.Fault != "":
		return "read only: " + s.Fault
	case s.Damage != "":
		return "restoring: " + s.Damage
	case s.Draining:
		return "drained"
	case s.Settled:
		return "settled"
	}
	return "working"
}
