import { waitAtMost } from '@muster/base';
import { nameThrown } from '../../config/check-value.ts';
import type { ConfigValue } from '../../config/config-feed.ts';
import { ConfigInUse } from '../../config/live-config.ts';
import type { Logger, Off } from '../../core/events.ts';
import { CONFIG_LISTENERS_MS } from '../../core/limits.ts';
import { nodeClock } from '../process/node-clock.ts';

/** A value in use whose `change` listeners may fail. That is news for the rollout, and does not end the program. */
export class TriedConfig<T> extends ConfigInUse<T> {
  readonly #warn: (text: string) => void;
  /** The listeners' calls for the present change. Each resolves with the reason of its failure. */
  #calls: Promise<string | undefined>[] = [];

  constructor(names: readonly string[], logger: Logger, stop: () => void) {
    super(names, logger, stop);
    this.#warn = (text) => logger.warn(`Muster: config/${names}: ${text}`);
  }

  override on(event: 'change' | 'invalid', listener: (value: never) => void): Off {
    if (event !== 'change') return super.on(event, listener);
    return super.on(event, (change) => void this.#calls.push(this.#call(listener, change)));
  }

  /** Puts a value to use. Resolves with the reason if a listener has failed. One that takes long counts as having succeeded. */
  async try(source: ConfigValue, value: T): Promise<string | undefined> {
    this.set(source, value);
    const calls = this.#calls.splice(0);
    if (calls.length === 0) return undefined;

    let failure: string | undefined;
    const noted = calls.map((call) => call.then((reason) => (failure ??= reason)));
    await waitAtMost(nodeClock, CONFIG_LISTENERS_MS, Promise.all(noted));
    return failure;
  }

  async #call(listener: (value: never) => void, change: never): Promise<string | undefined> {
    try {
      await listener(change);
      return undefined;
    } catch (error) {
      const reason = `a change listener threw ${nameThrown(error)}`;
      this.#warn(reason + listFrames(error));
      return reason;
    }
  }
}

/** Returns the stack without the message, which may quote a value. */
function listFrames(error: unknown): string {
  if (!(error instanceof Error)) return '';
  const lines = String(error.stack).split('\n');
  const afterMessage = lines.slice(String(error.message).split('\n').length);
  const frames = afterMessage.filter((line) => /^ {4}at .*:\d+:\d+\)?$/.test(line));
  return frames.map((line) => `\n${line}`).join('');
}
