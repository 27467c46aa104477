//go:build linux && slow

package e2e

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"go.yaml.in/yaml/v4"
	"golang.org/x/net/dns/dnsmessage"

	"symkeep/e2e/rig"
)

// TestKubernetes runs the pods of deploy/kubernetes/symkeep.yaml on hosts of their own: the first start, the loss of a
// volume and a restart of all nodes at new addresses. DNS has the names of pods that are ready, and no others.
func TestKubernetes(t *testing.T) {
	t.Parallel()
	p := newPods(t)
	p.start(1, "node", "--new-cluster")
	p.await(1)
	p.must(p.Host(1).Stop(time.Minute))
	for i := range 3 {
		p.start(i+1, p.args...)
	}
	p.await(3)

	p.must(p.Host(1).Kill())
	p.must(p.Host(1).Wipe())
	p.start(1, p.args...)
	p.await(3)

	var stops sync.WaitGroup
	for _, h := range p.Hosts() {
		stops.Go(func() {
			if err := h.Stop(time.Minute); err != nil {
				t.Error(err)
			}
		})
	}
	stops.Wait()
	for _, h := range p.Hosts() {
		p.must(h.Readdress())
	}
	for i := range 3 {
		p.start(i+1, p.args...)
	}
	p.await(3)
}

// pods are the containers of the manifest, each on a host.
type pods struct {
	*rig.Rig
	t    *testing.T
	dir  string
	args []string
	env  []string // NAME=VALUE, with $(POD_NAME)

	published sync.Map // names and addresses of pods that are ready
}

func newPods(t *testing.T) *pods {
	needRig(t)
	p := &pods{t: t, dir: diskDir(t)}
	p.readManifest()
	// The rig has flags of its own for a node. The script starts the node with those of the pod instead, on a machine
	// with another DNS server.
	script := filepath.Join(p.dir, "pod")
	p.write(script, "#!/bin/sh\nexec unshare --mount sh \"$0.$3\"\n")
	var err error
	if p.Rig, err = rig.New(rig.Config{Dir: p.dir, Hosts: 3, Bin: script, Env: raceEnv(t)}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		for _, h := range p.Hosts() {
			if text, _ := h.Log(0); t.Failed() {
				t.Logf("log of %s:\n%s", h.Name, tail([]byte(text), 3000))
			}
		}
		if err := p.Close(); err != nil {
			t.Errorf("close the rig: %v", err)
		}
	})
	p.write(filepath.Join(p.dir, "resolv.conf"), "nameserver "+p.Outside()+"\nsearch default.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5\n")
	conn, err := net.ListenPacket("udp", p.Outside()+":53")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	go p.resolve(conn)
	for _, h := range p.Hosts() {
		go p.publish(h)
	}
	return p
}

func (p *pods) readManifest() {
	b, err := os.ReadFile("../deploy/kubernetes/symkeep.yaml")
	p.must(err)
	docs := yaml.NewDecoder(bytes.NewReader(b))
	for {
		var set struct {
			Kind string
			Spec struct {
				Template struct {
					Spec struct {
						Containers []struct {
							Args []string
							Env  []struct{ Name, Value string }
						}
					}
				}
			}
		}
		p.must(docs.Decode(&set)) // the end comes after the set
		if set.Kind != "StatefulSet" {
			continue
		}
		c := set.Spec.Template.Spec.Containers[0]
		p.args = c.Args
		for _, e := range c.Env {
			if e.Value == "" { // from elsewhere
				e.Value = map[string]string{"POD_NAME": "$(POD_NAME)", "SYMKEEP_CLUSTER_KEY": hex.EncodeToString(bytes.Repeat([]byte{7}, 32))}[e.Name]
			}
			p.env = append(p.env, e.Name+"="+e.Value)
		}
		return
	}
}

func (p *pods) must(err error) {
	p.t.Helper()
	if err != nil {
		p.t.Fatal(err)
	}
}

func (p *pods) write(path, text string) { p.must(os.WriteFile(path, []byte(text), 0o755)) }

func podName(h *rig.Host) string { return fmt.Sprintf("symkeep-%d", h.Number()-1) }

// start runs the container of the pod on host i.
func (p *pods) start(i int, args ...string) {
	p.t.Helper()
	h := p.Host(i)
	words := append([]string{"env", "SYMKEEP_DATA_DIR=" + h.DataDir()}, p.env...)
	words = append(append(words, bin), args...)
	line := strings.ReplaceAll("'"+strings.Join(words, "' '")+"'", "$(POD_NAME)", podName(h))
	p.write(filepath.Join(p.dir, "pod."+h.Name), "mount --bind "+filepath.Join(p.dir, "resolv.conf")+" /etc/resolv.conf && exec "+line+"\n")
	p.must(h.Launch())
}

// await waits until the first n pods are ready and a healthy cluster.
func (p *pods) await(n int) {
	p.t.Helper()
	begun := time.Now()
	eventually(p.t, strconv.Itoa(n)+" nodes are ready", func() error {
		for _, h := range p.Hosts()[:n] {
			if !isReady(h) {
				return fmt.Errorf("%s is not ready", podName(h))
			}
		}
		return nil
	})
	ready := since(begun)
	dir := p.Host(n).DataDir()
	token := symkeep(p.t, "token", "create", "--role", "reader", "--data-dir", dir, "test")
	r := command(p.t, "env", "SYMKEEP_TOKEN="+strings.TrimSpace(token.stdout), bin, "cluster", "wait", "--healthy", "--nodes", strconv.Itoa(n),
		"--timeout", "50s", "--server", "https://"+p.Host(n).Addr()+":8480", "--ca", filepath.Join(dir, "security", "ca.crt"))
	if r.code != 0 {
		p.t.Fatalf("cluster wait: exit status %d\n%s%s%s", r.code, token.stderr, r.stdout, r.stderr)
	}
	p.t.Logf("%d nodes ready after %v, healthy after %v", n, ready, since(begun))
}

func isReady(h *rig.Host) bool {
	c := http.Client{Timeout: 3 * time.Second}
	res, err := c.Get(h.URL() + "/readyz")
	if err != nil {
		return false
	}
	res.Body.Close()
	return res.StatusCode == http.StatusOK
}

// publish keeps the name of a pod in DNS while it is ready.
func (p *pods) publish(h *rig.Host) {
	for name := podName(h) + ".symkeep-nodes.default.svc.cluster.local."; p.t.Context().Err() == nil; time.Sleep(100 * time.Millisecond) {
		if isReady(h) {
			p.published.Store(name, h.Addr())
		} else {
			p.published.Delete(name)
		}
	}
}

// resolve answers questions for the addresses of pods until conn is closed.
func (p *pods) resolve(conn net.PacketConn) {
	for {
		b := make([]byte, 512)
		n, from, err := conn.ReadFrom(b)
		if err != nil {
			return
		}
		var m dnsmessage.Message
		if m.Unpack(b[:n]) != nil || len(m.Questions) != 1 {
			continue
		}
		q := m.Questions[0]
		m = dnsmessage.Message{Header: dnsmessage.Header{ID: m.ID, Response: true, RCode: dnsmessage.RCodeNameError}, Questions: m.Questions}
		if addr, ok := p.published.Load(q.Name.String()); ok {
			m.RCode = dnsmessage.RCodeSuccess
			if q.Type == dnsmessage.TypeA {
				m.Answers = []dnsmessage.Resource{{Header: dnsmessage.ResourceHeader{Name: q.Name, Class: q.Class, TTL: 5},
					Body: &dnsmessage.AResource{A: [4]byte(net.ParseIP(addr.(string)).To4())}}}
			}
		}
		if b, err := m.Pack(); err == nil {
			_, _ = conn.WriteTo(b, from) // or the node asks again
		}
	}
}
