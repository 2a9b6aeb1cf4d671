/** Every command in the `console` blocks of docs/guide runs against a member and prints what is shown. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { skipWithout } from '../../support/debian.ts';
import { dnsPortIn } from '../../support/dns.ts';
import { startMuster } from '../../support/muster.ts';

const GUIDES = new URL('../../../docs/guide/', import.meta.url);

for (const page of readdirSync(GUIDES)) {
  const blocks = readFileSync(new URL(page, GUIDES), 'utf8').match(/(?<=^```console\n)[\s\S]*?(?=^```)/gm);
  if (blocks === null) continue;
  test(`the commands of ${page} run`, { skip: skipWithout('curl', 'dig', 'jq') }, async (t) => {
    const cluster = await startMuster(1, { flags: ['--listen-dns=127.0.0.1:0'] });
    t.after(() => cluster.close());
    for (const step of blocks.join('').split(/^\$ /m).slice(1)) {
      const [command = '', ...expected] = step.trimEnd().split('\n');
      const here = command
        .replaceAll('127.0.0.1:2379', String(cluster.endpoints))
        .replaceAll('-p 8600', `-p ${dnsPortIn(cluster.members[0]?.log())}`);
      const { stdout } = await promisify(execFile)('sh', ['-c', here], { timeout: 20_000 });
      assert.equal(stdout.trimEnd(), expected.join('\n'), command);
    }
  });
}
