import { type Clock, setRecent } from '@muster/base';
import { LOGOUTS_ROLE } from '@muster/contract';
import type { ApplyResult, Command } from '@muster/kv';
import { toLoggedOutToken } from './ended-logins.ts';

/** A token ends in the index of the entry that issued it. */
export const SIMPLE_TOKEN = /^[A-Za-z]{16}\.(\d{1,15})$/;

/** The default of etcd's `--auth-token-ttl`. */
const TOKEN_TTL_SECONDS = 300;
/** Beyond this many tokens, the least recently used one is dropped. */
export const TOKENS_MAX = 65_536;
/** A token is moved to the end of the eviction order at most once in this time. */
const TOUCH_MS = 1000;

type Token = { readonly username: string; usedMs: number; movedMs: number };

/**
 * Holds the tokens that log entries install on every member (docs/internals/etcd-behaviour.md#authentication). They live only
 * in memory, so a restart forgets them. A token expires some time after its last use on this member.
 */
export class SimpleTokens {
  readonly #clock: Clock;
  readonly #ttlMs: number;
  /** The least recently used token comes first. */
  readonly #tokens = new Map<string, Token>();

  constructor(clock: Clock, ttlSeconds = TOKEN_TTL_SECONDS) {
    this.#clock = clock;
    this.#ttlMs = ttlSeconds * 1000;
  }

  get size(): number {
    return this.#tokens.size;
  }

  install(token: string, username: string): void {
    this.#expire();
    const now = this.#clock.nowMs();
    setRecent(this.#tokens, token, { username, usedMs: now, movedMs: now }, TOKENS_MAX);
  }

  /** Returns the user of a valid token, and restarts the token's TTL. */
  use(token: string): string | undefined {
    const found = this.#tokens.get(token);
    if (found === undefined) return undefined;
    const now = this.#clock.nowMs();
    if (now - found.usedMs > this.#ttlMs) {
      this.#tokens.delete(token);
      return undefined;
    }
    found.usedMs = now;
    if (now - found.movedMs >= TOUCH_MS) {
      found.movedMs = now;
      this.#tokens.delete(token);
      this.#tokens.set(token, found);
    }
    return found.username;
  }

  /** Returns the user of a token without checking or restarting its TTL. */
  whose(token: string): string | undefined {
    return this.#tokens.get(token)?.username;
  }

  forget(token: string): void {
    this.#tokens.delete(token);
  }

  /** Drops the tokens of a user who was deleted or has a new password. */
  forgetUser(username: string): void {
    for (const [token, held] of this.#tokens) if (held.username === username) this.#tokens.delete(token);
  }

  clear(): void {
    this.#tokens.clear();
  }

  #expire(): void {
    const deadMs = this.#clock.nowMs() - this.#ttlMs;
    for (const [token, { usedMs }] of this.#tokens) {
      // The map is ordered by last use to within TOUCH_MS, so no later token is much older.
      if (usedMs >= deadMs) return;
      this.#tokens.delete(token);
    }
  }
}

/** Installs or drops tokens as an applied command requires. Every member does the same. */
export function followTokens(tokens: SimpleTokens, command: Command, result: ApplyResult): void {
  if (command.type === 'authenticate' && result.type === 'authenticate') {
    tokens.install(result.token, command.name);
  } else if (command.type === 'userDelete' || command.type === 'userChangePassword') {
    tokens.forgetUser(command.name);
  } else if (command.type === 'roleGrantPermission' && command.name === LOGOUTS_ROLE) {
    tokens.forget(toLoggedOutToken(command.permission));
  } else if (command.type === 'authDisable') {
    tokens.clear();
  }
}
