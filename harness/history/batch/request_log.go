package batch

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

const requestsPerBlock = 256

// A requestLog joins invocations with their completions, and stores them in blocks.
type requestLog struct {
	file   *tempFile // nil: all blocks stay in memory
	blocks []requestBlock
	count  int
	open   map[int]int // by process: the number of its request that has not completed

	// Reused from the blocks that were written.
	spare   [][]Request
	encoded []byte
}

// A requestBlock has consecutive requests. It moves to the file once all of them have completed.
type requestBlock struct {
	requests  []Request // nil once the block is in the file
	written   extent
	completed int
	from, to  time.Duration // the first invocation and the last completion
}

var neverCompleted = Completion{Index: -1, Kind: harness.Info, Time: timeline.Forever, GivenUp: true}

func requestsOf(lines []harness.Op) Requests {
	var types lineTypes
	var log requestLog
	for i := range lines {
		if op := &lines[i]; op.Process >= 0 {
			log.add(op, types.add(op))
		}
	}
	return log.snapshot(types.byID)
}

func (l *requestLog) add(op *harness.Op, t *lineType) {
	switch {
	case op.Process < 0:
	case op.Kind == harness.Invoke:
		l.invoke(op, t)
	default:
		l.complete(op)
	}
}

func (l *requestLog) invoke(op *harness.Op, t *lineType) {
	if l.open == nil {
		l.open = make(map[int]int)
	}
	if l.count%requestsPerBlock == 0 {
		next := requestBlock{from: op.Time, to: op.Time}
		if last := len(l.spare) - 1; last >= 0 {
			next.requests, l.spare = l.spare[last], l.spare[:last]
		}
		l.blocks = append(l.blocks, next)
	}

	b := &l.blocks[len(l.blocks)-1]
	invocation := Invocation{&t.request, op.Index, op.Time, op.Process, op.Key}
	b.requests = append(b.requests, Request{invocation, neverCompleted})
	l.open[op.Process] = l.count
	l.count++
}

func (l *requestLog) complete(op *harness.Op) {
	number, isOpen := l.open[op.Process]
	if !isOpen {
		return
	}
	delete(l.open, op.Process)

	done := Completion{Index: op.Index, Time: op.Time, Kind: op.Kind, Error: op.Error, GivenUp: op.GivenUp}
	for i := range op.Siblings {
		done.Siblings++
		if !op.Siblings[i].Tombstone {
			done.LiveSiblings++
		}
	}

	b := &l.blocks[number/requestsPerBlock]
	b.requests[number%requestsPerBlock].Done = done
	b.to = max(b.to, op.Time)
	b.completed++
	if b.completed == requestsPerBlock && l.file != nil {
		l.spillBlock(b)
	}
}

func (l *requestLog) spillBlock(b *requestBlock) {
	out := l.encoded[:0]
	var previous Invocation
	for _, r := range b.requests {
		out = appendNumbers(out, int64(r.Inv.id), int64(r.Inv.Index-previous.Index), int64(r.Inv.Time-previous.Time),
			int64(r.Done.Index-r.Inv.Index), int64(r.Latency()), int64(r.Done.Siblings), int64(r.Done.LiveSiblings))
		out = appendText(appendText(appendText(out, r.Inv.Key), string(r.Done.Kind)), r.Done.Error)
		out = appendNumbers(appendBool(out, r.Done.GivenUp), int64(r.Inv.Process))
		previous = r.Inv
	}

	l.encoded, l.spare = out, append(l.spare, b.requests[:0])
	b.written, b.requests = l.file.write(out), nil
}

// A blockBuffer is memory that is reused from one block to the next.
type blockBuffer struct {
	data     []byte
	requests []Request
}

// read returns the block's requests, which are valid until the buffer is used again.
func (b *requestBlock) read(file *tempFile, types []*lineType, buffer *blockBuffer) []Request {
	if b.requests != nil {
		return b.requests
	}

	buffer.data = file.read(b.written, buffer.data)
	buffer.requests = buffer.requests[:0]
	var r Request
	for in := (decoder{data: string(buffer.data)}); !in.atEnd(); {
		r.Inv.RequestType = &types[in.number()].request
		r.Inv.Index += int(in.number())
		r.Inv.Time += time.Duration(in.number())
		r.Done.Index = r.Inv.Index + int(in.number())
		r.Done.Time = r.Inv.Time + time.Duration(in.number())
		r.Done.Siblings, r.Done.LiveSiblings = int32(in.number()), int32(in.number())
		r.Inv.Key, r.Done.Kind, r.Done.Error = in.text(), harness.Kind(in.text()), in.text()
		r.Done.GivenUp, r.Inv.Process = in.bool(), int(in.number())
		buffer.requests = append(buffer.requests, r)
	}
	return buffer.requests
}

// snapshot returns the requests so far. Later lines do not affect the result.
func (l *requestLog) snapshot(types []*lineType) Requests {
	blocks := slices.Clone(l.blocks)
	for i := range blocks {
		b := &blocks[i]
		if b.completed < requestsPerBlock {
			b.requests, b.to = slices.Clone(b.requests), timeline.Forever
		}
	}
	return Requests{blocks: blocks, file: l.file, types: types}
}
