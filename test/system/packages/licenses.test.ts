/** Every tarball carries the licences of what it bundles. The lists here do not come from the code that writes them. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { NAMES, PUBLISHED } from '../../../apps/dev/src/release/published.ts';
import { ROOT } from '../../../apps/dev/src/repository.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { packed } from '../../support/packed.ts';

/** The console's bundles are minified, so they do not tell what is in them. */
const CONSOLE = [
  ...Object.keys(JSON.parse(readFileSync(join(ROOT, 'apps/dashboard/package.json'), 'utf8')).dependencies),
  'swagger-ui-dist',
  // dagre is published with this inlined.
  '@dagrejs/graphlib',
].filter((name) => !name.startsWith('@muster/'));

const EXPECTED: Readonly<Record<string, readonly string[]>> = {
  [NAMES.musterd]: [
    'hono',
    'jose',
    'ioredis',
    'js-yaml',
    'dns-packet',
    'ws',
    'lmdb',
    'ajv',
    'sorted-btree',
    'msgpackr',
    '@datadog/sketches-js',
    ...CONSOLE,
  ],
  [NAMES.test]: ['hono', 'ws', ...CONSOLE],
};

const WITHOUT_FILE = ['@bufbuild/protobuf', 'weak-lru-cache'];

/** The bundler puts each module's path into a comment above its code. */
const MODULE = /^\s*\/\/ .*node_modules\/((?:@[^/]+\/)?[^/]+)\//gm;

for (const { name } of PUBLISHED) {
  it(`${name} has the licence of every package in it`, async () => {
    const cwd = temporaryDirectory('unpacked');
    execFileSync('tar', ['-xzf', await packed(name), '--strip-components=1'], { cwd });
    const read = (path: string) => readFileSync(join(cwd, path), 'utf8');
    const named = globSync('dist/**/*.{js,cjs,cts}', { cwd }).flatMap((file) =>
      [...read(file).matchAll(MODULE)].map(([, found = '']) => found),
    );
    if (name === NAMES.musterd) assert.ok(named.includes('hono'), 'the comments name the modules');
    for (const file of globSync('dist/*.js', { cwd }))
      assert.ok(!read(file).includes('$root.DDSketch'), `${file} has the protobuf code of sketches-js`);
    const sections = read('THIRD-PARTY-NOTICES.txt').split(/^## (?=\S+ \d+\.\d+)/m);
    for (const bundled of new Set([...named, ...(EXPECTED[name] ?? [])])) {
      const section =
        sections.find((text) => text.startsWith(`${bundled} `)) ?? assert.fail(`no notice of ${bundled}`);
      const folder = `${bundled.replace('/', '+')}@${/ (\S+)/.exec(section)?.[1]}*/node_modules/${bundled}`;
      const [original] = globSync(join(ROOT, 'node_modules/.pnpm', folder, '{LICEN,licen,Licen}*'));
      if (WITHOUT_FILE.includes(bundled)) assert.match(section, /Copyright.*"AS IS"/s, bundled);
      else assert.ok(section.includes(readFileSync(original as string, 'utf8').trim()), bundled);
    }
    assert.match(read('LICENSE'), /Apache License/);
  });
}
