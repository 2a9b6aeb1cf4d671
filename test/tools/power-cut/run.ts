import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Prng } from '@muster/base';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { type Explored, explore, type Violation } from './explore.ts';
import { keep } from './found.ts';
import { RecoveryPool } from './recovery-pool.ts';
import { record, type WorldOptions } from './world.ts';

/** With a planted bug the run ends when it shows. */
export type PowerCutOptions = Pick<WorldOptions, 'steps' | 'extent' | 'planted'> & {
  readonly seed: string;
  /** Different crash states that are opened, about. */
  readonly states: number;
};

export type Found = Pick<Violation, 'fault' | 'text' | 'choice'> & {
  /** Where it is kept; a planted bug's is not. */
  readonly path: string | undefined;
};
export type MemberReport = Omit<Explored, 'violations'> & {
  readonly name: string;
  readonly operations: number;
  readonly found: readonly Found[];
};

/** Processes that open states. */
const WIDTH = 2;

/** Records members, and cuts their power. Violations are kept, to be opened again. */
export async function cutPower(options: PowerCutOptions): Promise<readonly MemberReport[]> {
  const { seed, states, steps, extent, planted } = options;
  const prng = new Prng(seed);
  const scratch = scratchDirectory();
  const pool = new RecoveryPool(WIDTH, planted);
  try {
    const world = { directory: scratch, prng, steps, extent, planted };
    const { truth, founder, learner } = await record(world);
    const members = [
      { name: 'founder', recording: founder.recording, founders: [founder.identity] },
      ...(learner ? [{ name: 'learner', recording: learner, founders: [] }] : []),
    ];
    const reports: MemberReport[] = [];
    for (const { name, recording, founders } of members) {
      const explored = await explore({
        ...{ recording, truth, founders, pool, prng, scratch },
        states: Math.ceil(states / members.length),
        stopAtFirst: planted !== undefined,
      });
      const found = explored.violations.map((violation) => {
        const { fault, text, choice } = violation;
        const path = planted === undefined ? kept(violation, { founders, truth }) : undefined;
        return { fault, text, choice, path };
      });
      reports.push({ ...explored, name, operations: recording.ops.length, found });
    }
    return reports;
  } finally {
    pool.close();
    rmSync(scratch, { recursive: true, force: true });
  }
}

function kept(violation: Violation, rest: Parameters<typeof keep>[2]): string {
  const path = mkdtempSync(join(tmpdir(), 'muster-power-cut-found-'));
  keep(path, violation, rest);
  return path;
}

/** In memory where that is: thousands of small stores are synced there. */
export function scratchDirectory(): string {
  const memory = '/dev/shm';
  return temporaryDirectory('power-cut', existsSync(memory) ? memory : undefined);
}
