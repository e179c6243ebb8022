package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"cartwheel/store"
	"cartwheel/store/client"
)

// A memberResponse is the answer of one member, or its error.
type memberResponse[T any] struct {
	member store.Member
	status client.Status // from just before the query
	answer T
	err    error
}

// queryAllMembers asks every member at the same time, also those that are leaving: first for its
// status, and then with query, unless that is nil. It fails only if it cannot get the list of
// members.
func queryAllMembers[T any](
	ctx context.Context, g *globalFlags, query func(context.Context, *client.Admin) (T, error),
) ([]memberResponse[T], client.Layout, error) {
	layout, err := g.fetchLayout(ctx)
	if err != nil {
		return nil, layout, err
	}

	members := slices.Concat(layout.Members, layout.Leaving)
	answers := make([]memberResponse[T], len(members))
	var wg sync.WaitGroup
	for i, m := range members {
		m.Address = g.adminAddress(m)
		r := &answers[i]
		r.member = m
		wg.Go(func() { r.answer, r.err = queryMember(ctx, g, m, onlyInCluster(layout, &r.status, query)) })
	}
	wg.Wait()
	return answers, layout, nil
}

// A statusResponse has only the status of a member, or its error.
type statusResponse = memberResponse[struct{}]

func queryAllStatuses(ctx context.Context, g *globalFlags) ([]statusResponse, error) {
	answers, _, err := queryAllMembers[struct{}](ctx, g, nil)
	return answers, err
}

// onlyInCluster makes a query fail on a node that serves another cluster, as when a restored
// cluster has an address of the original one. Otherwise it stores the node's status in status.
func onlyInCluster[T any](
	layout client.Layout, status *client.Status, query func(context.Context, *client.Admin) (T, error),
) func(context.Context, *client.Admin) (T, error) {
	return func(ctx context.Context, a *client.Admin) (answer T, err error) {
		s, err := a.Status(ctx)
		if err != nil {
			return answer, err
		}
		if s.Cluster != layout.Cluster && s.Cluster != 0 && layout.Cluster != 0 && !s.Fenced && !s.Unconfirmed {
			return answer, errOtherCluster
		}

		if *status = s; query == nil {
			return answer, nil
		}
		return query(ctx, a)
	}
}

var errOtherCluster = errors.New("it serves another cluster")

// withoutArguments turns a method of client.Admin into a query.
func withoutArguments[T any](
	method func(*client.Admin, context.Context) (T, error),
) func(context.Context, *client.Admin) (T, error) {
	return func(ctx context.Context, a *client.Admin) (T, error) { return method(a, ctx) }
}

// fetchLayout asks a node for the current layout.
func (g *globalFlags) fetchLayout(ctx context.Context) (layout client.Layout, err error) {
	err = g.withClient(func(c *client.Client) (err error) {
		layout, err = c.Layout(ctx)
		return err
	})
	return layout, err
}

// queryNamedMember asks the member that an argument names. A node that has been removed is found
// only at --server.
func queryNamedMember[T any](
	ctx context.Context, g *globalFlags, id string, query func(context.Context, *client.Admin) (T, error),
) (answer T, err error) {
	layout, err := g.fetchLayout(ctx)
	if err != nil {
		return answer, err
	}
	for _, m := range slices.Concat(layout.Members, layout.Leaving) {
		if string(m.ID) == id {
			return queryMember(ctx, g, store.Member{ID: m.ID, Address: g.adminAddress(m)}, query)
		}
	}

	server := store.Member{ID: store.NodeID(id), Address: g.servers[0]}
	if s, _ := queryMember(ctx, g, server, withoutArguments((*client.Admin).Status)); s.Node == server.ID {
		return queryMember(ctx, g, server, query)
	}
	return answer, fmt.Errorf("%w: there is no member %q", errUsage, id)
}

func queryMember[T any](
	ctx context.Context, g *globalFlags, m store.Member, query func(context.Context, *client.Admin) (T, error),
) (answer T, err error) {
	admin, err := client.DialAdmin(m.Address, client.Options{Timeout: g.timeout, DialOptions: g.dialOptions})
	if err != nil {
		return answer, err
	}
	defer func() { err = errors.Join(err, admin.Close()) }()
	return query(ctx, admin)
}

// adminAddress returns the address at which a member serves operators, as seen from here.
func (g *globalFlags) adminAddress(m store.Member) string {
	for _, pair := range g.addressOverrides {
		if id, address, _ := strings.Cut(pair, "="); id == string(m.ID) {
			return address
		}
	}
	if host, _, err := net.SplitHostPort(m.Address); err == nil && g.adminPort != 0 {
		return net.JoinHostPort(host, strconv.Itoa(g.adminPort))
	}
	return m.Address
}

// memberFailureReason describes in a few words why a member did not answer.
func memberFailureReason(err error) string {
	switch {
	case isServerError(err), errors.Is(err, errOtherCluster):
		return "error: " + err.Error()
	case errors.Is(err, context.DeadlineExceeded):
		return "no answer"
	}
	return "not reached"
}

// joinMemberErrors returns one error for all members that did not answer or returned an error, or
// nil if there are none.
func joinMemberErrors[T any](answers []memberResponse[T]) error {
	var missing []string
	var causes []error
	for _, a := range answers {
		if a.err != nil {
			missing = append(missing,
				fmt.Sprintf("%s at %s (%s)", a.member.ID, a.member.Address, memberFailureReason(a.err)))
			causes = append(causes, a.err)
		}
	}

	if len(missing) == 0 {
		return nil
	}

	return &unresponsiveMembersError{
		fmt.Sprintf("%d of %d members did not answer: %s", len(missing), len(answers), strings.Join(missing, ", ")),
		causes,
	}
}

// markPartlyDone adds errPartlyDone to the error of a change that was sent to several members, if
// one of them has made it, or may have.
func markPartlyDone[T any](err error, answers []memberResponse[T]) error {
	mayHaveChanged := func(a memberResponse[T]) bool {
		return !client.Definite(a.err) && !errors.Is(a.err, errOtherCluster)
	}
	if err == nil || !slices.ContainsFunc(answers, mayHaveChanged) {
		return err
	}
	return fmt.Errorf("%w: %w", errPartlyDone, err)
}

// printNothingFound prints that nothing was found. If some members did not answer, it adds how many
// did. If none answered, it prints nothing.
func printNothingFound[T any](w io.Writer, nothing string, answers []memberResponse[T]) error {
	whose, anyAnswered := describeAnsweredMembers(answers)
	if !anyAnswered {
		return nil
	}
	_, err := fmt.Fprintln(w, nothing+whose)
	return err
}

// describeAnsweredMembers returns a phrase such as " on the 2 of 3 members that answered", or "" if
// all answered. anyAnswered is false if none answered.
func describeAnsweredMembers[T any](answers []memberResponse[T]) (text string, anyAnswered bool) {
	answered := 0
	for _, a := range answers {
		if a.err == nil {
			answered++
		}
	}
	if answered == len(answers) {
		return "", true
	}
	return fmt.Sprintf(" on the %d of %d members that answered", answered, len(answers)), answered > 0
}

// An unresponsiveMembersError names the members that did not answer in one line, and wraps their
// errors.
type unresponsiveMembersError struct {
	text   string
	causes []error
}

func (e *unresponsiveMembersError) Error() string   { return e.text }
func (e *unresponsiveMembersError) Unwrap() []error { return e.causes }

func hintsCommand(g *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "hints",
		Short: "Show hints: writes that members keep for owners that are down",
		Args:  requireArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			answers, _, err := queryAllMembers(cmd.Context(), g, withoutArguments((*client.Admin).HintStats))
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
				err = printNothingFound(cmd.OutOrStdout(), "no hints wait", answers)
			default:
				err = printTable(cmd.OutOrStdout(), rows)
			}
			return errors.Join(err, joinMemberErrors(answers))
		},
	}
}

func statusCommand(g *globalFlags) *cobra.Command {
	return &cobra.Command{
		Use:   "status",
		Short: "Show the state of every member",
		Args:  requireArgs(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			answers, err := queryAllStatuses(cmd.Context(), g)
			if err != nil {
				return err
			}

			list, rows := []statusJSON{}, [][]string{{
				"MEMBER", "ADDRESS", "STATE", "UPTIME",
				"LIFE", "HINTS", "IN FLIGHT", "BELIEVES DOWN", "RING", "CLOCK OFFSET",
			}}

			for _, a := range answers {
				if a.err != nil {
					rows = append(rows, []string{string(a.member.ID), a.member.Address, memberFailureReason(a.err)})
					list = append(list, statusJSON{Member: a.member.ID, Error: a.err.Error()})
					continue
				}
				s := a.status
				list = append(list, newStatusJSON(a.member.ID, s))
				rows = append(rows, []string{
					string(s.Node), a.member.Address, memberStateText(s),
					s.Uptime.Round(time.Second).String(), fmt.Sprint(s.Incarnation),
					fmt.Sprint(s.Hints), fmt.Sprint(s.InFlight), orDash(joinNodeIDs(downPeers(s))),
					formatRingDigest(s.RingDigest)[:8], clockOffsetText(s),
				})
			}

			if g.json {
				err = printJSON(cmd.OutOrStdout(), list)
			} else {
				err = errors.Join(printTable(cmd.OutOrStdout(), rows), printDamage(cmd.OutOrStdout(), answers))
			}
			return errors.Join(err, joinMemberErrors(answers))
		},
	}
}

func downPeers(s client.Status) (out []store.NodeID) {
	for _, p := range s.Peers {
		if !p.Up {
			out = append(out, p.Node)
		}
	}
	return out
}

// clockOffsetText says how far a member's clock is ahead of the others', to a tenth of a second.
func clockOffsetText(s client.Status) string {
	switch offset := s.ClockOffset.Round(100 * time.Millisecond); {
	case !s.ClockKnown:
		return "-"
	case offset > 0:
		return "+" + offset.String()
	default:
		return offset.String()
	}
}

func memberStateText(s client.Status) string {
	switch {
	case s.Fenced:
		return "fenced"
	case s.Unconfirmed:
		return "unconfirmed"
	case s.Conflict:
		return "conflict: " + s.Fault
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
