/** Collects reports on observers from the other members' gateways. */
import { utf8, utf8Text } from '@muster/base';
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

/** Bounds one message, because a member answers all its questions without yielding. */
const QUESTIONS_MAX = 32;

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

/** Returns `undefined` for a kind of question that this version does not know. */
export function answerMember(table: Observers, question: Uint8Array): Uint8Array | undefined {
  const { observers } = JSON.parse(utf8Text(question)) as Asked;
  return observers && utf8(JSON.stringify(observers.map((one) => table.report(one))));
}
