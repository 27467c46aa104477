// Lua and SQLite, which are linked statically and have no debug information, and GLib of the system.
#include <glib.h>
#include <sqlite3.h>
#include <lua.hpp>
#include "bugs.h"

APART void run_script(const char *text, lua_CFunction native) {
	lua_State *lua = luaL_newstate();
	lua_register(lua, "native", native);
	luaL_loadstring(lua, text);
	lua_call(lua, 0, 0);
	lua_close(lua);
}
APART int spawn_enemy(lua_State *lua) { return *(int *)lua_touserdata(lua, 1); }
BUG(start_level, null) { run_script(run ? "native(1)" : "return native()", spawn_enemy); sink++; }
BUG(read_score, none) { lua_State *lua = luaL_newstate(); lua_pushnil(lua); sink = lua_getfield(lua, -1, "score"); }
BUG(read_lives, none) { lua_State *lua = luaL_newstate(); lua_pushinteger(lua, 3); sink = lua_getfield(lua, -1, "lives"); }

APART sqlite3 *open_database() { sqlite3 *db; sqlite3_open(":memory:", &db); return db; }
APART int on_row(void *, int, char **values, char **) { return strlen(values[0]) > 9; }
BUG(list_names, null) { sink = sqlite3_exec(open_database(), "select null", on_row, nullptr, nullptr); }
BUG(bind_photo, null) {
	sqlite3_stmt *s;
	sqlite3_prepare_v2(open_database(), "select ?", -1, &s, nullptr);
	sink = sqlite3_bind_blob(s, 1, nil + 4, 100 + run, SQLITE_TRANSIENT);
}

BUG(check_total, assertion) { g_assert_cmpint(run, >, 5); }
BUG(free_title, heap) { char *volatile title = g_strdup("title"); g_free(title); g_free(title); sink++; }
BUG(find_session, null) { sink = g_hash_table_contains(g_hash_table_new(g_str_hash, g_str_equal), nil); }

GMutex files;
APART void *save_file(void *) { sink = 1; g_mutex_lock(&files); return nil; }
APART void *load_file(void *) { sink = 2; g_mutex_lock(&files); return nil; }
APART void await_kill(GThreadFunc work) {
	g_mutex_lock(&files);
	g_thread_new("worker", work, nullptr);
	while (!sink) usleep(1000);
	usleep(500000);
	if (!fork()) _exit(kill(getppid(), SIGABRT));
	g_main_loop_run(g_main_loop_new(nullptr, false));
}
BUG(save_hangs, outside) { await_kill(save_file); sink++; }
BUG(load_hangs, outside) { await_kill(load_file); sink++; }
