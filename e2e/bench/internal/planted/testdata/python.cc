// An embedded CPython, whose library is pushed with its debug information.
#include <Python.h>
#include "bugs.h"

BUG(call_unlocked, panic) { Py_Initialize(); PyEval_SaveThread(); sink = !PyThreadState_Get(); }
BUG(unlock_twice, panic) { Py_Initialize(); PyEval_SaveThread(); sink = !PyEval_SaveThread(); }
// With its streams, CPython would fail a second time while it reports the error.
BUG(drop_none, panic) { Py_Initialize(); PySys_SetObject("stdout", nullptr); PySys_SetObject("stderr", nullptr); while (!zero) Py_DECREF(Py_None); }
BUG(append_to_nothing, null) { Py_Initialize(); sink = PyList_Append((PyObject *)nil, Py_None); }
BUG(store_nothing, assertion) { Py_Initialize(); sink = PyDict_SetItemString(PyDict_New(), "a", (PyObject *)nil); }
