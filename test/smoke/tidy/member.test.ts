/** Holds packages/member to the layout that its README describes. */
import assert from 'node:assert/strict';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { files, read } from '../../../apps/dev/src/repository.ts';

const SOURCE = 'packages/member/src/';

/** A file may import from its own layer and from later ones. Imports of types count too. */
const LAYERS = [
  'index.ts',
  'api',
  'main-loop',
  'apply',
  'replication',
  'membership',
  'maintenance',
  'leases',
  'requests',
  'state',
  'host',
];

function layerOf(path: string): number {
  const [name = ''] = path.slice(SOURCE.length).split('/');
  const layer = LAYERS.indexOf(name);
  assert.ok(layer >= 0, `${path} belongs to no layer`);
  return layer;
}

test("imports between the member's folders run downwards", () => {
  const imports = files
    .filter((path) => path.startsWith(SOURCE) && !path.endsWith('.test.ts'))
    .flatMap((from) =>
      [...read(from).matchAll(/from '(\.[^']+)'/g)].map(([, to = '']) => ({
        from,
        to: join(dirname(from), to),
      })),
    );
  assert.ok(imports.length > 0);
  assert.deepEqual(
    imports.filter(({ from, to }) => layerOf(to) < layerOf(from)),
    [],
  );
});

test('the main loop stays under 250 lines', () => {
  const lines = read(`${SOURCE}main-loop/member.ts`).split('\n').length;
  assert.ok(lines < 250, `member.ts has ${lines} lines`);
});
