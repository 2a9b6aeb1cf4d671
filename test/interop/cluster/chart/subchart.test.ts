/** The Helm chart as a dependency of another chart, in the place of Bitnami's etcd. */
import assert from 'node:assert/strict';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, it } from 'node:test';
import { parseAllDocuments, stringify } from 'yaml';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { CHART, HELM, renderChart } from './helm.ts';

const PARENT = {
  apiVersion: 'v2',
  name: 'shop',
  version: '1.0.0',
  // Helm's `*` matches no release candidate.
  dependencies: [{ name: 'muster', version: '^1.0.0-0', alias: 'etcd', condition: 'etcd.enabled' }],
};

/** Renders the parent with these values, and returns the StatefulSet if there is one. */
function statefulSet(values: object) {
  const parent = temporaryDirectory('parent');
  cpSync(CHART, join(parent, 'charts/muster'), { recursive: true });
  writeFileSync(join(parent, 'Chart.yaml'), stringify(PARENT));
  writeFileSync(join(parent, 'values.yaml'), stringify(values));
  return parseAllDocuments(renderChart([], { chart: parent }))
    .map((document) => document.toJS())
    .find(({ kind }) => kind === 'StatefulSet');
}

describe('the chart as a dependency', { skip: !HELM }, () => {
  it('is switched on and off by `enabled`', () => {
    assert.equal(statefulSet({ etcd: { enabled: true } }).metadata.name, 'my-etcd');
    assert.equal(statefulSet({ etcd: { enabled: false } }), undefined);
  });

  it("takes the parent's global values, and ignores those that are meant for other charts", () => {
    const global = {
      imageRegistry: 'registry.example',
      imagePullSecrets: ['a', { name: 'b' }],
      other: { a: 1 },
    };
    const etcd = { image: { pullSecrets: [{ name: 'c' }] } };
    const { containers, imagePullSecrets } = statefulSet({ global, etcd }).spec.template.spec;
    assert.match(containers[0].image, /^registry\.example\/muster:/);
    assert.deepEqual(imagePullSecrets, [{ name: 'a' }, { name: 'b' }, { name: 'c' }]);
  });
});
