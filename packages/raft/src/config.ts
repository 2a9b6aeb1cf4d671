import type { Prng } from '@muster/base';
import { DEFAULT_LIMITS, type RaftLimits } from './limits.ts';
import type { LogReader } from './log/log-reader.ts';
import type { ConfState, HardState, NodeId, SnapshotMeta } from './protocol/messages.ts';

/** A node's initial state and limits. Sizes are measured by `entryBytes`, times in ticks. */
export type RaftConfig = Partial<RaftLimits> & {
  readonly id: NodeId;
  /** The durable log as found on disk. */
  readonly log: LogReader;
  /** As found on disk; absent on a first start. */
  readonly hardState?: HardState;
  /**
   * The configuration as of `applied`. The first members of a group all start with the same one, at index 0. One
   * that joins later starts without voters: it waits until a leader that has it as a member sends it a snapshot.
   */
  readonly confState: ConfState;
  /** Index up to which the state machine's durable state has applied the log. */
  readonly applied: number;
  /**
   * The durable state was put back from a copy, so it may have forgotten later terms. If one of those were used again,
   * different entries would have the same index and term. Until the node finds a leader, its elections skip such terms.
   */
  readonly isCopy?: boolean;
  /**
   * How many terms the first campaign advances, unless a leader is found before it. The default is 1. A random step makes
   * it unlikely that a group whose disks went back in time, and that does not know it, uses a term again.
   */
  readonly firstTermStep?: number;
  /** A follower that hears nothing for this many ticks, and up to twice as many, starts an election. */
  readonly electionTicks: number;
  readonly prng: Prng;
  /** Describes a snapshot taken now, or returns `undefined` if none can be taken. The one sent may be newer. */
  readonly snapshotMeta: () => SnapshotMeta | undefined;
};

export type ResolvedConfig = Required<RaftConfig>;

/** An invalid configuration. The message names the field, its value and what was expected. */
export class ConfigError extends Error {
  override readonly name = 'ConfigError';
  constructor(field: string, given: unknown, expected: string) {
    super(`raft config: ${field} is ${String(given)}, expected ${expected}`);
  }
}

const MAX_ID = (1n << 64n) - 1n;

/** Checks a configuration and fills in its defaults. Throws `ConfigError`. */
export function validateConfig(config: RaftConfig): ResolvedConfig {
  requireId('id', config.id);
  requireConfState(config.confState);
  requireInteger('electionTicks', config.electionTicks, 2);
  const resolved = withDefaults(config);
  requireInteger('firstTermStep', resolved.firstTermStep, 1);
  for (const name of Object.keys(DEFAULT_LIMITS) as (keyof RaftLimits)[])
    requireInteger(name, resolved[name], 1);
  requireWatermarks(resolved);
  return resolved;
}

function withDefaults(config: RaftConfig): ResolvedConfig {
  const { compactedIndex } = config.log;
  const hardState = { term: config.log.term(compactedIndex) ?? 0, vote: 0n, commit: compactedIndex };
  return { ...DEFAULT_LIMITS, hardState, isCopy: false, firstTermStep: 1, ...config };
}

function requireInteger(field: string, value: unknown, least: number): void {
  if (!Number.isSafeInteger(value) || (value as number) < least) {
    throw new ConfigError(field, value, `a whole number of at least ${least}`);
  }
}

function requireId(field: string, value: unknown): void {
  if (typeof value !== 'bigint' || value <= 0n || value > MAX_ID) {
    throw new ConfigError(field, value, 'a bigint from 1 to 2^64 - 1');
  }
}

function requireConfState(conf: ConfState): void {
  for (const list of ['voters', 'learners'] as const) {
    for (const id of conf[list]) requireId(`confState.${list}`, id);
    if (new Set(conf[list]).size !== conf[list].length) {
      throw new ConfigError(`confState.${list}`, conf[list], 'each id once');
    }
  }
  for (const id of conf.learners) {
    if (conf.voters.includes(id)) {
      throw new ConfigError('confState.learners', conf.learners, 'no id that is a voter too');
    }
  }
}

/** Checks that the log, the applied index and the hard state found on disk are consistent with each other. */
function requireWatermarks({ log, applied, hardState }: ResolvedConfig): void {
  requireInteger('applied', applied, 0);
  requireInteger('hardState.term', hardState.term, 0);
  requireInteger('hardState.commit', hardState.commit, 0);
  if (applied < log.compactedIndex) {
    throw new ConfigError('applied', applied, `at least the log's compactedIndex (${log.compactedIndex})`);
  }
  if (applied > log.lastIndex) {
    throw new ConfigError('applied', applied, `at most the log's lastIndex (${log.lastIndex})`);
  }
  if (hardState.commit > log.lastIndex) {
    throw new ConfigError(
      'hardState.commit',
      hardState.commit,
      `at most the log's lastIndex (${log.lastIndex})`,
    );
  }
  const lastTerm = log.term(log.lastIndex) ?? 0;
  if (hardState.term < lastTerm) {
    throw new ConfigError('hardState.term', hardState.term, `at least the last entry's term (${lastTerm})`);
  }
}
