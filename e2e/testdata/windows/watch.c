// watch crash|look NAME COMMAND runs a program, and writes NAME.dmp and NAME-full.dmp from outside.
// crash: at an unhandled exception, as WER does. look: when the program has set the event "waits", as a user of the Task Manager does.
#include <windows.h>
#include <dbghelp.h>
#include <stdio.h>

static PROCESS_INFORMATION child;

static BOOL dump(const char *form, const char *name, MINIDUMP_TYPE type, MINIDUMP_EXCEPTION_INFORMATION *info) {
  char path[MAX_PATH];
  snprintf(path, sizeof path, form, name);
  return MiniDumpWriteDump(child.hProcess, child.dwProcessId, CreateFileA(path, GENERIC_WRITE, 0, 0, CREATE_ALWAYS, 0, 0), type, info, 0, 0);
}

int main(int count, char **arg) {
  BOOL crash = arg[1][0] == 'c';
  HANDLE waits = CreateEventA(0, 0, 0, "waits");
  STARTUPINFOA start = {sizeof start};
  if (!CreateProcessA(0, arg[3], 0, 0, 0, crash ? DEBUG_ONLY_THIS_PROCESS : 0, 0, 0, &start, &child)) return 1;
  DEBUG_EVENT e;
  CONTEXT context = {.ContextFlags = CONTEXT_ALL};
  EXCEPTION_POINTERS pointers = {&e.u.Exception.ExceptionRecord, &context};
  MINIDUMP_EXCEPTION_INFORMATION info = {0, &pointers, FALSE};
  while (crash && WaitForDebugEvent(&e, 120000) && e.dwDebugEventCode != EXIT_PROCESS_DEBUG_EVENT) {
    BOOL fault = e.dwDebugEventCode == EXCEPTION_DEBUG_EVENT && pointers.ExceptionRecord->ExceptionCode != EXCEPTION_BREAKPOINT;
    if (fault && !e.u.Exception.dwFirstChance) {
      GetThreadContext(OpenThread(THREAD_ALL_ACCESS, 0, info.ThreadId = e.dwThreadId), &context);
      break;
    }
    ContinueDebugEvent(e.dwProcessId, e.dwThreadId, fault ? DBG_EXCEPTION_NOT_HANDLED : DBG_CONTINUE);
  }
  if (!crash) WaitForSingleObject(waits, 120000);
  BOOL ok = dump("%s.dmp", arg[2], MiniDumpNormal, crash ? &info : 0) && dump("%s-full.dmp", arg[2], MiniDumpWithFullMemory, crash ? &info : 0);
  TerminateProcess(child.hProcess, 1);
  return !ok;
}
