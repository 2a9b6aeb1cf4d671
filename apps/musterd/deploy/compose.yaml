# Three members on one host: the registry outlives each of them, and upgrades, but not the host. For three hosts there is
# `musterd init systemd`. Clients on this host use http://127.0.0.1:2379, other services of this file http://m1:2379.
name: muster

x-member: &member
  build: .
  image: muster:latest
  restart: unless-stopped
  stop_grace_period: 30s
  read_only: true

x-environment: &environment
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  # Keeps out web pages that point their own name at this port (DNS rebinding). Add any other name that clients use.
  ETCD_HOST_WHITELIST: m1,m2,m3,localhost,127.0.0.1
  ETCD_LISTEN_PEER_URLS: http://0.0.0.0:2380
  ETCD_INITIAL_CLUSTER: m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380
  ETCD_INITIAL_CLUSTER_TOKEN: muster
  ETCD_AUTO_COMPACTION_RETENTION: 8h

services:
  m1:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: m1
      ETCD_ADVERTISE_CLIENT_URLS: http://m1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m1:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["m1:/var/lib/muster"]
  m2:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: m2
      ETCD_ADVERTISE_CLIENT_URLS: http://m2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m2:2380
    ports: ["127.0.0.1:2381:2379"]
    volumes: ["m2:/var/lib/muster"]
  m3:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: m3
      ETCD_ADVERTISE_CLIENT_URLS: http://m3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: http://m3:2380
    ports: ["127.0.0.1:2383:2379"]
    volumes: ["m3:/var/lib/muster"]

  # A service of yours. The others reach it by its name, so this is what it registers, and not localhost.
  # orders:
  #   build: ./orders
  #   environment:
  #     MUSTER_ENDPOINTS: http://m1:2379,http://m2:2379,http://m3:2379
  #     ORDERS_URL: http://orders:8080

volumes:
  m1:
  m2:
  m3:
