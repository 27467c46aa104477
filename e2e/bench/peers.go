//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"

	"symkeep/internal/testenv/freeport"
)

// A server is what a load is put on.
type server struct {
	*process
	name string
	addr string // host:port
}

// cpuSeconds returns the CPU time of the server and its running children, which are the workers of nginx.
func (s *server) cpuSeconds() (float64, error) {
	total, err := s.busy()
	for _, child := range s.children() {
		if seconds, err := cpuClock(child.PID); err == nil { // else it has just ended
			total += seconds
		}
	}
	return total, err
}

// startNginx serves the files under root the way a static server is set up for speed:
// sendfile, open files remembered, no log of requests.
func startNginx(ctx context.Context, dir, root string) (*server, error) {
	return startNginxWith(ctx, dir, root, nginxOptions{})
}

// nginxOptions has additions to the configuration: at the top level, in the listen directive, and in the server block.
type nginxOptions struct{ main, listen, server string }

func startNginxWith(ctx context.Context, dir, root string, options nginxOptions) (*server, error) {
	port, err := freeport.Reserve()
	if err != nil {
		return nil, err
	}
	conf := filepath.Join(dir, "nginx.conf")
	text := fmt.Sprintf(`worker_processes auto;
daemon off; %[4]s
pid %[1]s/nginx.pid;
error_log %[1]s/nginx-errors.log crit;
events { worker_connections 1024; }
http {
	access_log off; log_not_found off; server_tokens off;
	sendfile on; tcp_nopush on; tcp_nodelay on;
	keepalive_timeout 60s; keepalive_requests 100000000;
	open_file_cache max=10000 inactive=60s; open_file_cache_valid 60s; open_file_cache_errors on;
	default_type application/octet-stream;
	client_body_temp_path %[1]s/t1; proxy_temp_path %[1]s/t2; fastcgi_temp_path %[1]s/t3; uwsgi_temp_path %[1]s/t4; scgi_temp_path %[1]s/t5;
	server { listen 127.0.0.1:%[2]d %[5]s; root %[3]s; %[6]s }
}
`, dir, port, root, options.main, options.listen, options.server)
	if err := os.WriteFile(conf, []byte(text), 0o644); err != nil {
		return nil, err
	}
	socket, err := listenWithReno(port)
	if err != nil {
		return nil, err
	}
	defer socket.Close()
	cmd := exec.Command(systemCommand("nginx"), "-c", conf, "-e", filepath.Join(dir, "nginx-errors.log"))
	cmd.ExtraFiles, cmd.Env = []*os.File{socket}, append(os.Environ(), "NGINX=3;") // the variable lists inherited sockets
	p, err := start(dir, cmd)
	if err != nil {
		return nil, err
	}
	s := &server{p, "nginx", fmt.Sprintf("127.0.0.1:%d", port)}
	return s, p.await(ctx, "http://"+s.addr+"/", func(*http.Response) bool { return true })
}

// listenWithReno returns a socket on loopback whose connections use the congestion control Reno. A node chooses Reno for local
// clients, and nginx has no setting for it. The package net does not fit, because a child would get its socket in blocking mode.
func listenWithReno(port int) (*os.File, error) {
	fd, err := unix.Socket(unix.AF_INET, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	err = errors.Join(
		unix.SetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION, "reno"),
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1),
		unix.Bind(fd, &unix.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}))
	if err == nil {
		err = unix.Listen(fd, unix.SOMAXCONN)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("listen with Reno on port %d: %w", port, err), unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), "listener"), nil
}

// systemCommand finds a server that Debian keeps out of the path of users.
func systemCommand(name string) string {
	if path := "/usr/sbin/" + name; exists(path) {
		return path
	}
	return name
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}
