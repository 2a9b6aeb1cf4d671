import type { KeyValue } from '@muster/kv';
import { checkHistory } from '../../../suites/linearizability/checker.ts';
import { ask } from '../../../suites/model/ask.ts';
import type { Answer, Operation } from '../../../suites/model/history.ts';
import type { SimClient } from '../client.ts';
import type { SimCluster } from '../cluster.ts';
import type { SimNode } from '../node.ts';
import { Violation } from '../violation.ts';
import type { End } from '../workload.ts';
import { type RegisterCall, RegisterCalls } from './register-calls.ts';

/** Limits the linearizability search to a small part of a run's time. */
const ATTEMPTS_MAX = 50_000;

/** Makes clients' calls on a few keys, records the responses, and checks the history at the end. */
export class Recorder {
  readonly calls: RegisterCalls;
  readonly #cluster: SimCluster;
  readonly #history: Operation[] = [];
  /** Writes that may still be under way when everything is checked. */
  readonly #open = new Set<Operation>();
  /** The newest revision in any response. */
  #newest = 0;
  #markedAt = 0;
  #unknown = 0;
  #undecided = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.calls = new RegisterCalls(cluster.settings.keys);
  }

  counts(): Record<string, number> {
    return { 'of unknown outcome': this.#unknown, 'histories undecided': this.#undecided };
  }

  /** `next` gets the answer, if there was one within the time. */
  ask(
    client: SimClient,
    to: { readonly node: SimNode; readonly timeoutMs: number },
    asked: RegisterCall,
    next: (answer?: Answer) => void,
  ): void {
    const { invoke, asOf, ...call } = asked;
    const { life } = to.node;
    const least = this.#newest;
    const label = `${client.name}, at m${to.node.id}, ${Math.round(client.nowMs)} ms`;
    const begun: Operation = { client: 0, call: client.moment, return: client.moment, label, ...call };
    const writes = !call.success.every(({ type }) => type === 'get');
    if (writes) this.#open.add(begun);
    client.call(
      to.node,
      to.timeoutMs,
      (api) => invoke?.(api) ?? ask(api, call),
      (outcome) => {
        this.#open.delete(begun);
        if (outcome.type === 'ok') {
          this.#history.push({ ...begun, return: client.moment, answer: outcome.value });
          this.calls.learn(call, outcome.value);
          // The history would show it in the end; the timeline shows more if it ends here.
          if (!call.serializable) this.learn(outcome.value.revision, least, label);
          return next(outcome.value);
        }
        if (outcome.type === 'unknown' && writes) {
          this.#unknown++;
          this.#history.push(begun);
        }
        const compacted = life?.member?.machine.compactRevision ?? Number.POSITIVE_INFINITY;
        if (outcome.type === 'refused' && outcome.error.code === 'COMPACTED' && (asOf ?? 0) >= compacted) {
          this.#fail(`${label}: refused to read revision ${asOf}, compacted at ${compacted}`);
        }
        next();
      },
    );
  }

  /** Checks that a response's revision is at least `least`, the newest one known when its call began. */
  learn(revision: number, least: number, label: string): void {
    if (revision < least) this.#fail(`${label}: answered at revision ${revision} after ${least} was known`);
    this.#newest = Math.max(this.#newest, revision);
  }

  /** The last read begins. */
  mark(): void {
    this.#markedAt = this.#cluster.scheduler.steps;
  }

  check({ kvs, readAt }: End): void {
    const last: Operation = {
      client: 0,
      call: this.#markedAt,
      return: this.#cluster.scheduler.steps,
      success: this.calls.readAll().success,
      answer: this.calls.answerOf(kvs, readAt),
      label: 'the last read',
    };
    const history = [...this.#history, ...this.#open, ...this.#applied(), last];
    const result = checkHistory(history, { whole: true, attemptsMax: ATTEMPTS_MAX });
    if (result.verdict === 'violation') throw new Violation('linearizability', result.explanation);
    if (result.verdict === 'undecided') this.#undecided++;
  }

  /** Returns the keys' states after each applied change, which settles the outcome of unanswered writes. */
  #applied(): Operation[] {
    const { history } = this.#cluster;
    const { success } = this.calls.readAll();
    const now = new Map<string, KeyValue>();
    return history.between(2, history.newest).flatMap(({ revision, changes }): Operation[] => {
      const own = changes.filter(({ key }) => success.some((action) => action.key === key));
      for (const { key, event } of own) {
        if (event.type === 'put') now.set(key, event.kv);
        else now.delete(key);
      }
      if (own.length === 0) return [];
      const answer = this.calls.answerOf([...now.values()], revision);
      const never = Number.POSITIVE_INFINITY;
      return [
        { client: 0, call: 0, return: never, serializable: true, success, answer, label: 'as applied' },
      ];
    });
  }

  #fail(text: string): void {
    this.#cluster.fail(new Violation('linearizability', text));
  }
}
