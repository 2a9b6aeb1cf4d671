/**
 * Lets the prober ask the other candidates whether they too find an instance critical, since the prober's own network may
 * be at fault. The servers talk through the store, which is all that stand-alone gateways share. A question stands for as long as the
 * prober's probes fail, and an answer is written only when it changes.
 */
import { EMPTY_BYTES, sleep, toSpan, utf8, utf8Text } from '@muster/base';
import { ifModRevision } from '@muster/contract';
import type { KeyValue, RequestOp } from '@muster/kv';
import { type InstanceId, OPINIONS_PREFIX, PROBER_ELECTION } from '@muster/services';
import type { ServerSession } from '../election/session.ts';
import { listKeys, Reflector } from '../reflector/reflector.ts';
import type { HealthProbeResult } from './results.ts';

/** The other candidates get this long to answer, besides the time for their probe. */
const ANSWER_MS = 1000;
const FIRST_POLL_MS = 20;
const RETRY_MS = 1000;
const QUESTION = new RegExp(`^${OPINIONS_PREFIX}([^/]+)/([^/]+)/([^/]+)/$`);

/** A question that has been written at `revision`. */
export type OpinionRequest = { readonly revision: number; readonly untilMs: number };

/** Returns the key of a question, which is also the prefix of the question's answers. */
const toQuestionKey = ({ ns, service, id }: InstanceId): string =>
  `${OPINIONS_PREFIX}${ns}/${service}/${id}/`;

/** Asks questions and reads their answers for the elected prober. All methods reject if the store does not answer. */
export class SecondOpinions {
  readonly #session: ServerSession;
  readonly #lease: bigint;

  /** `lease` is the lease of this server's candidacy. */
  constructor(session: ServerSession, lease: bigint) {
    this.#session = session;
    this.#lease = lease;
  }

  /** Writes a question about an instance. Resolves with `undefined` if there is no other candidate to ask. */
  async ask(name: InstanceId, timeoutMs: number): Promise<OpinionRequest | undefined> {
    const { api, clock } = this.#session.context;
    if ((await this.#countOthers()) === 0) return undefined;
    const put = { key: utf8(toQuestionKey(name)), value: EMPTY_BYTES, lease: this.#lease };
    const { header } = await this.#session.call((call) => api.put(put, call));
    return { revision: header.revision ?? 0, untilMs: clock.nowMs() + timeoutMs + ANSWER_MS };
  }

  /** Resolves with the result of a server that finds the instance well, unless another server agrees with the prober. */
  async findDissent(
    name: InstanceId,
    { revision, untilMs }: OpinionRequest,
  ): Promise<HealthProbeResult | undefined> {
    const { clock } = this.#session.context;
    const request = { ...toSpan(toQuestionKey(name)), minModRevision: revision + 1 };
    for (let pauseMs = FIRST_POLL_MS; ; pauseMs *= 2) {
      const { kvs } = await this.#session.range(request);
      const answers = kvs.map(({ value }) => JSON.parse(utf8Text(value)) as HealthProbeResult);
      if (answers.some(({ health }) => health === 'critical')) return undefined;
      const dissent = answers.find(({ health }) => health !== 'unknown');
      const leftMs = untilMs - clock.nowMs();
      if (dissent || leftMs <= 0) return dissent;
      if (answers.length > 0 && answers.length >= (await this.#countOthers())) return undefined;
      await sleep(clock, Math.min(pauseMs, leftMs));
    }
  }

  /** Deletes a question with its answers. */
  async withdraw(name: InstanceId): Promise<void> {
    const { api } = this.#session.context;
    await this.#session.call((call) => api.deleteRange(toSpan(toQuestionKey(name)), call));
  }

  async #countOthers(): Promise<number> {
    const request = { ...toSpan(`${PROBER_ELECTION}/`), countOnly: true };
    const { count } = await this.#session.range(request);
    return Math.max(0, count - 1);
  }
}

/** Probes an instance once, and says when to probe it again. The function may reject. */
export type Examine = (
  name: InstanceId,
) => Promise<{ readonly result: HealthProbeResult; readonly intervalMs: number } | undefined>;

/** Answers the questions of other servers until the signal fires. */
export function answerQuestions(
  session: ServerSession,
  lease: bigint,
  examine: Examine,
  signal: AbortSignal,
): Promise<void> {
  const open = new Map<string, AbortController>();
  const take = (kv: KeyValue, isDeleted = false): void => {
    const key = utf8Text(kv.key);
    const [, ns, service, id] = QUESTION.exec(key) ?? [];
    if (!ns || !service || !id) return;
    open.get(key)?.abort();
    open.delete(key);
    if (isDeleted || kv.lease === lease) return;
    const withdrawn = new AbortController();
    open.set(key, withdrawn);
    void keepAnswering(
      session,
      { question: kv, lease },
      () => examine({ ns, service, id }),
      withdrawn.signal,
    );
  };
  const span = toSpan(OPINIONS_PREFIX);
  const reflector = new Reflector(session, {
    request: span,
    async list() {
      const listed = await listKeys(session, { span });
      for (const kv of listed.kvs) take(kv);
      return listed;
    },
    apply({ events }): undefined {
      for (const { type, kv } of events) take(kv, type === 'delete');
    },
    onEnd() {
      for (const withdrawn of open.values()) withdrawn.abort();
      open.clear();
    },
  });
  return reflector.run("cannot read the prober's questions", signal);
}

async function keepAnswering(
  session: ServerSession,
  { question, lease }: { readonly question: KeyValue; readonly lease: bigint },
  examine: () => ReturnType<Examine>,
  withdrawn: AbortSignal,
): Promise<void> {
  const { clock } = session.context;
  const key = utf8(`${utf8Text(question.key)}${lease.toString(16)}`);
  const compare = [ifModRevision(question.key, question.modRevision)];
  let told: HealthProbeResult['health'] | undefined;
  while (!withdrawn.aborted) {
    let pauseMs = RETRY_MS;
    try {
      const { result, intervalMs = RETRY_MS } = (await examine()) ?? {};
      if (result && result.health !== told) {
        const success: RequestOp[] = [
          { type: 'put', put: { key, value: utf8(JSON.stringify(result)), lease } },
        ];
        await session.txn({ compare, success, failure: [] });
        told = result.health;
      }
      pauseMs = intervalMs;
    } catch (error) {
      session.failed("cannot give a second opinion on another server's health check", error);
    }
    await sleep(clock, pauseMs, withdrawn);
  }
}
