//go:build amd64 || arm64

package vdso

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"os"
	"slices"
	"time"

	"cartwheel/harness"
)

const (
	stubMax    = 256 // bytes of one stub's code
	paramsSize = 32  // bytes of the parameters before it
	slotSize   = paramsSize + stubMax
)

// A functionReplacement is the code that runs in place of a function of the vDSO.
type functionReplacement struct {
	symbol string
	code   []byte
	entry  int    // offset of the function in the vDSO
	jump   []byte // written at entry; jumps to the stub
}

// trimStub returns a stub up to its END_OF_STUB.
func trimStub(stub *[stubMax]byte) []byte {
	return stub[:bytes.Index(stub[:], bytes.Repeat([]byte{0x0f, 0x0b}, 4))]
}

// A vdsoImage is this kernel's vDSO, and the places that a patch changes.
type vdsoImage struct {
	original    []byte
	functions   []functionReplacement
	stubsOffset int // offset of the stubs, after all loaded segments
}

// readOwnImage reads the vDSO of this process, which must not be patched.
func readOwnImage() (vdsoImage, error) {
	maps, err := os.ReadFile("/proc/self/maps")
	if err != nil {
		return vdsoImage{}, err
	}

	for line := range bytes.Lines(maps) {
		var from, to int64
		if !bytes.HasSuffix(line, []byte("[vdso]\n")) {
			continue
		}
		if _, err := fmt.Sscanf(string(line), "%x-%x", &from, &to); err != nil {
			return vdsoImage{}, fmt.Errorf("mapping %q: %w", line, err)
		}
		self, err := openProcess(os.Getpid(), int(to-from))
		if err != nil {
			return vdsoImage{}, err
		}
		defer self.close()
		return parseImage(self.vdso)
	}
	return vdsoImage{}, errors.New("the kernel maps no vDSO")
}

func parseImage(vdso []byte) (vdsoImage, error) {
	file, err := elf.NewFile(bytes.NewReader(vdso))
	if err != nil {
		return vdsoImage{}, fmt.Errorf("vDSO: %w", err)
	}

	symbols, err := file.DynamicSymbols()
	if err != nil {
		return vdsoImage{}, fmt.Errorf("vDSO: %w", err)
	}

	im := vdsoImage{original: vdso, functions: clockReplacements()}
	im.stubsOffset = len(vdso) - len(im.functions)*slotSize
	var base uint64
	for _, p := range file.Progs {
		if p.Type != elf.PT_LOAD {
			continue
		}
		if base = p.Vaddr - p.Off; int(p.Off+p.Memsz) > im.stubsOffset {
			return vdsoImage{}, errors.New("this kernel's vDSO has no room for the patch")
		}
	}

	for i, f := range im.functions {
		at := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == f.symbol })
		if at >= 0 {
			f.entry = int(symbols[at].Value - base)
			f.jump = encodeJump(vdso, f.entry, im.stubsOffset+i*slotSize+paramsSize)
		}
		if at < 0 || int(symbols[at].Size) < len(f.jump) {
			return vdsoImage{}, fmt.Errorf("this kernel's vDSO has no %s to patch", f.symbol)
		}
		im.functions[i] = f
	}
	return im, nil
}

// patchedBytes returns the vDSO bytes for a skew that began at the given real time.
func (im vdsoImage) patchedBytes(s harness.Skew, since time.Time) []byte {
	if s == (harness.Skew{}) {
		return im.original
	}

	var params []byte
	drift := int64(math.Round(s.Drift * (1 << 32))) // fixed point
	for _, p := range []int64{since.UnixNano(), int64(s.Offset), drift, int64(s.Strobe)} {
		params = binary.LittleEndian.AppendUint64(params, uint64(p))
	}

	vdso := slices.Clone(im.original)
	for i, f := range im.functions {
		copy(vdso[im.stubsOffset+i*slotSize:], slices.Concat(params, f.code))
		copy(vdso[f.entry:], f.jump)
	}
	return vdso
}

// matches reports whether a vDSO equals this image, apart from our own patch.
func (im vdsoImage) matches(vdso []byte) bool {
	head := slices.Clone(vdso[:im.stubsOffset])
	for _, f := range im.functions {
		if bytes.HasPrefix(head[f.entry:], f.jump) {
			copy(head[f.entry:], im.original[f.entry:][:len(f.jump)])
		}
	}
	return bytes.Equal(head, im.original[:im.stubsOffset])
}

// errCodeInUse means that a thread is executing the bytes that have to change. Try again.
var errCodeInUse = errors.New("a thread is inside the code to be replaced")

// writePatch copies the entry points of want, and its stubs if it has any, into a stopped process.
func (im vdsoImage) writePatch(p *processMemory, threads []threadState, want []byte) error {
	skews := !bytes.Equal(want, im.original)
	for _, f := range im.functions {
		if (skews || !jumpIsAtomic) && p.isExecutingRange(threads, f.entry+1, f.entry+len(f.jump)) {
			return errCodeInUse
		}
	}

	if skews {
		if err := p.writeVDSO(im.stubsOffset, want[im.stubsOffset:]); err != nil {
			return err
		}
	}

	for _, f := range im.functions {
		if err := p.writeVDSO(f.entry, want[f.entry:][:len(f.jump)]); err != nil {
			return err
		}
	}
	return nil
}

// eraseStubs removes the stubs from a stopped process whose jumps have already been removed.
func (im vdsoImage) eraseStubs(p *processMemory, threads []threadState) error {
	if p.isExecutingRange(threads, im.stubsOffset, len(im.original)) {
		return errCodeInUse
	}
	return p.writeVDSO(im.stubsOffset, im.original[im.stubsOffset:])
}
