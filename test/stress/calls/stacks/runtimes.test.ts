/** The packed SDK on Bun and Deno, and what the server programs do there. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { promisify } from 'node:util';
import { type Client, connect } from '@muster/sdk';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { envOf, installExample, rollingRestart } from '../../../interop/calls/stacks/stack.ts';
import { CertificateAuthority } from '../../../support/certificates.ts';
import { Child } from '../../../support/child.ts';
import { type MusterCluster, startMuster } from '../../../support/muster.ts';
import { install } from '../../../support/npm.ts';

const QUIET = { DO_NOT_TRACK: '1', DENO_NO_UPDATE_CHECK: '1', NO_COLOR: '1' };
const PACKAGES = [NAMES.sdk, NAMES.musterd, NAMES.test];
const RUNTIMES = [
  { name: 'Bun', command: 'bun', installed: () => installExample('bun', PACKAGES), withAllRights: [] },
  {
    name: 'Deno',
    command: 'deno',
    installed: () => installExample('deno', PACKAGES),
    withAllRights: ['run', '--allow-all'],
  },
];

for (const { name, command, installed, withAllRights } of RUNTIMES) {
  describe(name, () => {
    let cwd: string;
    let cluster: MusterCluster;
    let muster: Client;

    before(async () => {
      cluster = await startMuster(1);
      muster = connect({ endpoints: cluster.endpoints });
      cwd = await installed();
      await install(cwd, ['axios@1.23.0']);
    });
    after(async () => {
      await muster?.close();
      await cluster?.close();
    });

    const options = () => ({
      cwd,
      env: { ...envOf(cluster.endpoints), ...QUIET, DENO_DIR: join(cwd, '.deno') },
    });
    const run = (...args: string[]) =>
      promisify(execFile)(join(cwd, 'node_modules/.bin', command), [...withAllRights, ...args], {
        ...options(),
        timeout: 60_000,
        killSignal: 'SIGKILL',
      });
    /** Starts one of the example's scripts, with the permissions that it asks for. */
    const start = (script: string) => {
      const { scripts } = JSON.parse(readFileSync(join(cwd, 'package.json'), 'utf8'));
      return new Child(
        join(cwd, 'node_modules/.bin', command),
        scripts[script].split(' ').slice(1),
        options(),
      );
    };

    test('registers, discovers, watches and calls by name, and then exits by itself', async () => {
      const authority = new CertificateAuthority();
      const { cert, key } = authority.issue({ name: 'safe' });
      cpSync(new URL('runtimes/checks.ts', import.meta.url), join(cwd, 'checks.ts'));
      await run('checks.ts', authority.cert, cert, key).then(
        ({ stdout }) => assert.match(stdout, /closed\n$/),
        ({ stdout, stderr, signal }) => assert.fail(`${stdout}${stderr}${signal ?? ''}`),
      );
    });

    test('a rolling restart of three instances fails no call', async (t) => {
      const storefront = start('storefront');
      t.after(() => storefront.stop());
      await using view = await muster.services.discover('storefront');
      await storefront.ready(async () => view.pick(), 60_000);
      const call = async () => {
        const response = await view.fetch('/orders', { method: 'POST', body: 'tea' });
        const text = await response.text();
        assert.match(text, /"ordered":"tea"/);
        return text;
      };
      await rollingRestart({ muster, service: 'orders', spawn: () => start('orders'), call });
    });

    const MUSTERD = 'node_modules/musterd/dist/musterd.js';

    test('the servers refuse to start, and musterd ctl works', async () => {
      const stderr = new RegExp(
        `^Muster's server needs Node, and this is ${name}\\. .*npx --no-install musterd`,
      );
      for (const args of [[], ['server'], ['gateway', '--endpoints', cluster.endpoints.join()]])
        await assert.rejects(run(MUSTERD, ...args), { code: 1, stdout: '', stderr });
      assert.equal((await run(MUSTERD, 'ctl', 'put', 'a', 'b')).stdout, 'OK\n');
    });

    test(`the test kit ${name === 'Bun' ? 'refuses to start' : 'works'}`, async () => {
      const source = `
        import { startMuster } from '${NAMES.test}';
        await using registry = await startMuster();
        await registry.register('orders/o1', { url: 'http://127.0.0.1:1' });
        const view = await registry.client.services.discover('orders');
        await Promise.all([new Promise((changed) => view.on('change', changed)), registry.expire('orders/o1')]);
        console.log(view.instances.length);`;
      writeFileSync(join(cwd, 'kit.js'), source);
      if (name === 'Bun')
        await assert.rejects(run('kit.js'), { stderr: /needs Node, and this is Bun\. Run the tests on/ });
      else assert.equal((await run('kit.js')).stdout, '0\n');
    });
  });
}
