/** The kit for tests as others get it: packed, installed by npm outside of the repository, and used in suites there. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { checkPackage } from '../../../apps/dev/src/release/pack.ts';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { projectWith } from '../../support/npm.ts';
import { packed, plainEnv } from '../../support/packed.ts';
import { stressTest, stressTimeLimit } from '../../support/stress.ts';

const run = promisify(execFile);
const ROOT = fileURLToPath(new URL('../../..', import.meta.url));
const README = readFileSync(join(ROOT, 'apps/musterd/src/test-kit/README.md'), 'utf8');
const EXAMPLES = [...README.matchAll(/^```js\n([\s\S]*?)^```/gm)].map(([, code]) => code as string);

const NODE_SUITE = `
import assert from 'node:assert/strict';
import { createRequire } from 'node:module';
import { after, before, test } from 'node:test';
import { startMuster } from '${NAMES.test}';

let muster;
before(async () => {
  muster = await startMuster();
});
after(() => muster.close());

test('what is put is read, and what expires is gone', async () => {
  await muster.client.kv.put('greeting', 'hello');
  const greeting = await (await fetch(muster.url + '/v1/kv/greeting')).text();
  await muster.register('orders/o1', { url: 'http://127.0.0.1:8081/' });
  await muster.expire('orders/o1');
  const { instances } = await muster.client.services.discover('orders');
  const required = createRequire(import.meta.url)('${NAMES.test}').startMuster === startMuster;
  assert.deepEqual([greeting, instances, required], ['hello', [], true]);
});
`;

const TYPED = `
import { type Muster, startMuster, type TestInstance } from '${NAMES.test}';

const o1: TestInstance = { url: 'http://127.0.0.1:8081/', ttl: '15s' };
export async function withOrders(): Promise<Muster> {
  const muster = await startMuster();
  await muster.register('orders/o1', o1);
  await muster.standIn('billing', (request) => Response.json({ method: request.method }));
  return muster;
}
export async function names(): Promise<readonly string[]> {
  await using muster = await withOrders();
  return (await muster.client.services.discover('orders')).instances.map(({ id }) => id);
}
`;

/** As a test runner that starts many, and is killed with one of them. */
const RUNNER = `
import { startMuster } from '${NAMES.test}';

const times = [];
for (let i = 0; i <= 50; i++) {
  const from = performance.now();
  const muster = await startMuster();
  if (i > 0) times.push(performance.now() - from);
  await muster.close();
}
times.sort((a, b) => a - b);
const muster = await startMuster();
await muster.client.kv.put('a', '1');
console.log(JSON.stringify({ median: times[25], url: muster.url }));
setInterval(() => {}, 1000);
`;

describe('the kit for tests as a package', () => {
  let tarball: string;
  let project: string;
  const file = (name: string, content: string) => {
    writeFileSync(join(project, name), content);
    return name;
  };

  before(async () => {
    tarball = await packed(NAMES.test);
    project = await projectWith(tarball, await packed(NAMES.sdk), '@types/node@26');
  });

  test('is well-formed for those who check packages', () => checkPackage(tarball));

  /** Shows what the program said when it fails. */
  const runs = async (...args: readonly string[]) => {
    const options = { cwd: project, env: plainEnv(), timeout: 60_000 };
    const { stdout } = await run(process.execPath, args, options).catch((error) =>
      assert.fail(`${error.message}\n${error.stdout}`),
    );
    return stdout;
  };

  test('serves a suite of node:test, as well as the suites of its README', async () => {
    const files = EXAMPLES.map((code, i) => file(`example-${i}.test.js`, code));
    assert.equal(files.length, 3);
    await runs('--test', file('suite.test.js', NODE_SUITE), ...files);
  });

  test('has types for ES modules and CommonJS, checked to the last line', async () => {
    const program = file('typed.ts', TYPED);
    const options =
      '--strict --noEmit --target es2022 --module node16 --lib es2022,esnext.disposable --types node';
    // TypeScript's own libraries are not ours to check.
    const args = ['--skipDefaultLibCheck', ...options.split(' '), program, file('typed.cts', TYPED)];
    await runs(join(ROOT, 'node_modules/typescript/bin/tsc'), ...args);
  });

  stressTest(
    'starts within 300 ms in four runners at once, of which nothing is left when they are killed',
    async () => {
      const program = join(project, file('runner.js', RUNNER));
      const runners = Array.from({ length: 4 }, () => {
        const cwd = temporaryDirectory('runner');
        const env = { ...plainEnv(), HOME: cwd, TMPDIR: cwd, XDG_CACHE_HOME: cwd };
        return { cwd, child: new Child(process.execPath, [program], { cwd, env }) };
      });
      const shared = readdirSync('/dev/shm');
      for (const { child, cwd } of runners) {
        await child.ready(async () => JSON.parse(child.output), 60_000);
        const { median, url } = JSON.parse(child.output) as { median: number; url: string };
        console.log(`median of 50 starts beside three others: ${median.toFixed(1)} ms`);
        stressTimeLimit(median, 300);
        assert.deepEqual(childrenOf(child.process.pid as number), []);
        child.process.kill('SIGKILL');
        await child.exited;
        await assert.rejects(fetch(url));
        assert.deepEqual(readdirSync(cwd), []);
      }
      assert.deepEqual(
        readdirSync('/dev/shm').filter((name) => !shared.includes(name)),
        [],
      );
    },
  );
});

/** Linux keeps them by the thread that started them. */
function childrenOf(pid: number): string[] {
  const threads = `/proc/${pid}/task`;
  return readdirSync(threads).flatMap((id) =>
    readFileSync(`${threads}/${id}/children`, 'utf8')
      .split(' ')
      .filter((one) => one !== ''),
  );
}
