/** Collects reports on observers from the other members' gateways. */
import { type Slices, utf8, utf8Text } from '@muster/base';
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

type Message = { readonly questions: ObserverQuestion[]; readonly answers: Promise<Answers> };

/** Bounds one message, so that its answer comes before the member who asks gives up. */
const QUESTIONS_MAX = 32;
/** Each member has one message in flight, so only messages that it has given up can exceed this number. */
const ANSWERING_MAX = 16;

/** Keeps one message in flight. Questions that arrive meanwhile are batched into the next. */
export class OtherObservers {
  readonly #askOthers: AskOthers;
  #next: Message | undefined;
  #last: Promise<unknown> = Promise.resolve();

  constructor(askOthers: AskOthers) {
    this.#askOthers = askOthers;
  }

  async ask(
    question: ObserverQuestion,
  ): Promise<readonly { readonly member: string; readonly report: ObserverReport | undefined }[]> {
    const next = this.#next ?? this.#begin();
    const at = next.questions.push(question) - 1;
    if (next.questions.length === QUESTIONS_MAX) this.#next = undefined;
    return (await next.answers).map(({ member, reports }) => ({ member, report: reports?.[at] }));
  }

  #begin(): Message {
    const questions: ObserverQuestion[] = [];
    const answers = this.#last.then(() => {
      if (this.#next?.questions === questions) this.#next = undefined;
      return this.#send(questions);
    });
    this.#last = answers.catch(() => {});
    this.#next = { questions, answers };
    return this.#next;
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
export function memberAnswers(
  table: Observers,
  slices: Slices,
): (question: Uint8Array) => Promise<Uint8Array | undefined> {
  const members = { connection: table };
  let answering = 0;
  return async (question) => {
    const { observers } = JSON.parse(utf8Text(question)) as Asked;
    if (observers === undefined || answering === ANSWERING_MAX) return undefined;
    answering++;
    try {
      await slices.turn(members);
      return utf8(JSON.stringify(await slices.run(table.reports(observers), members)));
    } finally {
      answering--;
    }
  };
}
