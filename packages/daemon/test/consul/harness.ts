/** Consul's port as a server composes it, over a store in memory. */

import { type IncomingHttpHeaders, request } from 'node:http';
import type { TestContext } from 'node:test';
import { MemoryBudget, Refusals } from '@muster/admission';
import { Prng, utf8 } from '@muster/base';
import { ConnectionLimiter } from '@muster/http-server';
import { type Credentials, Registry } from '@muster/registry';
import { instanceKey } from '@muster/services';
import { StoppedClock } from '../../../../test/support/stopped-clock.ts';
import { until } from '../../../../test/support/until.ts';
import { openConsul } from '../../../adapters/src/consul/port.ts';
import { createV1, type GatewayOptions, gatewayLimits } from '../../../gateway/src/index.ts';
import { testGateway } from '../../../gateway/test/gateway-harness.ts';
import { toResources } from '../../../gateway/test/resources.ts';
import { StoreApi } from '../../../kv/test/store-api.ts';

type Options = Partial<Pick<GatewayOptions, 'budget' | 'clock' | 'rate' | 'originPolicy' | 'limits'>> & {
  readonly wrap?: (api: StoreApi) => GatewayOptions['api'];
  readonly url?: string;
  readonly user?: Credentials;
};

type Reply = {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly index: number;
  readonly text: string;
  // biome-ignore lint/suspicious/noExplicitAny: each endpoint has a shape of its own
  readonly json: any;
};

/** The clock stands still unless a test brings its own, because a slow read would otherwise count as a lost quorum. */
export async function startConsul(
  t: TestContext,
  { wrap, user, url = 'http://127.0.0.1:0', clock = new StoppedClock(), ...options }: Options = {},
) {
  const store = new StoreApi(clock);
  const { budget = new MemoryBudget(), limits = gatewayLimits() } = options;
  const logged: string[] = [];
  const keep = (_: object, message: string) => void logged.push(message);
  const log = { debug() {}, info() {}, warn: keep, error: keep };
  const context = { api: wrap?.(store) ?? store, clock, prng: new Prng(1), limits, log, budget };
  const registry = new Registry(context);
  const shared = { ...context, ...toResources(registry) };
  const v1 = createV1(shared);
  const { gateway } = testGateway({ ...options, ...shared, v1 });
  const refusals = new Refusals(clock, log);
  const listener = await openConsul({
    ...shared,
    refusals,
    connectionLimiter: new ConnectionLimiter(2000, refusals),
    tls: undefined,
    urls: [url],
    user,
    longPolls: v1.longPolls,
    check: gateway.checks.forReadsOn([url]),
    guard: gateway.guard,
  });
  const port = Number(listener.addresses[0]?.split(':')[1]);
  t.after(async () => {
    await listener.close(0);
    registry.close();
    gateway.close();
  });

  /** A request with `Connection: close` takes the way through `node:http`, and most others take the fast path. */
  const get = (path: string, headers: Record<string, string> = {}, method = 'GET') =>
    new Promise<Reply>((resolve, reject) => {
      const req = request({ host: '127.0.0.1', port, path: `/v1/${path}`, method, headers }, async (res) => {
        const text = Buffer.concat(await res.toArray()).toString();
        const json =
          res.headers['content-type'] === 'application/json' && text ? JSON.parse(text) : undefined;
        const index = Number(res.headers['x-consul-index']);
        resolve({ status: res.statusCode as number, headers: res.headers, index, text, json });
      });
      req.on('error', reject).end();
    });
  /** `name` is `service/id` or `namespace/service/id`. */
  const keyOf = (name: string) => {
    const [id = '', service = '', ns = 'default'] = name.split('/').reverse();
    return instanceKey({ ns, service, id });
  };
  const put = (name: string, fields: object | string = {}) => {
    const text =
      typeof fields === 'string' ? fields : JSON.stringify({ url: 'http://10.0.0.1:80', ...fields });
    return store.put({ key: keyOf(name), value: utf8(text) });
  };
  /** Starts a blocking query on the current answer, and resolves when the server holds it. */
  const block = async (path: string, headers?: Record<string, string>) => {
    const { index } = await get(path, headers);
    const held = v1.stats().streams;
    const reply = get(`${path}${path.includes('?') ? '&' : '?'}index=${index}`, headers);
    await until(() => v1.stats().streams > held);
    return { index, reply };
  };
  const remove = (name: string) => store.deleteRange({ key: keyOf(name) });
  const ids = async (path: string, headers?: Record<string, string>) => idsOf(await get(path, headers));
  return { port, clock, store, v1, registry, budget, logged, get, ids, block, put, remove };
}

/** Returns the ids in an answer of `health/service`. */
export const idsOf = ({ json }: Reply): string =>
  json.map(({ Service }: { Service: { ID: string } }) => Service.ID).join();
