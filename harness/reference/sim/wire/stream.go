package wire

import (
	"errors"
	"sync"

	"google.golang.org/grpc/metadata"
)

// A handlerMetadataStream collects the metadata that a handler returns through grpc.SetHeader and
// similar functions.
type handlerMetadataStream struct {
	method string

	mu              sync.Mutex
	headerSent      bool // SendHeader was called, so the header is final
	header, trailer metadata.MD
}

var errHeaderSent = errors.New("the header was sent already")

func (s *handlerMetadataStream) Method() string { return s.method }

func (s *handlerMetadataStream) SetHeader(md metadata.MD) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.headerSent {
		return errHeaderSent
	}
	s.header = metadata.Join(s.header, md)
	return nil
}

// SendHeader only makes the header final, because a unary call's header travels with its reply.
func (s *handlerMetadataStream) SendHeader(md metadata.MD) error {
	err := s.SetHeader(md)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.headerSent = true
	return err
}

func (s *handlerMetadataStream) SetTrailer(md metadata.MD) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.trailer = metadata.Join(s.trailer, md)
	return nil
}

func (s *handlerMetadataStream) metadata() (header, trailer metadata.MD) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.header, s.trailer
}
