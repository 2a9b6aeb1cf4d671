# yaml-language-server: $schema=node_modules/musterd/muster.schema.json
x-django: &django
  env_file: .env
  environment:
    DATABASE_URL: postgres://notes@${db.address}/postgres
    CELERY_BROKER_URL: redis://${redis.address}

services:
  db:
    command: postgres -D data -p ${PORT} --unix-socket-directories=
    scheme: tcp
  redis:
    command: redis-server --bind 127.0.0.1 --port ${PORT} --appendonly yes
    scheme: tcp
  migrate:
    <<: *django
    command: python -m django migrate
    depends_on:
      db: { condition: service_healthy }
  api:
    <<: *django
    command: gunicorn notes.wsgi --bind 127.0.0.1:${PORT} --threads 4
    depends_on:
      migrate: { condition: service_completed_successfully }
  worker:
    <<: *django
    command: celery --app notes.tasks worker --concurrency 1 --hostname $$MUSTER_ID
    register: false
    healthcheck:
      test: celery inspect ping --destination celery@$$MUSTER_ID
    depends_on:
      migrate: { condition: service_completed_successfully }
  web:
    command: npx vite --port ${PORT}
    directory: web
    environment:
      API_URL: ${api.url}
    update_order: stop-first
    upstream: web=3000
