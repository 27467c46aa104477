package main

// void store_in_c(void), call_back(int), call_back_in_thread(void);
import "C"

import "sync"

func init() {
	crashes["c"] = func() { C.store_in_c() }
	crashes["callback"] = func() { C.call_back(0) }
	crashes["callback to c"] = func() { C.call_back(1) }
	crashes["nested"] = func() { C.call_back(4) }
	crashes["thread"] = func() { C.call_back_in_thread() }
}

//export calledBack
func calledBack(how C.int) {
	switch how {
	case 0:
		sink = price(nil)
	case 1:
		C.store_in_c()
	case 2:
		release(new(sync.Mutex))
	default:
		C.call_back(how - 1)
	}
}
