# Three members on one host: the registry outlives each of them, and upgrades, but not the host. For three hosts there is
# `musterd init cluster`. Clients on this host use http://127.0.0.1:2379, other services of this file http://m1:2379.
name: muster

x-image: &image
  build: .
  image: muster:latest
  read_only: true

x-member: &member
  <<: *image
  restart: unless-stopped
  stop_grace_period: 30s
  depends_on:
    peer-tls:
      condition: service_completed_successfully
    secrets-key:
      condition: service_completed_successfully

x-environment: &environment
  ETCD_LISTEN_CLIENT_URLS: http://0.0.0.0:2379
  # Keeps out web pages that point their own name at this port (DNS rebinding). Add any other name that clients use.
  ETCD_HOST_WHITELIST: m1,m2,m3,localhost,127.0.0.1
  ETCD_LISTEN_PEER_URLS: https://0.0.0.0:2380
  ETCD_PEER_CERT_FILE: /etc/muster/peer/cert.pem
  ETCD_PEER_KEY_FILE: /etc/muster/peer/key.pem
  ETCD_PEER_TRUSTED_CA_FILE: /etc/muster/peer/cert.pem
  ETCD_PEER_CLIENT_CERT_AUTH: "true"
  # The members share one certificate, so their addresses prove nothing more.
  ETCD_PEER_SKIP_CLIENT_SAN_VERIFICATION: "true"
  ETCD_INITIAL_CLUSTER: m1=https://m1:2380,m2=https://m2:2380,m3=https://m3:2380
  ETCD_INITIAL_CLUSTER_TOKEN: muster
  MUSTER_SECRETS_KEY_FILE: /etc/muster/secrets-key/keys

services:
  # Makes the one certificate that the peer port admits, and ends. Whoever has it can write anything, so mount its volume
  # only in members. For a member of another name, add the name here and remove the volume.
  peer-tls:
    <<: *image
    command: [certificate, /var/lib/muster, m1, m2, m3]
    network_mode: none
    volumes: ["peer-tls:/var/lib/muster"]
  # Makes the key that encrypts secrets, and ends. No backup has it, so keep a copy:
  # docker compose cp m1:/etc/muster/secrets-key/keys secrets-key
  secrets-key:
    <<: *image
    command: [secrets-key, /var/lib/muster/keys]
    network_mode: none
    volumes: ["secrets-key:/var/lib/muster"]
  m1:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: m1
      ETCD_ADVERTISE_CLIENT_URLS: http://m1:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://m1:2380
    ports: ["127.0.0.1:2379:2379"]
    volumes: ["m1:/var/lib/muster", "peer-tls:/etc/muster/peer:ro", "secrets-key:/etc/muster/secrets-key:ro"]
  m2:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: m2
      ETCD_ADVERTISE_CLIENT_URLS: http://m2:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://m2:2380
    ports: ["127.0.0.1:2381:2379"]
    volumes: ["m2:/var/lib/muster", "peer-tls:/etc/muster/peer:ro", "secrets-key:/etc/muster/secrets-key:ro"]
  m3:
    <<: *member
    environment:
      <<: *environment
      ETCD_NAME: m3
      ETCD_ADVERTISE_CLIENT_URLS: http://m3:2379
      ETCD_INITIAL_ADVERTISE_PEER_URLS: https://m3:2380
    ports: ["127.0.0.1:2383:2379"]
    volumes: ["m3:/var/lib/muster", "peer-tls:/etc/muster/peer:ro", "secrets-key:/etc/muster/secrets-key:ro"]

  # A service of yours. The others reach it by its name, so this is what it registers, and not localhost.
  # orders:
  #   build: ./orders
  #   environment:
  #     MUSTER_ENDPOINTS: http://m1:2379,http://m2:2379,http://m3:2379
  #     ORDERS_URL: http://orders:8080

volumes:
  peer-tls:
  secrets-key:
  m1:
  m2:
  m3:
