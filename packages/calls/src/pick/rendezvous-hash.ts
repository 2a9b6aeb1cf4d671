/** With rendezvous hashing, all clients that see the same instances map a key to the same one, without coordination. */
import type { Target } from './outlier-detection.ts';

/**
 * Returns the instance with the best score for this key. Keys spread in proportion to weight, and when an instance
 * leaves only its own keys move.
 */
export function pickByHash(key: string, targets: readonly Target[]): Target | undefined {
  const hash = hashText(key);
  let owner: Target | undefined;
  let lowest = Number.POSITIVE_INFINITY;
  for (const target of targets) {
    const share = (mix(hash ^ target.hash) + 1) / 0x1_0000_0001;
    const score = -Math.log(share) / target.instance.weight;
    if (score >= lowest) continue;
    lowest = score;
    owner = target;
  }
  return owner;
}

/** Returns a 32-bit hash. FNV-1a alone spreads similar strings poorly, so its result is mixed. */
export function hashText(text: string): number {
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return mix(hash);
}

/** Each bit of the result depends on each bit of the number (the finalizer of MurmurHash3). */
function mix(number: number): number {
  let hash = number;
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}
