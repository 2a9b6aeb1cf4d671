/** Collects reports on observers from the other members. */
import { type ClientId, FairQueue, type Scheduler } from '@muster/admission';
import { type Steps, utf8, utf8Text } from '@muster/base';
import { type CallList, KvError } from '@muster/contract';
import { type CallsQuestion, callsReport } from './calls.ts';
import type { ObserverQuestion, ObserverReport, Observers } from './observers.ts';

/** Asks all other members. `answer` is `undefined` if a member times out or does not understand the question. */
export type AskOthers = (
  question: Uint8Array,
) => Promise<readonly { readonly member: string; readonly answer: Uint8Array | undefined }[]>;

/** Questions are keyed by kind, so that later versions can add others. */
type Kinds = {
  readonly observers: { readonly question: ObserverQuestion; readonly report: ObserverReport };
  readonly calls: { readonly question: CallsQuestion; readonly report: CallList };
};
type Kind = keyof Kinds;
type Question<K extends Kind> = Kinds[K]['question'];
type Report<K extends Kind> = Kinds[K]['report'];
type Asked = { readonly [K in Kind]?: readonly Question<K>[] };

type Answers<K extends Kind> = readonly {
  readonly member: string;
  readonly reports: readonly Report<K>[] | undefined;
}[];

type Reports<K extends Kind> = readonly { readonly member: string; readonly report: Report<K> | undefined }[];

type Waiting<K extends Kind> = {
  readonly question: Question<K>;
  readonly client: ClientId;
  readonly resolve: (reports: Reports<K>) => void;
  readonly reject: (error: unknown) => void;
};

/** Bounds one message, so that its answer comes before the member who asks gives up. */
const QUESTIONS_MAX = { observers: 32, calls: 1 };
/** Each member has one message of a kind in flight, so only messages that it has given up can exceed this number. */
const ANSWERING_MAX = 16;

/**
 * Asks one kind of question, so that a map of calls never delays a drain. It keeps one message in flight. Questions that
 * arrive meanwhile wait for the next ones, and their clients are served round-robin.
 */
export class PeerObservers<K extends Kind> {
  readonly #kind: K;
  readonly #askOthers: AskOthers;
  readonly #waiting = new FairQueue<Waiting<K>>();
  #isSending = false;

  constructor(kind: K, askOthers: AskOthers) {
    this.#kind = kind;
    this.#askOthers = askOthers;
  }

  /** Rejects with CANCELED if the client leaves before its question is sent, so the open requests bound what waits. */
  ask(question: Question<K>, client: ClientId): Promise<Reports<K>> {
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
      const length = Math.min(this.#waiting.size, QUESTIONS_MAX[this.#kind]);
      const batch = Array.from({ length }, () => this.#waiting.shift() as Waiting<K>);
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

  async #send(questions: readonly Question<K>[]): Promise<Answers<K>> {
    const answers = await this.#askOthers(utf8(JSON.stringify({ [this.#kind]: questions })));
    return answers.map(({ member, answer }) => ({
      member,
      reports: answer && (JSON.parse(utf8Text(answer)) as Report<K>[]),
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
  const answerer = <Q>(reports: (questions: readonly Q[]) => Steps<unknown>) => {
    const members = { connection: {} };
    let answering = 0;
    return async (questions: readonly Q[]) => {
      if (answering === ANSWERING_MAX) return undefined;
      answering++;
      try {
        await scheduler.yield(members);
        return utf8(JSON.stringify(await scheduler.run(reports(questions), members)));
      } finally {
        answering--;
      }
    };
  };
  const onObservers = answerer<ObserverQuestion>((questions) => table.reports(questions));
  const onCalls = answerer<CallsQuestion>(function* ([question]) {
    return question ? [yield* callsReport(table, question)] : [];
  });
  return async (question) => {
    const { observers, calls } = JSON.parse(utf8Text(question)) as Asked;
    return observers ? onObservers(observers) : calls && onCalls(calls);
  };
}

const NOBODY_TO_ASK = 'the clients of other gateways, and of the cluster itself';

/** Describes the callers that the reports do not cover. A stand-alone gateway has no `others`. */
export function describeUnknown(
  reports: readonly { readonly unknown: readonly string[] }[],
  others: readonly { readonly member: string; readonly report: unknown }[] | undefined,
): string[] {
  const silent = others
    ?.filter(({ report }) => report === undefined)
    .map(({ member }) => `the clients of member ${member}, which did not report`);
  return [...(silent ?? [NOBODY_TO_ASK]), ...mergeSentences(reports.flatMap((report) => report.unknown))];
}

/** Says each sentence once. If it begins with a count, the counts are added up. */
function mergeSentences(sentences: readonly string[]): string[] {
  const sums = new Map<string, number>();
  for (const sentence of sentences) {
    const count = /^\d*/.exec(sentence)?.[0] ?? '';
    const rest = sentence.slice(count.length);
    sums.set(rest, (sums.get(rest) ?? 0) + Number(count));
  }
  return [...sums].map(([rest, sum]) => `${sum || ''}${rest}`);
}
