package shaper

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"time"

	"golang.org/x/sync/errgroup"
)

// receiveErrorsMax is how many consecutive receive errors end the shaper.
const receiveErrorsMax = 100

// Serve shapes packets as requested through [SendRequest], until ctx is done. It needs
// CAP_NET_ADMIN and CAP_NET_RAW.
func Serve(ctx context.Context, log *slog.Logger) error {
	q, err := openQueue(Queue)
	if err != nil {
		return err
	}
	listener, err := net.Listen("unix", controlSocket)
	if err != nil {
		return errors.Join(fmt.Errorf("shaper: %w", err), q.close())
	}
	begun := time.Now()
	now := func() time.Duration { return time.Since(begun) }
	t, d := &faultTable{}, newDelayQueue()
	log.Info("shaping", "queue", Queue)

	eg, ctx := errgroup.WithContext(ctx)
	eg.Go(func() error { d.run(ctx, now); return nil })
	eg.Go(func() error { return processPackets(ctx, q, t, d, now, log) })
	eg.Go(func() error {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return fmt.Errorf("shaper: %w", err)
			}
			if err := serveControlRequest(conn, t); err != nil {
				log.Warn("request not answered", "err", err)
			}
		}
	})
	eg.Go(func() error { // unblock the other goroutines on shutdown
		<-ctx.Done()
		return errors.Join(listener.Close(), q.conn.SetReadDeadline(time.Unix(1, 0)))
	})
	err = eg.Wait()
	if errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
		err = nil // normal shutdown
	}
	return errors.Join(err, q.close())
}

// processPackets takes packets from the queue and decides about each.
func processPackets(
	ctx context.Context, q *netfilterQueue, t *faultTable, d *delayQueue, now func() time.Duration, log *slog.Logger,
) error {
	failures := 0
	for {
		packets, err := q.receive()
		if ctx.Err() != nil {
			return nil
		}
		if err != nil {
			// The kernel also reports an error here if a queued packet's device has gone.
			if failures++; failures > receiveErrorsMax {
				return err
			}
			log.Warn("no packet received", "err", err)
			continue
		}

		failures = 0
		for _, p := range packets {
			from, _, ok := packetAddresses(p.data)
			var a packetAction
			if ok {
				a = t.actionFor(from, now(), len(p.data))
			}
			send := func() { applyPacketAction(q, p, a, log) }
			if a.delay == 0 {
				send()
			} else {
				d.add(now()+a.delay, send)
			}
		}
	}
}

// applyPacketAction applies a packet's fate when the packet is due.
func applyPacketAction(q *netfilterQueue, p queuedPacket, a packetAction, log *slog.Logger) {
	var changed []byte
	if a.corrupted {
		changed = flipPayloadBit(p.data, a.flipBit)
	}
	err := q.sendVerdict(p, !a.lost, changed)
	for i := 0; i < a.duplicates && !a.lost; i++ {
		err = errors.Join(err, q.sendDuplicate(p.data))
	}
	if err != nil {
		log.Warn("packet not delivered as decided", "err", err)
	}
}
