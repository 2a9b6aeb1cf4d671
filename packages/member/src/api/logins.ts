import { mark, PASSWORD_BYTES_MAX, utf8 } from '@muster/base';
import { formatEpoch, KvError } from '@muster/contract';
import type { AuthStore, EtcdCallOptions } from '@muster/kv';
import type { Calls } from './calls.ts';
import { PasswordVerifier } from './password-verifier.ts';

const TOKEN_LETTERS = 16;
/** One user gets at most `TOKENS_PER_WINDOW` new tokens within this time. Further logins share the last of them. */
const WINDOW_MS = 1000;
const TOKENS_PER_WINDOW = 16;
const BCRYPT_TEXT = /^\$2[abxy]\$\d\d\$[./A-Za-z0-9]{53}$/;
const TOO_LATE =
  'a password was not checked in time: this member is overloaded, or --bcrypt-cost is too high for it';

type Credentials = { readonly name: string; readonly password: string };

type Issued = {
  readonly token: Promise<string | undefined>;
  /** The auth revision at which the password was checked. */
  readonly revision: number;
  /** The end of the window, and the number of its tokens so far. */
  readonly untilMs: number;
  readonly count: number;
};

/** Hashes and checks passwords, and issues tokens. Passwords never leave this member: the log carries only hashes. */
export class Logins {
  readonly #calls: Calls;
  readonly #guard: PasswordVerifier;
  /** The newest token of each user who has logged in just now. */
  readonly #lately = new Map<string, Issued>();

  constructor(calls: Calls) {
    this.#calls = calls;
    this.#guard = new PasswordVerifier(calls.member.clock, calls.ports.passwords);
  }

  /** Checks a password and resolves with a token. */
  async logIn({ name, password }: Credentials, options: EtcdCallOptions): Promise<string> {
    const endMs = this.deadlineMs(options);
    await this.#calls.barrier(options);
    let verifiedHash: string | undefined;
    // A login starts over if users or roles change before its token is issued.
    do {
      const { enabled, revision } = this.#auth;
      if (!enabled) throw new KvError('AUTH_NOT_ENABLED');
      const user = this.#auth.user(name);
      if (user?.noPassword) throw new KvError('AUTH_NO_PASSWORD_USER');
      // A retry need not check the password again if the stored hash is unchanged.
      if (verifiedHash === undefined || verifiedHash !== user?.hashedPassword) {
        await this.#checkPassword({ name, password }, user?.hashedPassword, endMs, options);
        verifiedHash = user?.hashedPassword;
        if (this.#auth.revision !== revision) {
          mark('member: users-changed-during-a-password-check');
          continue;
        }
      }
      const token = await this.#tokenFor(name, revision);
      if (token !== undefined) return token;
    } while (this.#calls.member.clock.nowMs() < endMs && !options.caller?.aborted);
    throw new KvError('AUTH_OLD_REVISION');
  }

  get #auth(): AuthStore {
    return this.#calls.member.machine.auth;
  }

  /** Returns the deadline of a request that begins now. */
  deadlineMs({ timeoutMs }: EtcdCallOptions): number {
    const { member } = this.#calls;
    return member.clock.nowMs() + member.timeoutMs(timeoutMs);
  }

  /** Returns the options with the timeout reduced to the time left until `endMs`. */
  until(endMs: number, options: EtcdCallOptions): EtcdCallOptions {
    return { ...options, timeoutMs: Math.max(0, endMs - this.#calls.member.clock.nowMs()) };
  }

  /** Rejects with `TIMEOUT` at the deadline, even if the hash is still waiting for a processor. */
  #inTime<T>(looked: Promise<T>, endMs: number, source?: string): Promise<T> {
    const { clock } = this.#calls.member;
    return new Promise((resolve, reject) => {
      const timer = clock.schedule(Math.max(0, endMs - clock.nowMs()), () => {
        this.#calls.ports.refusals?.add('logins', TOO_LATE, {
          ...(source !== undefined && { from: source }),
        });
        reject(new KvError('TIMEOUT', { detail: TOO_LATE }));
      });
      looked.then(resolve, reject).finally(() => clock.cancel(timer));
    });
  }

  async #checkPassword(
    { name, password }: Credentials,
    hashed: string | undefined,
    endMs: number,
    { source, caller }: EtcdCallOptions,
  ): Promise<void> {
    let isCorrect: boolean;
    try {
      isCorrect = await this.#inTime(
        this.#guard.check(name, password, hashed, source, caller),
        endMs,
        source,
      );
    } catch (error) {
      if (KvError.from(error).code === 'TOO_MANY_LOGINS') {
        const text = 'a login was refused unchecked: too many are waiting, or too many before it were wrong';
        this.#calls.ports.refusals?.add('logins', text, { ...(source !== undefined && { from: source }) });
      }
      throw error;
    }
    if (isCorrect) return;
    // An unknown name is not logged: it may be a password typed into the wrong field.
    this.#calls.ports.log?.('warn', 'a login was refused', {
      ...(hashed === undefined ? {} : { user: name }),
      ...(source === undefined ? {} : { source }),
    });
    throw new KvError('AUTH_FAILED');
  }

  /**
   * A login gets a token of its own, so that its logout ends no other. Only a flood of them shares one, because each new token
   * costs a write and may evict an old one.
   */
  #tokenFor(name: string, revision: number): Promise<string | undefined> {
    const now = this.#calls.member.clock.nowMs();
    const last = this.#lately;
    const known = last.get(name);
    const recent = known?.revision === revision && now < known.untilMs ? known : undefined;
    if (recent?.count === TOKENS_PER_WINDOW) return recent.token;
    const token = this.#issue(name, revision);
    const issued = {
      token,
      revision,
      untilMs: recent?.untilMs ?? now + WINDOW_MS,
      count: (recent?.count ?? 0) + 1,
    };
    if (!recent) last.delete(name);
    last.set(name, issued);
    token.catch(() => last.get(name) === issued && last.delete(name));
    for (const [oldest, { untilMs }] of last) {
      if (untilMs > now) break;
      last.delete(oldest);
    }
    return token;
  }

  /** Resolves with `undefined` if users or roles have changed since `revision`. */
  async #issue(name: string, revision: number): Promise<string | undefined> {
    const { signed } = this.#calls.gate;
    if (signed) {
      const epoch = formatEpoch(this.#calls.member.header(undefined));
      return signed.sign({ username: name, revision, epoch });
    }
    const token = this.#calls.ports.randomText(TOKEN_LETTERS);
    try {
      const command = { type: 'authenticate', name, token, authRevision: revision } as const;
      return (await this.#calls.replicate(command, { internal: true }, 'authenticate')).token;
    } catch (error) {
      if (!(error instanceof KvError) || error.code !== 'AUTH_OLD_REVISION') throw error;
      mark('member: users-changed-while-a-token-was-issued');
      return undefined;
    }
  }

  /** Hashes the password. The client's own hash is used only if the request has no password. */
  async hashOf(
    request: { readonly password: string; readonly hashedPassword?: string },
    endMs: number,
  ): Promise<string> {
    const { password, hashedPassword = '' } = request;
    if (password === '' && hashedPassword !== '') {
      if (BCRYPT_TEXT.test(hashedPassword)) return hashedPassword;
      throw new KvError('INVALID_AUTH_MANAGEMENT', { detail: 'expected a bcrypt hash, such as $2a$10$...' });
    }
    if (utf8(password).length > PASSWORD_BYTES_MAX) {
      const detail = `the password is longer than ${PASSWORD_BYTES_MAX} bytes, which is bcrypt's limit`;
      throw new KvError('INVALID_AUTH_MANAGEMENT', { detail });
    }
    return this.#inTime(this.#guard.hash(password), endMs);
  }
}
