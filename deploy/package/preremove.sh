#!/bin/sh
# Runs before the deb or rpm is removed or upgraded. The data, configuration and user account
# are kept, even after a purge.
set -e

# dpkg passes "remove", and rpm passes the number of versions that will remain installed.
case $1 in
remove | 0) [ ! -d /run/systemd/system ] || systemctl disable --now symkeep || true ;;
esac
