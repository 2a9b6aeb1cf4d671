import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { it } from 'node:test';
import { type Accounts, gatewayLimits, Identities, type Issuers, Metrics } from '@muster/gateway';
import { ClientPort } from '@muster/http-server';
import { HISTORY_LIMITS } from '@muster/registry';
import { createConcurrency } from '../../kv/src/index.ts';
import { StoreApi } from '../../kv/test/store-api.ts';
import { assembleServer, createRuntime } from './assemble-server.ts';
import { createLogger } from './logger.ts';

const POLICY = {
  pages: { origins: [], hosts: [], loopbackOnly: true },
  rate: { perSecond: 0, redisUrl: '' },
  clientBytes: 2 ** 20,
  allowsLanes: false,
  tokenFiles: new Map(),
  tokenSecret: undefined,
  secretsKeyFile: undefined,
  webhooks: { urls: [], secrets: [], types: undefined },
  history: { ...HISTORY_LIMITS, eventLimit: 0 },
};

it('a stopping server fails readiness over both HTTP versions, and serves everything else', async () => {
  const log = createLogger({ level: 'error', format: 'json', outputs: ['stderr'] });
  const runtime = createRuntime(POLICY, log, new Metrics());
  // The server's interceptors inherit from the API, through which the private fields of a class cannot be reached.
  const api = new Proxy(new StoreApi(runtime.clock), { get: (of, name) => Reflect.get(of, name)?.bind(of) });
  const limits = gatewayLimits();
  const { gateway, http, connectionLimiter, failReadiness, leave } = await assembleServer(runtime, {
    role: 'member',
    identify: async () => undefined,
    store: api,
    serverCalls: {},
    // No request here has credentials.
    issuers: {} as Issuers,
    identities: new Identities({ access: 'off' } as Accounts, { ...runtime, tokenFiles: POLICY.tokenFiles }),
    limits,
    createConcurrency,
    memberUrls: () => [],
    dashboardDir: '/nonexistent',
    version: () => ({ server: '3.7.4', cluster: '3.7.0', storage: '3.7.0' }),
  });
  const port = await ClientPort.open({ urls: ['http://127.0.0.1:0'], http, connectionLimiter, limits });
  const url = `http://${port.addresses[0]}`;
  const statusOf = async (path: string) => (await fetch(`${url}${path}`)).status;
  const session = connect(url);
  try {
    assert.equal(await statusOf('/readyz'), 200);
    failReadiness();
    for (const path of ['/readyz', '/readyz?verbose', '/readyz/linearizable_read']) {
      const response = await fetch(`${url}${path}`);
      assert.equal(response.status, 503);
      assert.match(await response.text(), /this member is stopping/);
    }
    const [headers] = await once(session.request({ ':path': '/readyz' }), 'response');
    assert.equal(headers[':status'], 503);
    assert.deepEqual(
      await Promise.all(['/livez', '/readyzz', '/v3/kv/range'].map(statusOf)),
      [200, 404, 501],
    );
  } finally {
    session.destroy();
    port.destroy();
    gateway.close();
    await leave();
  }
});
