/** `@muster/sdk/react` as others get it, with each major version of React that it supports. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { projectWith } from '../../support/npm.ts';
import { packed, plainEnv } from '../../support/packed.ts';
import { addUsers } from '../../support/users.ts';

const run = promisify(execFile);
const TSC = fileURLToPath(new URL('../../../node_modules/typescript/bin/tsc', import.meta.url));
const GUIDE = readFileSync(new URL('../../../docs/guide/browsers.md', import.meta.url), 'utf8');

/** The process must end by itself. */
const SERVER = `
import { subscribe } from 'node:diagnostics_channel';
import { connect } from '${NAMES.sdk}';
import { MusterProvider, useKey, useService } from '${NAMES.sdk}/react';
import { createElement as h } from 'react';
import { renderToPipeableStream, renderToString } from 'react-dom/server';

subscribe('net.client.socket', () => console.log('connected'));
const options = { endpoints: process.env.REGISTRY, auth: { token: () => console.log('asked') } };
const Page = () => h('p', null, String(useService('orders').isLoading && useKey('app/a').isLoading));
const page = [{ options }, { client: connect(options) }].map((props) => h(MusterProvider, props, h(Page)));
console.log(renderToString(h('div', null, ...page, h(Page))));
const stream = renderToPipeableStream(h('div', null, ...page), { onAllReady: () => stream.pipe(process.stdout) });
`;

const TYPED = `
import { connect, type Instance, jsonCodec, type MusterError } from '${NAMES.sdk}';
import { MusterProvider, useKey, useService } from '${NAMES.sdk}/react';

export const useLimit = () => useKey('limit', { codec: jsonCodec<number>() });
export function Page({ name, zone }: { name?: string; zone?: string }) {
  const instances: readonly Instance[] | undefined = useService(name, { zone }).data;
  const error: MusterError | undefined = useLimit().error;
  // @ts-expect-error The value is a number.
  const text: string | null | undefined = useLimit().data;
  return <MusterProvider client={connect()}>{instances?.length}{error?.code}{text}</MusterProvider>;
}
`;

describe('the hooks for React', { concurrency: true }, () => {
  let cluster: MusterCluster;
  let tarball: string;

  before(async () => {
    tarball = await packed(NAMES.sdk);
    cluster = await startMuster(1, { flags: ['--bcrypt-cost=4'] });
    await addUsers(cluster.endpoints[0] as string);
  });
  after(() => cluster?.close());

  for (const major of [18, 19]) {
    test(`with React ${major}`, { concurrency: 1 }, async (t) => {
      const react = ['react', 'react-dom', '@types/react'].map((name) => `${name}@${major}`);
      const cwd = await projectWith(tarball, ...react, 'happy-dom@20');
      const env = { ...plainEnv(), REGISTRY: cluster.endpoints[0] };
      const node = (...args: string[]) =>
        run(process.execPath, args, { cwd, env, timeout: 120_000 }).catch((error) =>
          assert.fail(`${error.message}\n${error.stdout}`),
        );

      await t.test('follow services and keys under StrictMode', async () => {
        cpSync(new URL('./react-hooks.js', import.meta.url), join(cwd, 'hooks.js'));
        assert.match((await node('--test-reporter=tap', 'hooks.js')).stdout, /^# pass 8$/m);
      });

      await t.test('render on a server without a connection or a token', async () => {
        writeFileSync(join(cwd, 'server.js'), SERVER);
        const page = (count: number) => `<div>${'<p>true</p>'.repeat(count)}</div>`;
        assert.deepEqual(await node('server.js'), { stdout: `${page(3)}\n${page(2)}`, stderr: '' });
      });

      await t.test("have types, which accept the guide's components", async () => {
        const [, shown] = /^```tsx\n([\s\S]*?)^```/m.exec(GUIDE) ?? assert.fail('the guide has no component');
        writeFileSync(join(cwd, 'guide.tsx'), shown as string);
        writeFileSync(join(cwd, 'typed.tsx'), TYPED);
        const checks = { strict: true, exactOptionalPropertyTypes: true, declaration: true, outDir: 'out' };
        const compilerOptions = {
          ...checks,
          module: 'nodenext',
          jsx: 'react-jsx',
          lib: ['es2022', 'dom'],
          types: [],
        };
        writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions }));
        await node(TSC);
      });

      await t.test('are marked as client code for React Server Components', () => {
        for (const file of ['react.js', 'react.cjs'])
          assert.match(
            readFileSync(join(cwd, 'node_modules', NAMES.sdk, 'dist', file), 'utf8'),
            /^\s*("use strict";\s*)?"use client";/,
          );
      });
    });
  }
});
