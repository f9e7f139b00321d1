#include "funcdata.h"
#include "textflag.h"

// preemptionHook passes the closure pointer (CTXT) to preempt and restores it from the result. This keeps the closure
// alive and updates the pointer if the stack moves.
TEXT ·preemptionHook(SB), NOSPLIT, $16-0
	NO_LOCAL_POINTERS
	MOVD CTXT, 0(SP)
	CALL ·preempt(SB)
	MOVD 8(SP), CTXT
	RET
