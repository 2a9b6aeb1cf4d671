/** `npm run power-cut`: records real members, and opens what power cuts would have left of them. README.md has the rules. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { debianProgram } from '../../support/debian.ts';
import { reopen } from './found.ts';
import { MOMENTS } from './moments.ts';
import { RecoveryPool } from './recovery-pool.ts';
import { cutPower, type MemberReport, scratchDirectory } from './run.ts';

const { values } = parseArgs({
  options: {
    states: { type: 'string', default: '2400' },
    steps: { type: 'string', default: '80' },
    seed: { type: 'string', default: String(Date.now()) },
    planted: { type: 'string' },
    replay: { type: 'string' },
  },
});

if (values.replay !== undefined) process.exitCode = await replay(values.replay);
else if (debianProgram('strace') === undefined) process.exitCode = 2;
else process.exitCode = await run();

async function run(): Promise<number> {
  const { seed, planted } = values;
  const started = performance.now();
  console.log(
    `seed ${seed}: what clients do and which states are chosen; the order of system calls is the machine's`,
  );
  const options = { seed, planted, states: Number(values.states), steps: Number(values.steps) };
  const reports = await cutPower({ ...options, extent: 'learner' });
  for (const report of reports) print(report);
  const sum = (of: (report: MemberReport) => number) =>
    reports.reduce((total, report) => total + of(report), 0);
  const violations = sum(({ found }) => found.length);
  const seconds = Math.round((performance.now() - started) / 1000);
  console.log(
    `${sum(({ built }) => built)} crash states built, ${sum(({ opened }) => opened)} different ones opened, ` +
      `${violations === 0 ? 'none lost or torn' : `${violations} LOST OR TORN`}, ${seconds} s`,
  );
  return violations === 0 ? 0 : 1;
}

function print({ name, operations, points, opened, built, claims, moments, found }: MemberReport): void {
  const acknowledged =
    claims.revision > 0
      ? `revision ${claims.revision} and ${claims.leases.length} leases to clients`
      : `entry ${claims.index} of term ${claims.term} to its leader`;
  console.log(
    `\n${name}: ${operations} operations, cut at ${points} points: ${built} states, ${opened} opened`,
  );
  console.log(`  acknowledged in the end: ${acknowledged}`);
  console.log('  under way                 states   acknowledged by then');
  for (const moment of MOMENTS) {
    const covered = moments.get(moment);
    if (!covered) continue;
    const { states, from, to } = covered;
    console.log(`  ${moment.padEnd(24)} ${String(states).padStart(7)}   ${from} to ${to}`);
  }
  for (const { fault, text, choice, path } of found) {
    console.log(`\n  ${fault.toUpperCase()}: ${text}\n  on the disk, beside what is durable: ${choice}`);
    if (path !== undefined) console.log(`  again with: npm run power-cut -- --replay ${path}`);
  }
}

async function replay(directory: string): Promise<number> {
  const scratch = scratchDirectory();
  const pool = new RecoveryPool(1, undefined);
  try {
    const { claims, outcome, finding } = await reopen(directory, join(scratch, 'state'), pool);
    console.log('acknowledged', claims);
    console.log('found', outcome);
    console.log(finding ? `${finding.fault.toUpperCase()}: ${finding.text}` : 'nothing is lost or torn');
    return finding ? 1 : 0;
  } finally {
    pool.close();
    rmSync(scratch, { recursive: true });
  }
}
