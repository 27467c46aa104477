package raftfsm

// SweepShouldWaitAbove is SweepShouldWait with another limit.
var SweepShouldWaitAbove = (*FSM).sweepShouldWaitAbove
