#include "textflag.h"

// See stubs_linux_amd64.s. R27, which the assembler uses for large constants, must keep its value.

#define SINCE  -32(R9)
#define OFFSET -24(R9)
#define DRIFT  -16(R9)
#define STROBE -8(R9)

#define SYS_clock_gettime     113
#define SYS_gettimeofday      169
#define CLOCK_REALTIME_COARSE 5

#define END_OF_STUB WORD $0x0b0f0b0f; WORD $0x0b0f0b0f

// SKEW applies harness.Skew.At to the time at R11: seconds, and a fraction in units of that many
// nanoseconds. R9 is the address of the stub. R4 is the time, and R5 the age of the skew.
#define SKEW(unit) \
	MOVD  $1000000000, R12 \
	MOVD  $unit, R13       \
	LDP   (R11), (R2, R3)  \
	MUL   R12, R2, R4      \
	MADD  R13, R4, R3, R4  \
	MOVD  SINCE, R2        \
	SUBS  R2, R4, R5       \
	CSEL  LT, ZR, R5, R5   \
	MOVD  STROBE, R2       \
	UDIV  R2, R5, R3       \ // 0 without a strobe
	TBNZ  $0, R3, done     \
	MOVD  DRIFT, R2        \
	MUL   R2, R5, R3       \
	SMULH R2, R5, R6       \
	EXTR  $32, R3, R6, R3  \
	MOVD  OFFSET, R2       \
	ADD   R2, R4           \
	ADDS  R3, R4           \
	CSEL  LT, ZR, R4, R4   \
	UDIV  R12, R4, R2      \
	MSUB  R12, R4, R2, R3  \
	UDIV  R13, R3          \
	STP   (R2, R3), (R11)

// int clock_gettime(clockid_t R0, struct timespec *R1)
TEXT clockGettime<>(SB), NOSPLIT|NOFRAME, $0
start:
	ADR  start, R9
	MOVD R0, R10
	MOVD R1, R11
	MOVD $SYS_clock_gettime, R8
	SVC
	CBNZ R0, done
	CBZW R10, wall // CLOCK_REALTIME
	CMPW $CLOCK_REALTIME_COARSE, R10
	BNE  done

wall:
	SKEW(1)

done:
	RET
	END_OF_STUB

// int gettimeofday(struct timeval *R0, struct timezone *R1)
TEXT gettimeofday<>(SB), NOSPLIT|NOFRAME, $0
start:
	ADR  start, R9
	MOVD R0, R11
	MOVD $SYS_gettimeofday, R8
	SVC
	CBNZ R0, done
	CBZ  R11, done
	SKEW(1000)

done:
	RET
	END_OF_STUB

// func stubs() (clockGettime, gettimeofday *[stubMax]byte)
TEXT ·stubs(SB), NOSPLIT, $0-16
	MOVD $clockGettime<>(SB), R0
	MOVD R0, clockGettime+0(FP)
	MOVD $gettimeofday<>(SB), R0
	MOVD R0, gettimeofday+8(FP)
	RET
