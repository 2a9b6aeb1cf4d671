/** Runs the health checks while this server is elected for them, and stores the verdicts that change. */
import { LIMITS, Limiter } from '@muster/admission';
import type { Timer } from '@muster/base';
import { ifModRevision, parseDurationMs, type Verdict } from '@muster/contract';
import type { Compare, KeyValue, RequestOp } from '@muster/kv';
import {
  decodeStored,
  type InstanceId,
  instanceKey,
  type StoredCheck,
  type StoredInstance,
  toSecretsKey,
} from '@muster/services';
import type { ServerSession } from '../election/session.ts';
import { type CheckDestination, findDestination } from '../store/check-secrets.ts';
import { updateDocument } from '../store/instances.ts';
import { type HealthProbeResult, Results } from './results.ts';
import { type Examine, type OpinionRequest, SecondOpinions } from './second-opinions.ts';
import { Stalls } from './stalls.ts';

export type ProbeRequest = Omit<CheckDestination, 'check'> & {
  readonly timeoutMs: number;
  readonly check: StoredCheck;
  /** The key with the values of the check's headers, if it has any. */
  readonly secretsKey?: string | undefined;
};

/** Makes one probe. It must not reject, and must end by itself. */
export type HealthProbe = (request: ProbeRequest) => Promise<HealthProbeResult>;

/** New checks start at least this far apart. */
const START_GAP_MS = 1;
/** Until its first pass, an instance is probed after this pause, which doubles up to the interval. */
const STARTING_PAUSE_MS = 500;
/** A failure does not count if this process was stalled for more than this part of the timeout. */
const STALLED_PART = 0.25;
const WRITE_ATTEMPTS = 3;
const NO_PORT: HealthProbeResult = {
  health: 'unknown',
  reason: 'not probed: the instance has no host and port',
};

/** The check that an instance's document declares. Declarations with equal `signature`s lead to equal probes. */
type Declaration = {
  readonly check: StoredCheck;
  readonly request: ProbeRequest | undefined;
  readonly signature: string;
  readonly verdict: Verdict | undefined;
};

type RunningCheck = Omit<Declaration, 'verdict'> & {
  readonly name: InstanceId;
  readonly intervalMs: number;
  /** Probes are due at this time modulo the interval, which spreads them. */
  readonly phaseMs: number;
  readonly results: Results;
  verdict: Verdict | undefined;
  pauseMs: number;
  timer: Timer | undefined;
  aborted: boolean;
  /** The number of this server's own probes that have failed in a row. */
  failed: number;
  question?: OpinionRequest | undefined;
};

export class Prober {
  readonly #session: ServerSession;
  readonly #probe: HealthProbe;
  readonly #fence: readonly Compare[];
  /** Limits the concurrent probes. A check has at most one probe in the limiter, which bounds the limiter's queue. */
  readonly #limiter: Limiter;
  readonly #stalls: Stalls;
  readonly #opinions: SecondOpinions;
  readonly #running = new Map<string, RunningCheck>();
  #lastStartMs = 0;
  #isClosed = false;

  constructor(session: ServerSession, probe: HealthProbe, fence: readonly Compare[], lease: bigint) {
    this.#session = session;
    this.#probe = probe;
    this.#fence = fence;
    this.#opinions = new SecondOpinions(session, lease);
    this.#limiter = new Limiter(LIMITS.healthProbes, session.context.clock);
    this.#stalls = new Stalls(session.context.clock);
  }

  get size(): number {
    return this.#running.size;
  }

  /** Starts, updates or ends the check of an instance. */
  set(name: InstanceId, kv: KeyValue | undefined): void {
    const { clock, prng } = this.#session.context;
    const id = `${name.ns}/${name.service}/${name.id}`;
    const known = this.#running.get(id);
    const declared = this.#isClosed ? undefined : decodeDeclaration(kv);
    const isReset = known?.verdict !== undefined && declared?.verdict === undefined;
    if (known && known.signature === declared?.signature && !isReset)
      return this.#note(known, declared.verdict);
    if (known) this.#end(known);
    if (!declared) return void this.#running.delete(id);
    const intervalMs = parseDurationMs(declared.check.interval) as number;
    const schedule = { intervalMs, phaseMs: prng.float() * intervalMs, pauseMs: STARTING_PAUSE_MS };
    const running = {
      ...declared,
      ...schedule,
      name,
      results: new Results(),
      timer: undefined,
      aborted: false,
      failed: 0,
    };
    this.#running.set(id, running);
    if (declared.verdict) return this.#schedule(running, this.#getMsUntilDue(running));
    this.#lastStartMs = Math.max(clock.nowMs(), this.#lastStartMs + START_GAP_MS);
    this.#schedule(running, Math.min(this.#lastStartMs - clock.nowMs(), running.phaseMs));
  }

  close(): void {
    this.#isClosed = true;
    for (const running of this.#running.values()) this.#end(running);
    this.#running.clear();
  }

  #end(running: RunningCheck): void {
    running.aborted = true;
    this.#withdraw(running);
    if (running.timer) this.#session.context.clock.cancel(running.timer);
  }

  #note(running: RunningCheck, verdict: Verdict | undefined): void {
    if (JSON.stringify(running.verdict) === JSON.stringify(verdict)) return;
    running.results.stored(running.verdict, verdict, this.#session.context.clock.nowMs());
    running.verdict = verdict;
  }

  #getMsUntilDue({ intervalMs, phaseMs }: RunningCheck): number {
    return intervalMs - ((this.#session.context.clock.nowMs() + intervalMs - phaseMs) % intervalMs);
  }

  #schedule(running: RunningCheck, delayMs: number): void {
    const { clock } = this.#session.context;
    running.timer = clock.schedule(delayMs, async () => {
      running.timer = undefined;
      const dueAtMs = clock.nowMs();
      // The queue is fair among services, so a service whose instances all hang does not hold up the other services.
      const client = {
        address: `${running.name.ns}/${running.name.service}`,
        connection: this,
        aborted: false,
      };
      await this.#limiter
        .run(client, () => (running.aborted ? undefined : this.#run(running, dueAtMs)))
        .catch((error) => this.#session.failed('cannot store the verdict of a health check', error));
      if (running.aborted) return;
      // A timer may fire a little early, and must not find the same time due again.
      const untilMs = this.#getMsUntilDue(running);
      const nextMs =
        clock.nowMs() + untilMs - dueAtMs < running.intervalMs / 2 ? untilMs + running.intervalMs : untilMs;
      const isStarting = !running.verdict?.hasPassed && running.pauseMs < running.intervalMs;
      this.#schedule(running, isStarting ? running.pauseMs : nextMs);
      if (isStarting) running.pauseMs *= 2;
    });
  }

  async #run(running: RunningCheck, dueAtMs: number): Promise<void> {
    const { clock } = this.#session.context;
    const { name, request } = running;
    if (clock.nowMs() - dueAtMs > running.intervalMs)
      this.#session.warn(name, 'health checks run late, because too many probes wait for an answer');
    const stalledMs = this.#stalls.measure();
    const result = request ? await this.#probe(request) : NO_PORT;
    const isDoubtful = stalledMs() > STALLED_PART * (request?.timeoutMs ?? Number.POSITIVE_INFINITY);
    if (running.aborted) return;
    if (isDoubtful && (result.health === 'critical' || result.health === 'unknown'))
      return this.#session.warn(
        name,
        'a failed health check does not count, because this server was too busy',
      );
    const verdict = running.results.add(
      await this.#confirm(running, result),
      running.check,
      running.verdict,
      clock.nowMs(),
    );
    if (verdict) await this.#store(running, verdict);
  }

  /** Returns the result that counts. Once enough probes have failed to decide, other servers probe too, and a better result of theirs counts. */
  async #confirm(running: RunningCheck, own: HealthProbeResult): Promise<HealthProbeResult> {
    const { name, request, check } = running;
    running.failed = own.health === 'critical' ? running.failed + 1 : 0;
    if (running.failed === 0) this.#withdraw(running);
    if (running.failed < check.failures || !running.verdict || !request) return own;
    running.question ??= await this.#opinions.ask(name, request.timeoutMs);
    if (running.aborted) this.#withdraw(running);
    const dissent = running.question && (await this.#opinions.findDissent(name, running.question));
    if (!dissent) return own;
    const text = "a health check fails here but passes from another server: check this server's network";
    this.#session.warn({ ...name, reason: own.reason }, text);
    return dissent;
  }

  /** Withdraws the request for a second opinion. After this server's term has ended, its requests vanish with its lease. */
  #withdraw(running: RunningCheck): void {
    if (!running.question || this.#isClosed) return;
    running.question = undefined;
    this.#opinions
      .withdraw(running.name)
      .catch((error) => this.#session.failed('cannot withdraw a question about a health check', error));
  }

  /** Stores a verdict. A verdict that cannot be stored is dropped, and the next result brings it again if it still holds. */
  async #store(running: RunningCheck, verdict: Verdict): Promise<void> {
    const { clock, log } = this.#session.context;
    const key = instanceKey(running.name);
    for (let attempt = 0; attempt < WRITE_ATTEMPTS && !running.aborted; attempt++) {
      const [kv] = (await this.#session.range({ key })).kvs;
      const declared = decodeDeclaration(kv);
      const isSame =
        declared?.signature === running.signature && declared.verdict?.reason === running.verdict?.reason;
      if (!kv || !isSame || running.aborted) return;
      const compare = [...this.#fence, ifModRevision(key, kv.modRevision)];
      const value = updateDocument(kv.value, decodeStored(kv.value) as StoredInstance, { verdict }, clock);
      const success: RequestOp[] = [{ type: 'put', put: { key, value, ignoreLease: true } }];
      if (!(await this.#session.txn({ compare, success, failure: [] })).succeeded) continue;
      log.debug({ ...running.name, ...verdict }, 'stored the verdict of a health check');
      return this.#note(running, verdict);
    }
  }
}

/** Returns a function that probes an instance for a second opinion. It takes only the name from the request, and reads the check from the store. */
export function createExaminer(session: ServerSession, probe: HealthProbe): Examine {
  const { clock } = session.context;
  const limiter = new Limiter(LIMITS.healthProbes, clock);
  return (name) =>
    limiter.run({ address: `${name.ns}/${name.service}`, connection: limiter }, async () => {
      const [kv] = (await session.range({ key: instanceKey(name) })).kvs;
      const { request } = decodeDeclaration(kv) ?? {};
      if (!request) return undefined;
      const result = await probe(request);
      return { result, intervalMs: parseDurationMs(request.check.interval) as number };
    });
}

function decodeDeclaration(kv: KeyValue | undefined): Declaration | undefined {
  const stored = kv && decodeStored(kv.value);
  if (!kv || !stored?.check) return undefined;
  const { check, verdict } = stored;
  const destination = findDestination(stored);
  const timeoutMs = parseDurationMs(check.timeout) as number;
  const secretsKey = check.headers && toSecretsKey(kv.key);
  const request = destination && { ...destination, check, timeoutMs, secretsKey };
  return { check, request, verdict, signature: JSON.stringify([kv?.createRevision, request ?? check]) };
}
