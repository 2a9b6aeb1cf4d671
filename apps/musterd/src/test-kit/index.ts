import { Muster } from './muster.ts';

export type { TestInstance } from './muster.ts';
export type { Handler } from './stand-in.ts';
export type { Muster };

/** Starts a registry on a free port of this machine. */
export function startMuster(): Promise<Muster> {
  return Muster.start();
}
