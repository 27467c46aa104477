// Package conns holds the connections that a server has accepted: HTTP and HTTPS on one port, how many there are, and how long
// they wait for slow clients.
package conns
