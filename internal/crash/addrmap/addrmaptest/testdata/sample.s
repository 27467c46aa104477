# Code that has lines and a symbol, but no entry for a function. The instructions exist on all machines.
	.text
	.globl	spin
spin:
	.rept	40
	nop
	.endr
	nop
	nop
	.section .note.GNU-stack,"",%progbits
