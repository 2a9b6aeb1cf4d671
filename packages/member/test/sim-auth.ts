import type { Prng } from '@muster/base';
import type { AuthPorts } from '../src/index.ts';

/** Returns auth ports for simulation: hashes cost nothing, and random letters come from the seed. */
export function simAuth(prng: Prng): AuthPorts {
  return {
    passwords: {
      atOnce: 2,
      hash: async (password) => `hash of ${password}`,
      digest: (text) => text,
      verify: async (password, hashed) => hashed === `hash of ${password}`,
    },
    randomText: (letters) =>
      Array.from({ length: letters }, () => String.fromCharCode(97 + prng.int(0, 25))).join(''),
  };
}
