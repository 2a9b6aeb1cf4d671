/** `healthcheck`, as the Compose Specification defines it. */
import { goDurationMs } from '@muster/base';
import type { Fields, InstanceField } from '@muster/services';
import { type CommandLine, DEADLINES, type HealthSpec } from '@muster/supervisor';
import { escapeDollars } from '../supervisor/references.ts';
import { checkMembers, parseBoolean, refuse } from './mistakes.ts';

export const HEALTHCHECK_MEMBERS = [
  'test',
  'interval',
  'timeout',
  'retries',
  'start_period',
  'start_interval',
  'disable',
];
/** These are Docker's defaults, which 0 selects too. */
const DEFAULTS = { intervalMs: 30_000, timeoutMs: 30_000, retries: 3 };
const DAY_MS = 86_400_000;

/** `readHealthcheck` checks the text. */
const describeFlag = (flag: string, help: string): InstanceField => ({
  type: 'text',
  expected: 'a text',
  accepts: () => true,
  flag,
  help,
});

/** The flags that spell `healthcheck`, by its members. */
export const HEALTHCHECK_FLAGS: Fields = {
  test: describeFlag(
    'healthcheck',
    'A command for the shell that exits with 0 while the program is ready, such as pg_isready.',
  ),
  interval: describeFlag(
    'healthcheck-interval',
    'The time between two runs of that command. The default is 30s.',
  ),
  timeout: describeFlag('healthcheck-timeout', 'The time that one run may take. The default is 30s.'),
  retries: describeFlag(
    'healthcheck-retries',
    'This many failures in a row make the program unhealthy. The default is 3.',
  ),
  start_interval: describeFlag(
    'healthcheck-start-interval',
    'The time between two runs until the first success. The default is 1s.',
  ),
};

/** Returns what `muster.yaml` would have for the values of `HEALTHCHECK_FLAGS`. */
export function readHealthcheckFlags({
  test,
  ...others
}: Record<string, unknown>): Record<string, unknown> | undefined {
  const [member] = Object.keys(others);
  if (test === undefined && member) refuse(`healthcheck.${member}`, 'expected --healthcheck too');
  if (test === undefined) return undefined;

  if (String(test).trim() === '') refuse('healthcheck', 'expected a command for the shell');
  return { ...others, test: escapeDollars(String(test)) };
}

/** Returns `undefined` if the check is turned off. Throws a `FieldError`. */
export function readHealthcheck(written: Readonly<Record<string, unknown>>): HealthSpec | undefined {
  checkMembers('healthcheck', written, HEALTHCHECK_MEMBERS);
  if (parseBoolean('healthcheck.disable', written.disable ?? 'false')) return undefined;
  const command = readTest(written.test);
  if (command === undefined) return undefined;

  const intervalMs = readMs('interval', written) || DEFAULTS.intervalMs;
  const retries = readRetries(written) || DEFAULTS.retries;
  return {
    readiness: 'check',
    test: { command, timeoutMs: readMs('timeout', written) || DEFAULTS.timeoutMs },
    intervalMs,
    retries,
    // Calls wait for the first pass, so it is tried more often than under Docker. Failing for good takes as long as there.
    startIntervalMs: readMs('start_interval', written) || Math.min(intervalMs, DEADLINES.start.checkEveryMs),
    startLimitMs: readMs('start_period', written) + retries * intervalMs,
  };
}

function readTest(test: unknown): CommandLine | undefined {
  if (typeof test === 'string' && test.trim() !== '') return test;

  const isList = Array.isArray(test) && test.every((word) => typeof word === 'string');
  const [form, ...words] = isList ? test : [];
  if (form === 'NONE') return undefined;
  if (form === 'CMD' && words[0]) return words;
  if (form === 'CMD-SHELL' && words[0]) return words.join(' ');
  refuse('healthcheck.test', 'expected a command for the shell, or a list such as [CMD, pg_isready]');
}

function readMs(member: string, written: Readonly<Record<string, unknown>>): number {
  const ms = goDurationMs(String(written[member] ?? 0));
  if (ms !== undefined && ms >= 0 && ms <= DAY_MS) return Math.ceil(ms);
  refuse(
    `healthcheck.${member}`,
    `expected a time with its unit, such as 5s or 1m30s, got ${written[member]}`,
  );
}

function readRetries({ retries = '0' }: Readonly<Record<string, unknown>>): number {
  if (!/^\d{1,6}$/.test(String(retries)))
    refuse('healthcheck.retries', `expected a whole number, got ${retries}`);
  return Number(retries);
}
