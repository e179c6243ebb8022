package history

import (
	"encoding/base64"
	"time"

	"cartwheel/harness"
)

// parseFastPath reads a line several times as fast as parseStrictly, if the line is as a [Writer]
// writes it and has only the common fields and ASCII text. Otherwise scan returns false, and the
// strict parser decides. It never accepts a line that the strict parser would refuse or read
// differently.
func (p *lineParser) parseFastPath(line []byte, op *harness.Op) bool {
	s := scanner{line: line, parser: p}
	*op = harness.Op{}

	op.Index = s.expect(`{"index":`).int()
	op.Time = time.Duration(s.expect(`,"time":`).int())
	op.Process = s.expect(`,"process":`).int()
	op.Kind = harness.Kind(s.expect(`,"kind":"`).text())
	op.F = s.expect(`,"f":"`).text()
	if s.failed {
		return false
	}

	op.Key = s.optionalText(`,"key":"`)
	op.Node = harness.NodeID(s.optionalText(`,"node":"`))
	op.Phase = harness.Phase(s.optionalText(`,"phase":"`))
	op.Value = s.optionalText(`,"value":"`)
	if s.skipLiteral(`,"context":"`) {
		op.Context = s.base64()
	}
	op.Action = s.optionalText(`,"action":"`)
	op.Element = s.optionalText(`,"element":"`)

	if s.skipLiteral(`,"siblings":[`) {
		for more := true; more && !s.failed; more = s.skipLiteral(",") {
			value := s.expect(`{"value":"`).text()
			op.Siblings = append(op.Siblings, harness.Sibling{Value: value, Write: s.optionalText(`,"write":"`)})
			s.expect("}")
		}
		s.expect("]")
	}
	if s.skipLiteral(`,"token":"`) {
		op.Token = s.base64()
	}
	op.State = s.optionalText(`,"state":"`)
	op.Error = s.optionalText(`,"error":"`)
	if s.skipLiteral(`,"answer":{"form":"`) {
		op.Answer = &harness.Answer{Form: s.text()}
		s.expect("}")
	}

	return !s.expect("}").failed && s.offset == len(line)
}

type scanner struct {
	line   []byte
	offset int
	failed bool
	parser *lineParser
}

// skipLiteral consumes a literal if the line continues with it.
func (s *scanner) skipLiteral(literal string) bool {
	end := s.offset + len(literal)
	if end > len(s.line) || string(s.line[s.offset:end]) != literal {
		return false
	}
	s.offset = end
	return true
}

func (s *scanner) expect(literal string) *scanner {
	s.failed = s.failed || !s.skipLiteral(literal)
	return s
}

func (s *scanner) int() int {
	const digitsMax = 18 // more could overflow
	negative := s.skipLiteral("-")
	rest := s.line[s.offset:]

	var n int64
	digits := 0
	for ; digits < len(rest) && '0' <= rest[digits] && rest[digits] <= '9'; digits++ {
		n = 10*n + int64(rest[digits]-'0')
	}
	s.offset += digits
	s.failed = s.failed || digits == 0 || digits > digitsMax || digits > 1 && rest[0] == '0' || int64(int(n)) != n

	if negative {
		return int(-n)
	}
	return int(n)
}

func (s *scanner) optionalText(prefix string) string {
	if !s.skipLiteral(prefix) {
		return ""
	}
	return s.text()
}

func (s *scanner) text() string { return internText(s.parser, s.scanStringRest()) }

func (s *scanner) base64() []byte {
	data, err := base64.StdEncoding.AppendDecode(nil, s.scanStringRest())
	s.failed = s.failed || err != nil || len(data) == 0
	return data
}

// scanStringRest consumes the rest of a string and its closing quote. The only escapes that it
// accepts are those of quotes and backslashes.
func (s *scanner) scanStringRest() []byte {
	rest := s.line[s.offset:]
	unescaped, from := s.parser.unescaped[:0], 0
	for i := 0; i < len(rest) && ' ' <= rest[i] && rest[i] <= '~'; i++ {
		if rest[i] == '"' {
			s.offset += i + 1
			if from == 0 {
				return rest[:i]
			}
			s.parser.unescaped = append(unescaped, rest[from:i]...)
			return s.parser.unescaped
		}

		if rest[i] == '\\' {
			unescaped = append(unescaped, rest[from:i]...)
			i++
			from = i
			if i == len(rest) || rest[i] != '"' && rest[i] != '\\' {
				break
			}
		}
	}

	s.failed = true
	return nil
}
