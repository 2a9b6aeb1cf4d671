import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_LIMITS } from '@muster/gateway';
import { files, read } from '../../../apps/dev/src/repository.ts';

test("in the gateway, v1/watch builds on v1, and only v1's index imports it", () => {
  const importers = files
    .filter((path) => path.startsWith('packages/gateway/src/') && !path.endsWith('.test.ts'))
    .filter((path) => /'\.[^']*\/watch\/[^']*\.ts'/.test(read(path)));
  assert.deepEqual(importers, ['packages/gateway/src/v1/index.ts']);
});

test('every limit of the gateway is read, so that a flag that sets it has an effect', () => {
  const sources = files
    .filter((path) =>
      /^packages\/(gateway|daemon|registry|store-access|etcd)\/src\/.*(?<!\.test|\/(gateway-)?limits)\.ts$/.test(
        path,
      ),
    )
    .concat('packages/http-server/src/client-port.ts')
    .map((path) => read(path))
    .join('\n');
  assert.deepEqual(
    Object.keys(DEFAULT_LIMITS).filter((name) => !RegExp(`\\b${name}\\b`).test(sources)),
    [],
  );
});

const listSources = (folder: RegExp) =>
  files.filter((path) => folder.test(path) && /(?<!\.test)\.ts$/.test(path) && !path.includes('/gen/'));

test('no route under /v1 knows how the registry stores instances, or reads its catalog', () => {
  const layout =
    /\.catalog\b|\/muster\/|\b(servicesPrefix|serviceOfPrefix|instanceOfKey|instanceKey|overrideKey|serviceSpan|decodeInstance|OVERRIDE_SUFFIX|decodeStored|decodeOverride|shownInstance|isServing)\b/;
  const sources = listSources(/^packages\/gateway\/src\/v1\//);
  assert.ok(sources.length > 0);
  assert.deepEqual(
    sources.flatMap((path) => layout.exec(read(path))?.[0].concat(` in ${path}`) ?? []),
    [],
  );
});

test('only the daemon builds a Registry', () => {
  assert.deepEqual(
    listSources(/^(packages|apps)\/[^/]+\/src\//)
      .filter((path) => read(path).includes('new Registry({'))
      .map((path) => path.split('/')[1]),
    ['daemon'],
  );
});
