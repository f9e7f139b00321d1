#include "funcdata.h"
#include "textflag.h"

// preemptionHook passes the pointer to the closure that is about to run through preempt, which keeps it alive, and
// follows it if the stack moves.
TEXT ·preemptionHook(SB), NOSPLIT, $16-0
	NO_LOCAL_POINTERS
	MOVD CTXT, 0(SP)
	CALL ·preempt(SB)
	MOVD 8(SP), CTXT
	RET
