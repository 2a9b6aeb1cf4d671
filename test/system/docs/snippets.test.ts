/** What the READMEs show as TypeScript runs as it stands, with the registry that it expects at 127.0.0.1:2379. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, beforeEach, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { files } from '../../../apps/dev/src/repository.ts';
import { assertPrints, exampleCertificates, examplesOf } from '../../support/examples.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
const documents = files.filter((path) => path.endsWith('.md'));
const snippets = documents.flatMap((path) => {
  const text = readFileSync(join(root, path), 'utf8');
  return examplesOf(text).map((code, i) => ({ name: `${path}, snippet ${i + 1}`, code }));
});

const certificates = exampleCertificates();
let cluster: MusterCluster;
before(async () => {
  cluster = await startMuster(1);
});
after(() => cluster.close());
beforeEach(() => fetch(`${cluster.endpoints}/v1/kv?prefix=&all=true`, { method: 'DELETE' }));

test('there are snippets to run', () => assert.ok(snippets.length >= 5, `found ${snippets.length}`));

for (const [index, { name, code }] of snippets.entries()) {
  test(`${name} runs`, async () => {
    // In a workspace that depends on every package, so that their names resolve; run from the root.
    const file = join(import.meta.dirname, `.snippet-${process.pid}-${index}.ts`);
    const registry = String(cluster.endpoints);
    await writeFile(file, code.replaceAll('http://127.0.0.1:2379', registry));
    try {
      const env = { ...process.env, MUSTER_ENDPOINTS: registry, TLS_DIR: certificates };
      const { stdout } = await promisify(execFile)(process.execPath, [file], {
        cwd: root,
        env,
        timeout: 25_000,
      });
      assertPrints(code, stdout);
    } finally {
      await rm(file);
    }
  });
}
