/** Lets equal reads share their work. A read is only ever answered by one that began after it was asked for, so none is stale. */
import type { EtcdCallOptions } from '@muster/kv';

/** The read that is under way, and the one that all later callers wait for. */
type Reads<T> = { running: Promise<unknown>; next: Promise<T> | undefined };

export class SharedReads<T> {
  readonly #reads = new Map<string, Reads<T>>();

  /** Calls share a read if they have the same `subject`, token and conditions. Calls with other credentials share none. */
  read(subject: string, call: EtcdCallOptions, read: (call: EtcdCallOptions) => Promise<T>): Promise<T> {
    if (call.login ?? call.certificateName ?? call.impersonate) return read(call);

    const key = `${call.token}\n${call.internal} ${call.isPage} ${call.epoch} ${call.timeoutMs} ${subject}`;
    const reads = this.#reads.get(key);
    if (reads === undefined) return this.#start(key, read(call));

    reads.next ??= reads.running.then(() => this.#start(key, read(withoutClient(call))));
    return reads.next;
  }

  #start(key: string, reading: Promise<T>): Promise<T> {
    const reads: Reads<T> = { running: reading.then(ignore, ignore), next: undefined };
    this.#reads.set(key, reads);
    void reads.running.then(() => reads.next === undefined && this.#reads.delete(key));
    return reading;
  }
}

const ignore = () => {};

/** A shared call must not end because the client that began it has left. */
export const withoutClient = ({ caller: _, signal: __, ...call }: EtcdCallOptions): EtcdCallOptions => call;
