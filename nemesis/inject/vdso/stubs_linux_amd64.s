#include "textflag.h"

// The stubs are never called in this program. They are copied into a vDSO, each directly behind
// its parameters (see image.patched), and follow the C calling convention. They make no calls, so
// a stack has an address inside them only if a signal has interrupted them.

#define SINCE  -32(R9)
#define OFFSET -24(R9)
#define DRIFT  -16(R9)
#define STROBE -8(R9)

#define SYS_gettimeofday      96
#define SYS_clock_gettime     228
#define CLOCK_REALTIME        0
#define CLOCK_REALTIME_COARSE 5

#define END_OF_STUB QUAD $0x0b0f0b0f0b0f0b0f

// SKEW applies harness.Skew.At to the time at SI: seconds, and a fraction in units of that many
// nanoseconds. R9 is the address of the stub. R8 is the time, and R10 the age of the skew.
#define SKEW(unit) \
	IMUL3Q  $1000000000, 0(SI), R8 \
	IMUL3Q  $unit, 8(SI), AX       \
	ADDQ    AX, R8                 \
	XORL    DX, DX                 \
	MOVQ    R8, R10                \
	SUBQ    SINCE, R10             \
	CMOVQLT DX, R10                \
	CMPQ    STROBE, $0             \
	JEQ     skewed                 \
	MOVQ    R10, AX                \
	DIVQ    STROBE                 \
	TESTB   $1, AX                 \
	JNE     split                  \
skewed:                            \
	MOVQ    R10, AX                \
	IMULQ   DRIFT                  \
	SHRQ    $32, DX, AX            \
	ADDQ    OFFSET, R8             \
	ADDQ    AX, R8                 \
	JGE     split                  \
	XORL    R8, R8                 \
split:                             \
	MOVQ    R8, AX                 \
	XORL    DX, DX                 \
	MOVL    $1000000000, CX        \
	DIVQ    CX                     \
	MOVQ    AX, 0(SI)              \
	MOVL    DX, AX                 \
	XORL    DX, DX                 \
	MOVL    $unit, CX              \
	DIVL    CX                     \
	MOVQ    AX, 8(SI)

// int clock_gettime(clockid_t DI, struct timespec *SI)
TEXT clockGettime<>(SB), NOSPLIT|NOFRAME, $0
	MOVL  $SYS_clock_gettime, AX
	SYSCALL
	TESTQ AX, AX
	JNE   done
	CMPL  DI, $CLOCK_REALTIME
	JEQ   wall
	CMPL  DI, $CLOCK_REALTIME_COARSE
	JNE   done

wall:
	LEAQ clockGettime<>(SB), R9
	SKEW(1)
	XORL AX, AX

done:
	RET
	END_OF_STUB

// int gettimeofday(struct timeval *DI, struct timezone *SI)
TEXT gettimeofday<>(SB), NOSPLIT|NOFRAME, $0
	MOVL  $SYS_gettimeofday, AX
	SYSCALL
	TESTQ AX, AX
	JNE   done
	TESTQ DI, DI
	JEQ   done
	MOVQ  DI, SI
	LEAQ  gettimeofday<>(SB), R9
	SKEW(1000)
	XORL  AX, AX

done:
	RET
	END_OF_STUB

// time_t time(time_t *DI)
TEXT time<>(SB), NOSPLIT|NOFRAME, $0
	MOVQ  DI, -24(SP) // the red zone
	MOVL  $CLOCK_REALTIME_COARSE, DI
	LEAQ  -16(SP), SI
	MOVL  $SYS_clock_gettime, AX
	SYSCALL
	LEAQ  time<>(SB), R9
	SKEW(1)
	MOVQ  0(SI), AX
	MOVQ  -24(SP), DI
	TESTQ DI, DI
	JEQ   done
	MOVQ  AX, 0(DI)

done:
	RET
	END_OF_STUB

// func stubs() (clockGettime, gettimeofday, time *[stubMax]byte)
TEXT ·stubs(SB), NOSPLIT, $0-24
	LEAQ clockGettime<>(SB), AX
	MOVQ AX, clockGettime+0(FP)
	LEAQ gettimeofday<>(SB), AX
	MOVQ AX, gettimeofday+8(FP)
	LEAQ time<>(SB), AX
	MOVQ AX, time+16(FP)
	RET
