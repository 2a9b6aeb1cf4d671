/**
 * `npm run soak -- [--minutes N] [--watchers N] [--registrations N] [--pace part] [--seed text] [--out file]`: real members under
 * hours of mixed load. Exit code 1 when something was lost, or is not flat; then the members' logs are kept.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { soak } from './soak.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '120' },
    watchers: { type: 'string', default: '10000' },
    registrations: { type: 'string', default: '10000' },
    pace: { type: 'string', default: '1' },
    seed: { type: 'string', default: randomBytes(4).toString('hex') },
    out: { type: 'string' },
  },
});

function above(name: 'minutes' | 'watchers' | 'registrations' | 'pace', least: number): number {
  const value = Number(values[name]);
  if (!(value >= least)) throw new Error(`--${name}: at least ${least} expected, got ${values[name]}`);
  return value;
}

const settings = {
  minutes: above('minutes', 0.05),
  watchers: above('watchers', 40),
  registrations: above('registrations', 1),
  pace: above('pace', 0.01),
  seed: values.seed,
};
const { minutes, watchers, registrations, pace, seed } = settings;
const command = `npm run soak -- --minutes ${minutes} --watchers ${watchers} --registrations ${registrations} --pace ${pace} --seed ${seed}`;
console.log(command);
const result = await soak({ settings, command, print: (text) => console.log(text) });
console.log(`\n${result.summary}`);
if (values.out !== undefined) writeFileSync(values.out, result.summary);
if (result.verdict.findings.length > 0) {
  const dir = mkdtempSync(join(tmpdir(), 'muster-soak-'));
  for (const [name, log] of result.logs) writeFileSync(join(dir, `${name}.log`), log);
  console.log(`${result.verdict.findings.length} findings; the members' logs are in ${dir}`);
  process.exitCode = 1;
}
