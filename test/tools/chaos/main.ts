/**
 * `npm run chaos -- [--minutes N] [--members 3|5] [--seed text] [--faults a,b] [--keep]`: real members in namespaces of their
 * own, under faults that a seed chooses. Exit code 1 on any violation; then, or with --keep, logs and histories are kept.
 */
import { randomBytes } from 'node:crypto';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { FAULTS } from './nemesis.ts';
import { cannotRun, startWorld } from './sandbox.ts';

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '30' },
    members: { type: 'string', default: '5' },
    seed: { type: 'string', default: randomBytes(4).toString('hex') },
    faults: { type: 'string' },
    keep: { type: 'boolean', default: false },
  },
});
const members = Number(values.members);
const minutes = Number(values.minutes);
const faults = values.faults?.split(',');
const unknown = faults?.find((name) => !(name in FAULTS));
if (unknown !== undefined) throw new Error(`no fault ${unknown}; expected ${Object.keys(FAULTS).join(', ')}`);
if (members !== 3 && members !== 5) throw new Error(`members: 3 or 5 expected, got ${values.members}`);
if (!(minutes > 0)) throw new Error(`minutes: a number above 0 expected, got ${values.minutes}`);
const refused = cannotRun();
if (refused !== undefined) throw new Error(`cannot run here: ${refused}`);

const dir = mkdtempSync(join(tmpdir(), 'muster-chaos-'));
const options = { seed: values.seed, members, minutes, smoke: false, dir, ...(faults && { faults }) };
const world = startWorld(options, 'inherit');
// Ctrl-C reaches the run by itself, too; either way it ends with the pipe to it.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => world.stdin?.end());
world.once('exit', (code) => {
  process.exitCode = code ?? 2;
  const kept = values.keep || (code !== 0 && code !== 130);
  if (kept) {
    // The disks' images stay; where they were mounted is empty.
    for (const name of readdirSync(dir))
      if (/^disk\d+$/.test(name)) rmSync(join(dir, name), { recursive: true });
    console.log(`kept: ${dir}`);
  } else rmSync(dir, { recursive: true, force: true });
});
