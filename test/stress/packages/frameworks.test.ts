/** Services of the usual frameworks, whose programs end in their own ways, are replaced without a lost call. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type Client, connect } from '@muster/sdk';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { install } from '../../support/npm.ts';
import { packed, plainEnv } from '../../support/packed.ts';

const EXAMPLES = fileURLToPath(new URL('../../../apps/examples/frameworks/', import.meta.url));
const FRAMEWORKS = ['express', 'fastify', 'hono', 'nest'];
/** These are orders: a call that fails is not repeated. */
const CALL_EVERY_MS = 5;

describe('a service is replaced without a lost call, made with', () => {
  const cwd = join(temporaryDirectory('frameworks'), 'examples');
  let cluster: MusterCluster;
  let muster: Client;

  before(async () => {
    cpSync(EXAMPLES, cwd, { recursive: true });
    await install(cwd, [await packed(NAMES.sdk), 'typescript@5', '@types/node@26']);
    // Nest is written with decorators, which its users compile.
    await promisify(execFile)('node_modules/.bin/tsc', { cwd }).catch((error) => assert.fail(error.stdout));
    cluster = await startMuster(1);
    muster = connect({ endpoints: cluster.endpoints });
  });
  after(async () => {
    await muster?.close();
    await cluster?.close();
  });

  for (const name of FRAMEWORKS) {
    test(name, async (t) => {
      const view = await muster.services.discover(name);
      const start = async () => {
        const env = { ...plainEnv(), MUSTER_ENDPOINTS: cluster.endpoints.join() };
        const before = view.instances.length;
        const child = new Child(process.execPath, [`${name}.js`], { cwd, env });
        await child.ready(async () => assert.equal(view.instances.length, before + 1), 30_000);
        return child;
      };
      const failures: string[] = [];
      const pending = new Set<Promise<void>>();
      let calls = 0;
      const call = async () => {
        try {
          const answer = await muster.fetch(`http://${name}.muster/orders`, { method: 'POST' });
          const text = await answer.text();
          if (text !== `ordered from ${name}`) failures.push(`${answer.status}: ${text}`);
        } catch (error) {
          failures.push(`${error}: ${(error as Error).cause}`);
        }
      };
      const first = await start();
      const timer = setInterval(() => {
        calls++;
        const one = call().finally(() => pending.delete(one));
        pending.add(one);
      }, CALL_EVERY_MS);
      t.after(() => clearInterval(timer));
      const stop = async (child: Child, remaining: number) => {
        assert.match(await child.stop(), /^(exit code 0|SIGTERM)$/, child.output);
        await delay(100);
        assert.equal(view.all.length, remaining);
      };
      const second = await start();
      await stop(first, 1);
      clearInterval(timer);
      // The last instance has no successor, but it must still finish the requests in flight.
      await stop(second, 0);
      await Promise.all(pending);
      t.diagnostic(`${calls} calls`);
      assert.deepEqual(failures, []);
    });
  }
});
