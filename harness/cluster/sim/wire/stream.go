package wire

import (
	"errors"
	"sync"

	"google.golang.org/grpc/metadata"
)

// A handlerStream collects the metadata that a handler returns through grpc.SetHeader and similar
// functions.
type handlerStream struct {
	method string

	mu              sync.Mutex
	sent            bool // SendHeader was called, so the header is final
	header, trailer metadata.MD
}

var errHeaderSent = errors.New("the header was sent already")

func (s *handlerStream) Method() string { return s.method }

func (s *handlerStream) SetHeader(md metadata.MD) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sent {
		return errHeaderSent
	}
	s.header = metadata.Join(s.header, md)
	return nil
}

// SendHeader only makes the header final, because a unary call's header travels with its reply.
func (s *handlerStream) SendHeader(md metadata.MD) error {
	err := s.SetHeader(md)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent = true
	return err
}

func (s *handlerStream) SetTrailer(md metadata.MD) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trailer = metadata.Join(s.trailer, md)
	return nil
}

func (s *handlerStream) metadata() (header, trailer metadata.MD) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.header, s.trailer
}
