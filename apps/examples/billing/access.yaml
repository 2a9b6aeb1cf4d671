services:
  api: { config: [shared, db] }
  mailer: { config: [shared, db] }
  billing: { config: [shared, db] }
  pool: { config: [pool, pool-users] }
  metrics: { config: [metrics], calls: [api] }
users:
  ci: { role: operator }
