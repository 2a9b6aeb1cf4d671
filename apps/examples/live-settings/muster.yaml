# yaml-language-server: $schema=node_modules/musterd/muster.schema.json
services:
  edge:
    command: nginx -p . -c "$MUSTER_CONFIG_DIR/nginx.conf"
    port: 8080
    upstream: api=8081
    # nginx has no counter of its answers, so its health judges a new file.
    trial: health
    configs:
      - source: edge
        target: nginx.conf
        check: nginx -p . -t -c "$MUSTER_CONFIG_FILE"
        reload: SIGHUP
  api:
    command: gunicorn app:app --bind 127.0.0.1:${PORT}
    replicas: 3
    configs:
      - source: [shared, api]
