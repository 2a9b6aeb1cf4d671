/** Collects reports on observers from the other members' gateways. */
import { type ClientId, FairQueue, type Scheduler } from '@muster/admission';
import { utf8, utf8Text } from '@muster/base';
import { KvError } from '@muster/contract';
import type { ObserverQuestion, ObserverReport, Observers } from './observers.ts';

/** Asks all other members. `answer` is `undefined` if a member times out or does not understand the question. */
export type AskOthers = (
  question: Uint8Array,
) => Promise<readonly { readonly member: string; readonly answer: Uint8Array | undefined }[]>;

type Answers = readonly {
  readonly member: string;
  readonly reports: readonly ObserverReport[] | undefined;
}[];

/** Questions are keyed by kind, so that later versions can add others. */
type Asked = { readonly observers?: readonly ObserverQuestion[] };

type Reports = readonly { readonly member: string; readonly report: ObserverReport | undefined }[];

type Waiting = {
  readonly question: ObserverQuestion;
  readonly client: ClientId;
  readonly resolve: (reports: Reports) => void;
  readonly reject: (error: unknown) => void;
};

/** Bounds one message, so that its answer comes before the member who asks gives up. */
const QUESTIONS_MAX = 32;
/** Each member has one message in flight, so only messages that it has given up can exceed this number. */
const ANSWERING_MAX = 16;

/** Keeps one message in flight. Questions that arrive meanwhile wait for the next ones, and their clients are served round-robin. */
export class PeerObservers {
  readonly #askOthers: AskOthers;
  readonly #waiting = new FairQueue<Waiting>();
  #isSending = false;

  constructor(askOthers: AskOthers) {
    this.#askOthers = askOthers;
  }

  /** Rejects with CANCELED if the client leaves before its question is sent, so the open requests bound what waits. */
  ask(question: ObserverQuestion, client: ClientId): Promise<Reports> {
    for (const { reject } of this.#waiting.sweep((one) => one.client.aborted === true))
      reject(new KvError('CANCELED'));
    return new Promise((resolve, reject) => {
      this.#waiting.push(client, { question, client, resolve, reject });
      if (this.#isSending) return;
      this.#isSending = true;
      queueMicrotask(() => void this.#sendAll());
    });
  }

  async #sendAll(): Promise<void> {
    while (this.#waiting.size > 0) {
      const length = Math.min(this.#waiting.size, QUESTIONS_MAX);
      const batch = Array.from({ length }, () => this.#waiting.shift() as Waiting);
      try {
        const answers = await this.#send(batch.map(({ question }) => question));
        for (const [at, { resolve }] of batch.entries())
          resolve(answers.map(({ member, reports }) => ({ member, report: reports?.[at] })));
      } catch (error) {
        for (const { reject } of batch) reject(error);
      }
    }
    this.#isSending = false;
  }

  async #send(observers: readonly ObserverQuestion[]): Promise<Answers> {
    const asked: Asked = { observers };
    const answers = await this.#askOthers(utf8(JSON.stringify(asked)));
    return answers.map(({ member, answer }) => ({
      member,
      reports: answer && (JSON.parse(utf8Text(answer)) as ObserverReport[]),
    }));
  }
}

/**
 * Returns the function that answers other members, in slices. Its result is `undefined` for a kind of question that this
 * version does not know, or if too many are being answered.
 */
export function peerQueryHandler(
  table: Observers,
  scheduler: Scheduler,
): (question: Uint8Array) => Promise<Uint8Array | undefined> {
  const members = { connection: table };
  let answering = 0;
  return async (question) => {
    const { observers } = JSON.parse(utf8Text(question)) as Asked;
    if (observers === undefined || answering === ANSWERING_MAX) return undefined;
    answering++;
    try {
      await scheduler.yield(members);
      return utf8(JSON.stringify(await scheduler.run(table.reports(observers), members)));
    } finally {
      answering--;
    }
  };
}
