import { clientAddress, LIMITS, Limiter } from '@muster/admission';
import { type Clock, setRecent } from '@muster/base';
import type { PasswordHasher } from './auth-ports.ts';
import { type BackoffRules, type LoginAttempt, LoginBackoff, tooMany } from './login-backoff.ts';

/** A correct password needs no new check for this long after its last login. */
const REMEMBERED_MS = 10 * 60_000;
/** A password that was last sent this long ago is not checked. A client that keeps trying stays in the queue. */
const WANTED_MS = 10_000;
/** The first rules apply to one name from one source, the second to one name from all unknown sources together. */
const OWN_RULES: BackoffRules = { free: 3, atOnce: 4, slowestMs: 1000 };
const UNKNOWN_RULES: BackoffRules = { free: 30, atOnce: 32, slowestMs: 200 };
/** Each map of past failures or successes holds this many records, and forgets the oldest first. */
const RECORDS_MAX = 4096;
/** Longer names are stored as a digest, because a request can carry megabytes. */
const NAME_CHARS_MAX = 64;

type Lines = Map<string, LoginBackoff>;
type Misses = Map<string, Set<string>>;
type Sent = LoginAttempt & { lastMs: number };
type Asked = { readonly attempt: Sent; readonly answer: Promise<boolean> };
type Client = { readonly aborted: boolean };
type Question = {
  readonly name: string;
  readonly password: string;
  readonly hashed: string | undefined;
  readonly digest: string;
  /** The client's network, or '' where that is not known. */
  readonly from: string;
  readonly isKnown: boolean;
  /** The client that sent it first. */
  readonly client: Client | undefined;
};

/**
 * Checks passwords at a bounded rate. Guesses at one name get slower and slower, and only a few hashes run at once. An
 * unknown name takes as long as a known one. Failures count per source, so an attacker cannot lock others out. Many
 * sources together are slowed too, except those from which the user has logged in before. `LoginBackoff` protects clients
 * that share an address with an attacker.
 *
 * Many services share few passwords and log in together when they restart. So identical attempts share one check, and a
 * correct password is cached for a while as a keyed digest. Clients that are being slowed bypass the cache, because it
 * would let them guess thousands of times a second.
 */
export class PasswordVerifier {
  readonly #clock: Clock;
  readonly #hasher: PasswordHasher;
  /** There is one line for each pair of source and name. */
  readonly #own: Lines = new Map();
  /** There is one line for each name, which all unknown sources share. */
  readonly #unknown: Lines = new Map();
  /** Maps each pair of source and name that has logged in to the time of its last login. */
  readonly #known = new Map<string, number>();
  /** Maps the digest of each correct password to the time of its last login. */
  readonly #right = new Map<string, number>();
  readonly #asked = new Map<string, Asked>();
  /** Keeps refused attempts, so that a client that retries goes before a newcomer. */
  readonly #refused = new Map<string, LoginAttempt>();
  /**
   * The digests that missed the cache and have had no check, for each pair of source and name and for each name. A miss
   * already tells a guesser that the password is wrong, even if the attempt is then refused or abandoned. Many services
   * that send one password make only one guess.
   */
  readonly #ownMisses: Misses = new Map();
  readonly #unknownMisses: Misses = new Map();
  readonly #waiting: Limiter;
  readonly #waitingKnown: Limiter;
  readonly #hashing: Limiter;
  #nobodys: Promise<string> | undefined;

  constructor(clock: Clock, hasher: PasswordHasher) {
    this.#clock = clock;
    this.#hasher = hasher;
    this.#waiting = new Limiter(LIMITS.passwordChecks, clock);
    this.#waitingKnown = new Limiter(LIMITS.knownUserChecks, clock);
    this.#hashing = new Limiter({ concurrency: hasher.atOnce });
  }

  hash(password: string): Promise<string> {
    return this.#counted('', false, () => this.#hashing.run(undefined, () => this.#hasher.hash(password)));
  }

  /**
   * Resolves with whether the password is correct. `hashed` is `undefined` for an unknown user, and `source` is the
   * client's address. Rejects with `TOO_MANY_LOGINS`, without a check, if too many attempts wait or nobody waits for
   * this one any more.
   */
  check(
    user: string,
    password: string,
    hashed: string | undefined,
    source?: string,
    client?: Client,
  ): Promise<boolean> {
    const name = user.length <= NAME_CHARS_MAX ? user : this.#hasher.digest(user);
    const from = clientAddress(source);
    const both = `${from} ${name}`;
    const isKnown = this.#known.has(both);
    const digest = this.#hasher.digest(JSON.stringify([name, hashed, password]));
    const isSlowed =
      isSuspect(both, this.#own, this.#ownMisses, OWN_RULES) ||
      (!isKnown && isSuspect(name, this.#unknown, this.#unknownMisses, UNKNOWN_RULES));
    const isCacheAsked = hashed !== undefined && !isSlowed;
    if (isCacheAsked && this.#remembers(digest)) {
      this.#wasRight(both, digest);
      return Promise.resolve(true);
    }
    const question = `${both} ${digest}`;
    const asked = this.#asked.get(question);
    if (asked !== undefined) {
      asked.attempt.times++;
      asked.attempt.lastMs = this.#clock.nowMs();
      return asked.answer;
    }
    const lastMs = this.#clock.nowMs();
    const { times = 0, firstMs = lastMs } = this.#refused.get(question) ?? {};
    const attempt = { times: times + 1, firstMs, lastMs };
    if (isCacheAsked) addMiss(this.#ownMisses, both, digest);
    if (isCacheAsked && !isKnown) addMiss(this.#unknownMisses, name, digest);
    const look = async (): Promise<boolean> => {
      try {
        const right = await this.#queueVerification(
          { name, password, hashed, digest, from, isKnown, client },
          attempt,
        );
        dropMiss(this.#ownMisses, both, digest);
        // The failure of a known source does not count among those of unknown sources, so their miss has to stay.
        if (right || !isKnown) dropMiss(this.#unknownMisses, name, digest);
        if (right) {
          this.#ownMisses.delete(both);
          this.#wasRight(both, digest);
        }
        this.#refused.delete(question);
        return right;
      } catch (error) {
        setRecent(this.#refused, question, attempt, RECORDS_MAX);
        throw error;
      } finally {
        this.#asked.delete(question);
      }
    };
    const answer = look();
    this.#asked.set(question, { attempt, answer });
    return answer;
  }

  #queueVerification(question: Question, attempt: Sent): Promise<boolean> {
    const { name, password, hashed, digest, from, isKnown, client } = question;
    const isAbandoned = () =>
      (attempt.times === 1 && client?.aborted) || this.#clock.nowMs() - attempt.lastMs > WANTED_MS;
    // A known client has its own queue, so it does not wait for an attacker behind the same address.
    const workClass = isKnown ? 'known-user' : undefined;
    const verify = () =>
      this.#hashing.run({ address: from, connection: name, workClass }, () => {
        if (isAbandoned()) throw tooMany();
        // Another address may have sent the same password meanwhile. A wrong one still costs a hash and a failure.
        return this.#remembers(digest) || this.#verify(password, hashed);
      });
    const both = `${from} ${name}`;
    const asUnknown = () =>
      this.#inLine(this.#unknown, name, UNKNOWN_RULES, attempt, verify, this.#own.get(both)?.failures);
    return this.#counted(from, isKnown, () =>
      this.#inLine(this.#own, both, OWN_RULES, attempt, isKnown ? verify : asUnknown),
    );
  }

  async #inLine(
    lines: Lines,
    key: string,
    rules: BackoffRules,
    attempt: LoginAttempt,
    look: () => Promise<boolean>,
    failuresOfSource = 0,
  ): Promise<boolean> {
    const line = lines.get(key) ?? new LoginBackoff(this.#clock, rules);
    // Inserting the line again makes it the most recently used.
    lines.delete(key);
    lines.set(key, line);
    for (const [oldest, other] of lines) {
      if (lines.size <= RECORDS_MAX) break;
      if (other.isEmpty && other !== line) lines.delete(oldest);
    }
    let right: boolean | undefined;
    try {
      await line.enter(attempt, failuresOfSource);
      try {
        right = await look();
        // A success does not clear the failures of other sources.
        if (right && lines === this.#own) line.forgive();
        return right;
      } finally {
        line.leave(right);
      }
    } finally {
      if (line.isEmpty && line.failures === 0 && lines.get(key) === line) lines.delete(key);
    }
  }

  #remembers(digest: string): boolean {
    return this.#clock.nowMs() - (this.#right.get(digest) ?? Number.NEGATIVE_INFINITY) < REMEMBERED_MS;
  }

  #wasRight(both: string, digest: string): void {
    const now = this.#clock.nowMs();
    setRecent(this.#known, both, now, RECORDS_MAX);
    setRecent(this.#right, digest, now, RECORDS_MAX);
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
    const release = this.#waiting.tryAcquire(from) ?? (isKnown && this.#waitingKnown.tryAcquire(from));
    if (!release) throw tooMany();
    try {
      return await run();
    } finally {
      release();
    }
  }
}

function isSuspect(key: string, lines: Lines, misses: Misses, { free }: BackoffRules): boolean {
  return lines.get(key)?.isSlowed || (misses.get(key)?.size ?? 0) >= free;
}

/** A set stays small, because a suspect does not ask the cache. */
function addMiss(misses: Misses, key: string, digest: string): void {
  setRecent(misses, key, (misses.get(key) ?? new Set<string>()).add(digest), RECORDS_MAX);
}

function dropMiss(misses: Misses, key: string, digest: string): void {
  const digests = misses.get(key);
  if (digests?.delete(digest) && digests.size === 0) misses.delete(key);
}
