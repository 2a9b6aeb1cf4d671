import { equalBytes, rawBytes } from '@muster/base';
import { ifAbsent } from '@muster/contract';
import type { Compare } from '@muster/kv';
import type { EtcdClient } from '../../client/connect.ts';
import { Failure } from '../../process/failure.ts';

/** An import's progress. It is stored at the destination, in the same transaction as the data. */
export type Marker = {
  /** The source's epoch, or the cluster's id in hexadecimal where it has none. */
  readonly source: string;
  readonly prefix: string;
  /** Everything up to this revision of the source is there, unless `copying`. */
  readonly revision: number;
  /** The state at this revision is being copied; the keys created up to `revision` are there. */
  readonly copying?: number;
};

export class MarkerKey {
  readonly key: Uint8Array;
  readonly #target: EtcdClient;
  #bytes: Uint8Array | undefined;

  constructor(target: EtcdClient, key: string) {
    this.#target = target;
    this.key = rawBytes(key);
  }

  async read(signal: AbortSignal): Promise<Marker | undefined> {
    const { kvs } = await this.#target.api.range({ key: this.key }, this.#target.options(signal));
    this.#bytes = kvs[0]?.value;
    return this.#bytes && parseMarker(this.#bytes);
  }

  /** A compare that holds only if the marker is as this import last saw it, which excludes concurrent imports. */
  guard(): Compare {
    const { key } = this;
    return this.#bytes === undefined
      ? ifAbsent(key)
      : { key, target: 'value', result: 'equal', operand: { kind: 'value', bytes: this.#bytes } };
  }

  isAsLastSeen(bytes: Uint8Array | undefined): boolean {
    return bytes && this.#bytes ? equalBytes(bytes, this.#bytes) : bytes === this.#bytes;
  }

  encode(marker: Marker): Buffer {
    return Buffer.from(JSON.stringify(marker));
  }

  wrote(bytes: Uint8Array | undefined): void {
    this.#bytes = bytes;
  }
}

function parseMarker(bytes: Uint8Array): Marker {
  try {
    const parsed = JSON.parse(Buffer.from(bytes).toString()) as Partial<Marker>;
    const { source, prefix, revision, copying } = parsed;
    if (typeof source === 'string' && typeof prefix === 'string' && Number.isSafeInteger(revision)) {
      return {
        source,
        prefix,
        revision: revision as number,
        ...(Number.isSafeInteger(copying) && { copying: copying as number }),
      };
    }
  } catch {
    // The error below covers this case.
  }
  throw new Failure('the marker key holds something else: name another one with --marker');
}
