#!/bin/sh
# Runs after the deb or rpm is installed or upgraded. It restarts a running node, but does not
# start a new one, because an unconfigured node would create its own cluster.
set -e

getent group symkeep >/dev/null || groupadd --system symkeep
getent passwd symkeep >/dev/null ||
	useradd --system --gid symkeep --home-dir /var/lib/symkeep --no-create-home --shell /usr/sbin/nologin symkeep
[ -d /var/lib/symkeep ] || install -d -m 700 -o symkeep -g symkeep /var/lib/symkeep
[ -d /etc/symkeep ] || install -d -m 750 -g symkeep /etc/symkeep

if [ ! -e /etc/symkeep/symkeep.env ]; then
	install -m 640 -g symkeep /dev/null /etc/symkeep/symkeep.env # it may contain the cluster key
	cat >/etc/symkeep/symkeep.env <<-'ENV'
		# Node options. See `man symkeep-node` for the full list. Each flag has a variable: for
		# example, --http-addr is SYMKEEP_HTTP_ADDR. By default, the node runs as a single-node
		# cluster that is only reachable from this machine.

		# A single server needs only this. Other machines then need a token for everything but symbols.
		#SYMKEEP_HTTP_ADDR=:8480

		# Back up continuously to this directory, which must exist and belong to the user symkeep.
		#SYMKEEP_BACKUP_DIR=/mnt/backup

		# The name that other machines use, if it is not the hostname. Required in a cluster.
		#SYMKEEP_ADVERTISE=sym-a.example.org

		# The remaining options are for a cluster.
		#SYMKEEP_NAME=sym-a
		#SYMKEEP_PEER_ADDR=:8481
		#SYMKEEP_GOSSIP_ADDR=:8482

		# Generate the key with `openssl rand -hex 32`, and use the same one on all nodes.
		#SYMKEEP_CLUSTER_KEY=

		# Uncomment the first line on the first node of a new cluster, and the second line on all
		# other nodes.
		#SYMKEEP_NEW_CLUSTER=true
		#SYMKEEP_JOIN=sym-a.example.org:8482
	ENV
	echo "symkeep: set the options in /etc/symkeep/symkeep.env, and run: systemctl enable --now symkeep"
fi

if [ -e /usr/local/bin/symkeep ]; then
	echo "symkeep: /usr/local/bin/symkeep takes precedence over this package. To use the package with the same data and options, run:"
	echo "  rm -f /usr/local/bin/symkeep /etc/systemd/system/symkeep.service && systemctl reenable symkeep && systemctl restart symkeep"
elif [ -d /run/systemd/system ]; then
	systemctl daemon-reload || true
	systemctl try-restart symkeep || true
fi
