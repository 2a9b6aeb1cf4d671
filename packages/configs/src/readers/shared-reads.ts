/** Lets equal reads share their work. A read is only ever answered by one that began after it was asked for, so none is stale. */
import type { EtcdCallOptions } from '@muster/kv';

/** The read that is under way, and the one that all later callers wait for. */
type Turns<T> = { running: Promise<unknown>; next: Promise<T> | undefined };

export class SharedReads<T> {
  readonly #turns = new Map<string, Turns<T>>();

  /** Calls share a read if they have the same `subject`, token and conditions. Calls with other credentials share none. */
  read(subject: string, call: EtcdCallOptions, read: (call: EtcdCallOptions) => Promise<T>): Promise<T> {
    if (call.login ?? call.certificateName ?? call.impersonate) return read(call);

    const key = `${call.token}\n${call.internal} ${call.isPage} ${call.epoch} ${call.timeoutMs} ${subject}`;
    const turns = this.#turns.get(key);
    if (turns === undefined) return this.#start(key, read(call));

    turns.next ??= turns.running.then(() => this.#start(key, read(withoutClient(call))));
    return turns.next;
  }

  #start(key: string, reading: Promise<T>): Promise<T> {
    const turns: Turns<T> = { running: reading.then(ignore, ignore), next: undefined };
    this.#turns.set(key, turns);
    void turns.running.then(() => turns.next === undefined && this.#turns.delete(key));
    return reading;
  }
}

const ignore = () => {};

/** A shared call must not end because the client that began it has left. */
export const withoutClient = ({ caller: _, signal: __, ...call }: EtcdCallOptions): EtcdCallOptions => call;
