import type { ApplyOutcome, Command } from '@muster/kv';
import type { MemberOptions } from '../host/options.ts';

/** A heartbeat later than this many intervals was not sent in time, as etcd counts. */
const LATE_INTERVALS = 2;

type Options = Pick<MemberOptions, 'clock' | 'log' | 'slowApplyMs' | 'heartbeatMs' | 'observe'>;

/** Counts and times a member's work since it started, for the metrics. */
export class MemberCounters {
  leaderChanges = 0;
  proposalsFailed = 0;
  proposalsCommitted = 0;
  proposalsApplied = 0;
  slowApplies = 0;
  slowReadRounds = 0;
  readsFailed = 0;
  leasesExpired = 0;
  leasesRenewed = 0;
  snapshotsSent = 0;
  snapshotsFailed = 0;
  snapshotsReceived = 0;
  lateHeartbeats = 0;
  learnersPromoted = 0;
  lastCompactionUnixSeconds = 0;
  readonly #options: Options;
  #compactingSinceMs: number | undefined;

  constructor(options: Options) {
    this.#options = options;
  }

  /** Times the apply of one batch, and logs it if it was slow. */
  applying<T>(run: () => T): T {
    const { clock, log, slowApplyMs = Number.POSITIVE_INFINITY } = this.#options;
    const startedMs = clock.nowMs();
    const result = run();
    const tookMs = clock.nowMs() - startedMs;
    if (tookMs > slowApplyMs) {
      this.slowApplies++;
      const fields = { tookMs: Math.round(tookMs), expectedMs: slowApplyMs };
      log('warn', 'applying took too long', fields);
    }
    return result;
  }

  /** Times one slice of a compaction. `step` returns whether it was the last. */
  compacting(step: () => boolean): boolean {
    const { clock } = this.#options;
    const startedMs = clock.nowMs();
    this.#compactingSinceMs ??= startedMs;
    const isLast = step();
    const nowMs = clock.nowMs();
    this.#options.observe?.('compactionPauseMs', nowMs - startedMs);
    if (isLast) {
      this.#options.observe?.('compactionMs', nowMs - this.#compactingSinceMs);
      this.#compactingSinceMs = undefined;
    }
    return isLast;
  }

  /** `isOwn` is true for a command that came in through this member. */
  onApplied(command: Command, outcome: ApplyOutcome, isOwn: boolean): void {
    this.proposalsApplied++;
    if (!('result' in outcome)) return;
    if (command.type === 'leaseGrant') this.#options.observe?.('leaseTtlSeconds', command.ttlSeconds);
    else if (outcome.result.type === 'leaseTxn' && outcome.result.leaseTxn.ttlSeconds > 0)
      this.#options.observe?.('leaseTtlSeconds', outcome.result.leaseTxn.ttlSeconds);
    else if (command.type === 'memberPromote' && isOwn) this.learnersPromoted++;
  }

  /** A leader sends its heartbeats when it ticks. */
  onTick(sinceLastMs: number, isLeader: boolean): void {
    if (isLeader && sinceLastMs > LATE_INTERVALS * this.#options.heartbeatMs) this.lateHeartbeats++;
  }
}
