#!/bin/sh
# cachedir.sh prints the folder for tools that do not come from apt. All clones share it.
# Tests find the same folder with os.UserCacheDir of Go.
set -eu
case $(uname) in
Darwin) echo "$HOME/Library/Caches/symkeep" ;;
*) echo "${XDG_CACHE_HOME:-$HOME/.cache}/symkeep" ;;
esac
