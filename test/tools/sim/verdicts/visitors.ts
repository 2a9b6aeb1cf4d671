/** Browsers that load a page, keep its cookie, and make further calls. */
import { Prng } from '@muster/base';
import { readHeader } from '@muster/calls';
import { drawWorld, type Fault, type World } from './canary-worlds.ts';

export type Audience = {
  /** The number of visitors that are on the site at a time. Each call of a visitor may go through another caller. */
  readonly size: number;
  /** The mean number of calls after which a visitor gives way to a new one. */
  readonly callsPerVisit: number;
  /** All calls of this part of the visitors have the fault on all versions, as with a broken account. */
  readonly unlucky: { readonly fault: Fault; readonly part: number };
  /** One unlucky visitor never leaves, and makes this part of all calls. */
  readonly heavyPart: number;
};

const PAGE_PART = 0.1;
const PAGE = ['accept', 'text/html', 'sec-fetch-dest', 'document'];

/** Draws a world all of whose calls come from visitors. */
export function drawVisitedWorld(seed: number, isBroken: boolean): World {
  const prng = new Prng(`audience ${seed}`);
  const audience: Audience = {
    size: prng.pick([20, 200]),
    callsPerVisit: prng.pick([5, 20]),
    unlucky: { fault: prng.pick<Fault>([500, 429, 404, 'hang', 'slow']), part: prng.pick([0, 0.01, 0.03]) },
    heavyPart: prng.pick([0, 0.1, 0.5]),
  };
  return { ...drawWorld(seed, isBroken), audience };
}

/** Returns a function that begins the next call of some visitor. */
export function createVisitors({ size, callsPerVisit, unlucky, heavyPart }: Audience, prng: Prng) {
  const createVisitor = () => ({ cookie: '', isUnlucky: prng.chance(unlucky.part) });
  const visitors = Array.from({ length: size }, createVisitor);
  const heavy = { cookie: '', isUnlucky: true };

  return () => {
    if (prng.chance(1 / callsPerVisit)) visitors[Math.floor(prng.float() * size)] = createVisitor();
    const visitor = prng.chance(heavyPart) ? heavy : prng.pick(visitors);
    const { cookie, isUnlucky } = visitor;

    const headers = ['cookie', cookie];
    if (!cookie || prng.chance(PAGE_PART)) headers.push(...PAGE);
    if (cookie && isUnlucky) headers.push('x-unlucky', 'yes');
    return {
      headers,
      keepCookie(response: Buffer[]) {
        visitor.cookie = readHeader(response, 'set-cookie')?.split(';')[0] ?? visitor.cookie;
      },
    };
  };
}
