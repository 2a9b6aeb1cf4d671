import { type Clock, networkOf } from '@muster/base';
import type { PasswordHasher } from './auth-ports.ts';
import { FairTurns } from './fair-turns.ts';
import { type Attempt, GuessLine, type LineRules, tooMany } from './guess-line.ts';

/** Different passwords that wait or are looked at, in all and from one source. A look takes some 60 ms of a core. */
export const WAITING_MAX = 768;
export const WAITING_PER_SOURCE_MAX = 512;
/** Places kept for those who were right before. */
const WAITING_KNOWN_MAX = 64;
/** How long a password that was right needs no other look, counted from its last login. */
const REMEMBERED_MS = 10 * 60_000;
/** For one name from one source, and from all strangers. */
const OWN_RULES: LineRules = { free: 3, atOnce: 4, slowestMs: 1000 };
const STRANGERS_RULES: LineRules = { free: 30, atOnce: 32, slowestMs: 200 };
/** Names, with their sources, whose failures or successes are remembered; the oldest is forgotten first. */
const RECORDS_MAX = 4096;
/** Longer names are remembered by a digest: a request has room for megabytes. */
const NAME_CHARS_MAX = 64;

type Lines = Map<string, GuessLine>;
type Asked = { readonly attempt: Attempt; readonly answer: Promise<boolean> };
type Question = {
  readonly name: string;
  readonly password: string;
  readonly hashed: string | undefined;
  /** The client's network, or '' where that is not known. */
  readonly from: string;
  readonly isKnown: boolean;
};

/**
 * Checks passwords at a bounded pace: guesses at one name come slower and slower, and however many names are tried, few
 * hashes run at once. A name that nobody has costs as much as one that somebody has. Guesses count by where they come
 * from, so that nobody is kept out by those of others; many sources together are slowed too, but not a source from which
 * the name's password was once right. Who guesses behind the same address keeps nobody out either (`GuessLine`).
 *
 * Many services log in with few passwords, and all at once when they restart. So the same question is answered once for
 * all who ask it, and a password that was right is known for a while by a digest with a key of this process. That is for
 * those alone whose guesses are not being slowed: it would answer them thousands of times a second.
 */
export class PasswordGuard {
  readonly #clock: Clock;
  readonly #hasher: PasswordHasher;
  /** By name and source. */
  readonly #own: Lines = new Map();
  /** By name: of all sources that are not known. */
  readonly #strangers: Lines = new Map();
  /** Names and sources that were right, with the time of the last login. */
  readonly #known = new Map<string, number>();
  /** Digests of what was right, with the time of the last login. */
  readonly #right = new Map<string, number>();
  readonly #asked = new Map<string, Asked>();
  /** Questions that had no turn, with how often they were asked: who asks again comes before who has just come. */
  readonly #refused = new Map<string, number>();
  readonly #waitingBySource = new Map<string, number>();
  readonly #turns: FairTurns;
  #waiting = 0;
  #nobodys: Promise<string> | undefined;

  constructor(clock: Clock, hasher: PasswordHasher) {
    this.#clock = clock;
    this.#hasher = hasher;
    this.#turns = new FairTurns(hasher.atOnce);
  }

  hash(password: string): Promise<string> {
    return this.#counted('', false, () => this.#turns.run('', '', () => this.#hasher.hash(password)));
  }

  /**
   * `hashed` is absent of a name that nobody has: then the answer is always no. `source` is the client's address, where
   * that is known. Rejects with `TOO_MANY_LOGINS` without a look when too many wait.
   */
  check(user: string, password: string, hashed: string | undefined, source?: string): Promise<boolean> {
    const name = user.length <= NAME_CHARS_MAX ? user : this.#hasher.digest(user);
    const from = networkOf(source ?? '');
    const both = `${from} ${name}`;
    const isKnown = this.#known.has(both);
    const digest = this.#hasher.digest(JSON.stringify([name, hashed, password]));
    const isSlowed = this.#own.get(both)?.isSlowed || (!isKnown && this.#strangers.get(name)?.isSlowed);
    if (hashed !== undefined && !isSlowed && this.#remembers(digest)) {
      this.#wasRight(both, digest);
      return Promise.resolve(true);
    }
    const question = `${both} ${digest}`;
    const asked = this.#asked.get(question);
    if (asked !== undefined) {
      asked.attempt.times++;
      return asked.answer;
    }
    const attempt = { times: 1 + (this.#refused.get(question) ?? 0) };
    const look = async (): Promise<boolean> => {
      try {
        const right = await this.#look({ name, password, hashed, from, isKnown }, attempt);
        if (right) this.#wasRight(both, digest);
        this.#refused.delete(question);
        return right;
      } catch (error) {
        remember(this.#refused, question, attempt.times);
        throw error;
      } finally {
        this.#asked.delete(question);
      }
    };
    const answer = look();
    this.#asked.set(question, { attempt, answer });
    return answer;
  }

  #look(question: Question, attempt: Attempt): Promise<boolean> {
    const { name, password, hashed, from, isKnown } = question;
    // Who was right before does not wait for the hashes of all the names that somebody else behind his address tries.
    const turn = isKnown ? `${from} known` : from;
    const verify = () => this.#turns.run(turn, name, () => this.#verify(password, hashed));
    const asStranger = () => this.#inLine(this.#strangers, name, STRANGERS_RULES, attempt, verify);
    return this.#counted(from, isKnown, () =>
      this.#inLine(this.#own, `${from} ${name}`, OWN_RULES, attempt, isKnown ? verify : asStranger),
    );
  }

  async #inLine(
    lines: Lines,
    key: string,
    rules: LineRules,
    attempt: Attempt,
    look: () => Promise<boolean>,
  ): Promise<boolean> {
    const line = lines.get(key) ?? new GuessLine(this.#clock, rules);
    // Made, or moved to the end.
    lines.delete(key);
    lines.set(key, line);
    forgetOldest(lines, (other) => other.isEmpty && other !== line);
    let right: boolean | undefined;
    try {
      await line.enter(attempt);
      try {
        right = await look();
        // What strangers failed stays.
        if (right && lines === this.#own) line.forgive();
        return right;
      } finally {
        line.leave(right);
      }
    } finally {
      if (line.isEmpty && !line.hasFailures && lines.get(key) === line) lines.delete(key);
    }
  }

  #remembers(digest: string): boolean {
    return this.#clock.nowMs() - (this.#right.get(digest) ?? Number.NEGATIVE_INFINITY) < REMEMBERED_MS;
  }

  #wasRight(both: string, digest: string): void {
    const now = this.#clock.nowMs();
    remember(this.#known, both, now);
    remember(this.#right, digest, now);
  }

  async #verify(password: string, hashed: string | undefined): Promise<boolean> {
    this.#nobodys ??= this.#hasher.hash('').catch((error) => {
      this.#nobodys = undefined;
      throw error;
    });
    const nobodys = await this.#nobodys;
    const same = await this.#hasher.verify(password, hashed ?? nobodys);
    return same && hashed !== undefined;
  }

  async #counted<T>(from: string, isKnown: boolean, run: () => Promise<T>): Promise<T> {
    const more = isKnown ? WAITING_KNOWN_MAX : 0;
    const already = from === '' ? 0 : (this.#waitingBySource.get(from) ?? 0);
    if (this.#waiting >= WAITING_MAX + more || already >= WAITING_PER_SOURCE_MAX + more) throw tooMany();
    this.#waiting++;
    if (from !== '') this.#waitingBySource.set(from, already + 1);
    try {
      return await run();
    } finally {
      this.#waiting--;
      if (from !== '') this.#leave(from);
    }
  }

  #leave(from: string): void {
    const left = (this.#waitingBySource.get(from) ?? 1) - 1;
    if (left === 0) this.#waitingBySource.delete(from);
    else this.#waitingBySource.set(from, left);
  }
}

function remember(records: Map<string, number>, key: string, value: number): void {
  records.delete(key);
  records.set(key, value);
  forgetOldest(records, () => true);
}

function forgetOldest<T>(records: Map<string, T>, mayGo: (record: T) => boolean): void {
  for (const [oldest, record] of records) {
    if (records.size <= RECORDS_MAX) break;
    if (mayGo(record)) records.delete(oldest);
  }
}
