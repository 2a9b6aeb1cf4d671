/** Violations on the disk, to be looked at and opened again: files, what was promised, and what is true. */
import { cpSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { check, type Finding, type Truth } from './checker.ts';
import type { Claims } from './claims.ts';
import { materialize, type Violation } from './explore.ts';
import type { Founder, Outcome } from './recovery.ts';
import type { RecoveryPool } from './recovery-pool.ts';

type Case = { readonly founders: readonly Founder[]; readonly claims: Claims; readonly truth: Truth };

const CASE_FILE = 'case.json';
const STATE_DIR = 'state';

export function keep(directory: string, { disk, claims }: Violation, rest: Omit<Case, 'claims'>): void {
  materialize(disk, join(directory, STATE_DIR));
  const text = JSON.stringify({ ...rest, claims }, (_, value) =>
    value instanceof Map ? { map: [...value] } : value,
  );
  writeFileSync(join(directory, CASE_FILE), text);
}

/** Opens a kept state again, with the code as it is now; `scratch` takes a copy, the state stays. */
export async function reopen(
  directory: string,
  scratch: string,
  pool: RecoveryPool,
): Promise<{ readonly claims: Claims; readonly outcome: Outcome; readonly finding: Finding | undefined }> {
  const { founders, claims, truth } = JSON.parse(
    readFileSync(join(directory, CASE_FILE), 'utf8'),
    (_, value) => (Array.isArray(value?.map) ? new Map(value.map) : value),
  ) as Case;
  mkdirSync(scratch, { recursive: true });
  cpSync(join(directory, STATE_DIR), scratch, { recursive: true });
  const outcome = await pool.recover({ root: scratch, founders, goOn: true });
  return { claims, outcome, finding: check(outcome, claims, truth) };
}
