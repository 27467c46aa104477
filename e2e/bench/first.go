//go:build linux

package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
)

// firstDownloads measures what a developer waits for after opening a dump: curl downloads each of about 300 debug files once, in
// sequence, over one TLS connection. The node is restarted before each run, so its caches are empty. nginx serves the uncompressed files.
func firstDownloads(ctx context.Context, cfg config, t *table) error {
	inputs, err := runScript(ctx, "scripts/debugfiles.sh") // the first run needs the network, so it precedes the isolation
	if err != nil {
		return err
	}
	return isolated(ctx, cfg, t, "first", func() error {
		s := &firstStage{cfg: cfg}
		defer s.stop()
		if err := s.start(ctx, inputs); err != nil {
			return err
		}
		if err := s.compare(ctx, t, "loopback, without compression", false); err != nil {
			return err
		}
		if err := limitLoopback(ctx, "1gbit"); err != nil {
			return err
		}
		return s.compare(ctx, t, "1 Gbit/s, with compression", true)
	})
}

type firstStage struct {
	cfg   config
	node  *node
	nginx *server
	files download
}

func (s *firstStage) start(ctx context.Context, inputs string) error {
	root := filepath.Join(s.cfg.dir, "www")
	certificate, key := filepath.Join(s.cfg.dir, "certificate.pem"), filepath.Join(s.cfg.dir, "key.pem")
	files, err := flatDebugFiles(inputs)
	if err != nil {
		return err
	}
	if err := linkFiles(files, root); err != nil {
		return err
	}
	if s.files, err = downloadOf(files); err != nil {
		return err
	}
	s.files = s.files.with("--cacert", certificate, "--tls13-ciphers", "TLS_AES_128_GCM_SHA256")
	err = runTool(ctx, "openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "90",
		"-subj", "/CN=bench", "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", certificate)
	if err != nil {
		return err
	}
	s.nginx, err = startNginxWith(ctx, s.cfg.dir, root, nginxOptions{
		main:   "user root;", // the namespace has no other user
		listen: "ssl",
		server: fmt.Sprintf("ssl_certificate %s; ssl_certificate_key %s; ssl_protocols TLSv1.3;", certificate, key),
	})
	if err != nil {
		return err
	}
	s.node, err = startNode(ctx, s.cfg, "node", "", "--tls-cert", certificate, "--tls-key", key)
	if err != nil {
		return err
	}
	return s.node.push(ctx, inputs)
}

func (s *firstStage) stop() {
	if s.nginx != nil {
		s.nginx.stop()
	}
	if s.node != nil {
		s.node.stop()
	}
}

// linkFiles creates the directory that nginx serves.
func linkFiles(files []*file, root string) error {
	for _, f := range files {
		link := filepath.Join(root, f.debuginfo())
		if err := makeDirs(filepath.Dir(link)); err != nil {
			return err
		}
		if err := os.Symlink(f.path, link); err != nil {
			return err
		}
	}
	return nil
}

func (s *firstStage) compare(ctx context.Context, t *table, name string, compressed bool) error {
	all := s.files
	if compressed {
		all = all.with("--compressed")
	}
	if err := all.verify(ctx, "https://"+s.node.addr); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	var ours, theirs, undecoded downloadTimes
	_, err := inPairs(pairsPerRound*s.cfg.rounds, func(_, side int) (float64, error) {
		if side == 1 {
			return 0, all.time(ctx, s.nginx, "https://"+s.nginx.addr, &theirs)
		}
		if err := s.fromColdNode(ctx, all, &ours); err != nil || !compressed {
			return 0, err
		}
		return 0, s.fromColdNode(ctx, s.files.with("--header", "Accept-Encoding: gzip, zstd"), &undecoded)
	})
	if err != nil {
		return err
	}
	l := line{
		work:   fmt.Sprintf("first download of %d debug files, %d MB: %s", len(all.paths), all.size/1e6, name),
		values: slices.Concat(ours.values("symkeep"), theirs.values("nginx")),
		ratios: []ratio{{"the time of nginx", ours.elapsed, theirs.elapsed}},
	}
	if compressed {
		l.values = append(l.values, value{"curl", median(ours.client) - median(undecoded.client), "ms of CPU time for decompression"})
		l.ratios = append(l.ratios, ratio{"the time of nginx if curl does not decompress", undecoded.elapsed, theirs.elapsed})
	}
	t.add(l)
	return nil
}

func (s *firstStage) fromColdNode(ctx context.Context, d download, times *downloadTimes) error {
	if err := s.node.restart(ctx); err != nil {
		return err
	}
	return d.time(ctx, s.node.server(), "https://"+s.node.addr, times)
}
