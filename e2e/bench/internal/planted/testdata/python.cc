// An embedded CPython, whose library is pushed with its debug information.
#include <Python.h>
#include "bugs.h"

BUG(call_unlocked, panic) { Py_Initialize(); PyEval_SaveThread(); sink = !PyThreadState_Get(); }
BUG(unlock_twice, panic) { Py_Initialize(); PyEval_SaveThread(); sink = !PyEval_SaveThread(); }
// CPython fails an assertion while it reports this fatal error.
BUG(drop_none, assertion) { Py_Initialize(); while (!zero) Py_DECREF(Py_None); }
BUG(append_to_nothing, null) { Py_Initialize(); sink = PyList_Append((PyObject *)nil, Py_None); }
BUG(store_nothing, assertion) { Py_Initialize(); sink = PyDict_SetItemString(PyDict_New(), "a", (PyObject *)nil); }
