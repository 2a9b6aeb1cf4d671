/** Collects reports from the other members and gateways, and answers their questions. */
import { type ClientId, FairQueue, type Scheduler } from '@muster/admission';
import { type Steps, utf8, utf8Text } from '@muster/base';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';

/** One of the other servers. */
type Peer = {
  /** Its name for people, such as `member m1`. */
  readonly server: string;
  /** It is a member of the cluster, and no stand-alone gateway. */
  readonly isMember?: boolean;
};

/** `answer` is `undefined` if the server times out or does not understand the question. */
export type ServerAnswer = Peer & { readonly answer: Uint8Array | undefined };

/** Asks all other servers. It resolves with `undefined` if the other servers cannot be listed. */
export type QueryPeers = (question: Uint8Array) => Promise<readonly ServerAnswer[] | undefined>;

type PeerQueryKind<Question, Report> = {
  /** A message has its questions under this name. A report that servers of the previous release could not read needs a new name. */
  readonly name: string;
  /** The limit on the questions in one message, so that the answer comes before the server that asks gives up. */
  readonly questionsMax: number;
  /** Gives this server's report for each question. */
  report(questions: readonly Question[]): Steps<Report[] | Promise<Report[]>>;
};

export type MemberReports<Report> = readonly (Peer & { readonly report: Report | undefined })[] | undefined;

type PendingQuestion<Question, Report> = {
  readonly question: Question;
  readonly client: ClientId;
  readonly resolve: (reports: MemberReports<Report>) => void;
  readonly reject: (error: unknown) => void;
};

/** The limit on concurrent answers of one kind. Each server has one such message in flight, so only messages that have timed out exceed it. */
const ANSWERING_MAX = 16;

/**
 * Asks and answers one kind of question. Each kind has its own queue, so that a slow kind, such as the map of calls, never delays a
 * drain. One message is in flight at a time. Questions that arrive meanwhile wait for later messages, and their clients are served
 * round-robin.
 */
export class PeerQuery<Question, Report> {
  readonly #kind: PeerQueryKind<Question, Report>;
  readonly #scheduler: Scheduler;
  readonly #queryPeers: QueryPeers | undefined;
  readonly #waiting = new FairQueue<PendingQuestion<Question, Report>>();
  readonly #members = { connection: {} };
  #isSending = false;
  #answering = 0;

  constructor(
    kind: PeerQueryKind<Question, Report>,
    scheduler: Scheduler,
    queryPeers: QueryPeers | undefined,
  ) {
    this.#kind = kind;
    this.#scheduler = scheduler;
    this.#queryPeers = queryPeers;
  }

  /**
   * Returns `undefined` if there is no server to ask. Rejects with CANCELED if the client leaves before its question is sent, so the
   * number of open requests bounds the queue.
   */
  ask(question: Question, client: ClientId): Promise<MemberReports<Report>> | undefined {
    const queryPeers = this.#queryPeers;
    if (queryPeers === undefined) return undefined;
    for (const { reject } of this.#waiting.sweep((pending) => pending.client.aborted === true))
      reject(new KvError('CANCELED'));
    return new Promise((resolve, reject) => {
      this.#waiting.push(client, { question, client, resolve, reject });
      if (this.#isSending) return;
      this.#isSending = true;
      queueMicrotask(() => void this.#sendAll(queryPeers));
    });
  }

  /** Answers another server in time slices. The result is `undefined` for a message of another kind, or if too many are being answered. */
  async answer(message: Readonly<Record<string, unknown>>): Promise<Uint8Array | undefined> {
    const questions = message[this.#kind.name] as Question[] | undefined;
    if (!questions || this.#answering === ANSWERING_MAX) return undefined;
    this.#answering++;
    try {
      await this.#scheduler.yield(this.#members);
      return utf8(JSON.stringify(await this.#scheduler.run(this.#kind.report(questions), this.#members)));
    } finally {
      this.#answering--;
    }
  }

  async #sendAll(queryPeers: QueryPeers): Promise<void> {
    while (this.#waiting.size > 0) {
      const length = Math.min(this.#waiting.size, this.#kind.questionsMax);
      const batch = Array.from({ length }, () => this.#waiting.shift() as PendingQuestion<Question, Report>);
      try {
        const message = { [this.#kind.name]: batch.map(({ question }) => question) };
        const answers = await queryPeers(utf8(JSON.stringify(message)));
        const reports = answers?.map(({ answer }) => answer && (JSON.parse(utf8Text(answer)) as Report[]));
        for (const [at, { resolve }] of batch.entries())
          resolve(answers?.map(({ answer: _, ...peer }, i) => ({ ...peer, report: reports?.[i]?.[at] })));
      } catch (error) {
        for (const { reject } of batch) reject(error);
      }
    }
    this.#isSending = false;
  }
}

/** The kinds of questions that a server asks and answers. */
export class PeerQueries {
  readonly #scheduler: Scheduler;
  readonly #queryPeers: QueryPeers | undefined;
  readonly #all: Pick<PeerQuery<never, unknown>, 'answer'>[] = [];

  constructor(scheduler: Scheduler, queryPeers: QueryPeers | undefined) {
    this.#scheduler = scheduler;
    this.#queryPeers = queryPeers;
  }

  add<Question, Report>(kind: PeerQueryKind<Question, Report>): Pick<PeerQuery<Question, Report>, 'ask'> {
    const query = new PeerQuery(kind, this.#scheduler, this.#queryPeers);
    this.#all.push(query);
    return query;
  }

  /** Adds a kind whose reports are long, so that each message has one question. */
  addSingle<Question, Report>(name: string, answer: (question: Question) => Steps<Report>) {
    function* report([question]: readonly Question[]) {
      return question ? [yield* answer(question)] : [];
    }
    return this.add({ name, questionsMax: 1, report });
  }

  /** See `Registry.answerMember`. */
  async answer(question: Uint8Array): Promise<Uint8Array | undefined> {
    const message = JSON.parse(utf8Text(question));
    const answers = await Promise.all(this.#all.map((query) => query.answer(message)));
    return answers.find((answer) => answer !== undefined);
  }
}

/** Returns the client of a call for a fair queue. A call that names no client counts as a client of its own. */
export const identify = (call: EtcdCallOptions): ClientId => call.caller ?? { address: '', connection: call };
