import { createHash } from 'node:crypto';
import { binaryString, equalBytes, fromBinaryString, TextMap } from '@muster/base';
import type { KeyValue } from '@muster/kv';
import { isSame, keyText } from './change.ts';
import { isCopied } from './server-keys.ts';

const EXAMPLES_MAX = 20;
const SLASH = 0x2f;

type Pages = AsyncIterable<{ readonly kvs: readonly KeyValue[] }>;

/** A key as the source (`theirs`) and the destination (`ours`) have it. */
export type Pair = {
  readonly key: Uint8Array;
  readonly theirs: KeyValue | undefined;
  readonly ours: KeyValue | undefined;
};

/** The create revisions of one key in both clusters. */
type Position = { readonly theirs: number; readonly ours: number };

type Comparison = {
  /** The number of the destination's keys, and the SHA-256 of them and their values. */
  readonly keys: number;
  readonly hash: string;
  readonly differences: number;
  readonly examples: readonly string[];
  /** The least create revision among the source's keys that are missing or out of order, or infinity. */
  readonly firstMisplaced: number;
};

/** Merges two lists that are sorted by key, and leaves out the key `without` and those that are not copied. */
export async function* pairKeys(source: Pages, target: Pages, without: Uint8Array): AsyncGenerator<Pair> {
  const [left, right] = [iterateKeys(source, without), iterateKeys(target, without)];
  let [theirs, ours] = [(await left.next()).value, (await right.next()).value];
  for (let first = theirs ?? ours; first; first = theirs ?? ours) {
    const order = theirs && ours ? Buffer.compare(theirs.key, ours.key) : 0;
    const { key } = order > 0 && ours ? ours : first;
    yield { key, theirs: order <= 0 ? theirs : undefined, ours: order >= 0 ? ours : undefined };
    if (order <= 0) theirs = (await left.next()).value;
    if (order >= 0) ours = (await right.next()).value;
  }
}

async function* iterateKeys(pages: Pages, without: Uint8Array): AsyncGenerator<KeyValue, undefined> {
  for await (const { kvs } of pages)
    for (const kv of kvs) if (isCopied(kv.key) && !equalBytes(kv.key, without)) yield kv;
}

/**
 * Compares values, leases, and the order of creation among the leased keys of each directory, which is the queue of a
 * lock or an election. Only one cluster need have a key whose lease `hasEnded` at the source.
 */
export async function compareClusters(
  pairs: AsyncIterable<Pair>,
  hasEnded?: (lease: bigint) => Promise<boolean>,
): Promise<Comparison> {
  const hash = createHash('sha256');
  const length = Buffer.alloc(8);
  const queues = new TextMap<Position[]>();
  const result = {
    keys: 0,
    differences: 0,
    examples: [] as string[],
    firstMisplaced: Number.POSITIVE_INFINITY,
  };
  const differs = (text: string, misplaced = Number.POSITIVE_INFINITY) => {
    if (result.differences++ < EXAMPLES_MAX) result.examples.push(text);
    result.firstMisplaced = Math.min(result.firstMisplaced, misplaced);
  };
  for await (const { key, theirs, ours } of pairs) {
    if (ours) {
      result.keys++;
      length.writeUInt32BE(key.length, 0);
      length.writeUInt32BE(ours.value.length, 4);
      hash.update(length).update(key).update(ours.value);
    }
    if (theirs && ours) {
      if (!isSame(theirs, ours)) differs(`${keyText(key)} has another value or lease at the destination`);
      if (theirs.lease === 0n) continue;
      const directory = binaryString(key.subarray(0, key.lastIndexOf(SLASH) + 1));
      const queue = queues.get(directory) ?? [];
      queue.push({ theirs: theirs.createRevision, ours: ours.createRevision });
      queues.set(directory, queue);
      continue;
    }
    const lease = (theirs ?? ours)?.lease ?? 0n;
    if (lease !== 0n && (await hasEnded?.(lease))) continue;
    differs(`${keyText(key)} exists only at the ${ours ? 'destination' : 'source'}`, theirs?.createRevision);
  }
  for (const [directory, queue] of queues) {
    queue.sort((a, b) => a.theirs - b.theirs || a.ours - b.ours);
    const overtaker = queue.find((position, i) => i > 0 && position.ours < (queue[i - 1] as Position).ours);
    if (!overtaker) continue;
    const text = `the leased keys in ${keyText(fromBinaryString(directory))} have another order at the destination`;
    differs(text, queue[0]?.theirs);
  }
  return { ...result, hash: hash.digest('hex') };
}
