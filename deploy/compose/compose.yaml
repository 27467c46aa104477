# A three-node evaluation cluster on one machine, with HAProxy, Prometheus and Grafana:
#
#   docker compose -f deploy/compose/compose.yaml up --build --wait
#
# The cluster is at http://localhost:8480, and its dashboard at http://localhost:3000.
#
# Authentication is off, so the ports are only published on 127.0.0.1. To run a cluster on
# several hosts, see ../../docs/install.md.

name: symkeep

x-node: &node
  build:
    context: ../..
    dockerfile: deploy/compose/Containerfile
  restart: unless-stopped
  stop_grace_period: 90s
  healthcheck: # passes once the node is in a cluster that has a leader
    test: [CMD, symkeep, cluster, wait, --leader, --timeout, 4s]
    interval: 5s
    timeout: 10s
    start_period: 1m

x-settings: &settings
  SYMKEEP_INSECURE_CLUSTER: "true"
  SYMKEEP_JOIN: 10.1.2.3:8482,10.1.2.4:8482,10.1.2.5:8482

services:
  sym-a:
    <<: *node
    environment:
      SYMKEEP_INSECURE_CLUSTER: "true"
      SYMKEEP_NAME: sym-a
      SYMKEEP_HTTP_ADDR: 10.1.2.3:8480
      SYMKEEP_PEER_ADDR: 10.1.2.3:8481
      SYMKEEP_GOSSIP_ADDR: 10.1.2.3:8482
      # Creates the cluster on first start. If sym-a loses its volume, replace this line with
      # SYMKEEP_JOIN as for the other nodes. Otherwise it creates a second cluster.
      SYMKEEP_NEW_CLUSTER: "true"
    volumes: ["sym-a:/data"]
    networks: {symbols: {ipv4_address: 10.1.2.3}}
  sym-b:
    <<: *node
    environment:
      <<: *settings
      SYMKEEP_NAME: sym-b
      SYMKEEP_HTTP_ADDR: 10.1.2.4:8480
      SYMKEEP_PEER_ADDR: 10.1.2.4:8481
      SYMKEEP_GOSSIP_ADDR: 10.1.2.4:8482
    volumes: ["sym-b:/data"]
    networks: {symbols: {ipv4_address: 10.1.2.4}}
  sym-c:
    <<: *node
    environment:
      <<: *settings
      SYMKEEP_NAME: sym-c
      SYMKEEP_HTTP_ADDR: 10.1.2.5:8480
      SYMKEEP_PEER_ADDR: 10.1.2.5:8481
      SYMKEEP_GOSSIP_ADDR: 10.1.2.5:8482
    volumes: ["sym-c:/data"]
    networks: {symbols: {ipv4_address: 10.1.2.5}}

  haproxy:
    image: haproxy:2.6
    restart: unless-stopped
    depends_on:
      sym-a: {condition: service_healthy}
      sym-b: {condition: service_healthy}
      sym-c: {condition: service_healthy}
    # The node addresses above match those in this file.
    volumes: ["../haproxy/haproxy.cfg:/usr/local/etc/haproxy/haproxy.cfg:ro"]
    tmpfs: ["/run/haproxy:mode=1777"]
    ports: ["127.0.0.1:8480:80"]
    networks: [symbols]

  prometheus:
    image: prom/prometheus:v2.53.0
    restart: unless-stopped
    volumes:
      - ./prometheus.yaml:/etc/prometheus/prometheus.yml:ro
      - ../prometheus/alerts.yml:/etc/prometheus/alerts.yml:ro
    networks: [symbols]

  grafana:
    image: grafana/grafana:11.1.0
    restart: unless-stopped
    environment:
      GF_AUTH_ANONYMOUS_ENABLED: "true"
    volumes:
      - ./grafana/provisioning.yaml:/etc/grafana/provisioning/dashboards/symkeep.yaml:ro
      - ./grafana/datasource.yaml:/etc/grafana/provisioning/datasources/symkeep.yaml:ro
      - ../grafana/symkeep.json:/var/lib/grafana/dashboards/symkeep.json:ro
    ports: ["127.0.0.1:3000:3000"]
    networks: [symbols]

networks:
  symbols:
    ipam:
      # Containers without an address get one from ip_range, so they never take the address of a node that starts later.
      config: [{subnet: 10.1.2.0/24, gateway: 10.1.2.1, ip_range: 10.1.2.128/25}]

volumes:
  sym-a:
  sym-b:
  sym-c:
