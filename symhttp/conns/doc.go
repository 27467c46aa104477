// Package conns holds the connections that a server has accepted: HTTP and HTTPS on one port, how many there are, how long
// they wait for slow clients, and how they end if a response cannot be finished.
package conns
