/** Faults of the network: who hears whom, and how late. */
import type { Prng } from '@muster/base';
import type { Direction, Layer, Rule } from '../network.ts';
import type { Fault, FaultContext } from './fault.ts';

type Counter = Parameters<Layer['bitten']>[0];
const HOLD_MS = [2_000, 9_000] as const;

/** The fault that lays one rule over directions. Felt when packets met with `counter`'s fate. */
function laid(
  counter: Counter,
  choose: (context: FaultContext) => { readonly directions: readonly Direction[]; readonly what: string },
  rule: (prng: Prng) => Rule,
): Fault {
  return async (context) => {
    const { cluster, prng } = context;
    const { directions, what } = choose(context);
    const chosen = rule(prng);
    context.note(`${what} ${JSON.stringify(chosen)}`);
    const { term } = cluster;
    const layer = await cluster.network.lay(directions, chosen);
    try {
      await context.hold(prng.int(...HOLD_MS));
      const packets = await layer.bitten(counter);
      const elected = cluster.term > term ? `, term ${term} -> ${cluster.term}` : '';
      return packets === 0 ? undefined : `${packets} packets ${counter}${elected}`;
    } finally {
      await layer.remove();
    }
  };
}

const CUT = () => ({ cut: true });

function names(context: FaultContext, places: readonly number[]): string {
  return places.map((place) => context.cluster.machines[place]?.member ?? 'clients').join(' ');
}

/** The leader first, more often than not: faults that keep away from it show little. */
function order({ cluster, prng }: FaultContext): number[] {
  const places = prng.shuffle([...cluster.places]);
  const leader = cluster.leader?.index;
  if (leader === undefined || prng.chance(0.35)) return places;
  return [leader, ...places.filter((place) => place !== leader)];
}

/** A minority on one side, its clients with it in half of the cases. */
const partition = laid(
  'cut',
  (context) => {
    const { prng, cluster } = context;
    const places = order(context);
    const minority = places.slice(0, prng.int(1, Math.floor((places.length - 1) / 2)));
    const others = places.filter((place) => !minority.includes(place));
    const alone = prng.chance(0.3) ? [cluster.network.clients] : [];
    const directions = cluster.network.between(minority, [...others, ...alone]);
    return {
      directions,
      what: `${names(context, minority)} cut off${alone.length ? ', also from clients' : ''}`,
    };
  },
  CUT,
);

/** No side has a majority, or everybody is alone. */
const shattered = laid(
  'cut',
  (context) => {
    const places = order(context);
    return { directions: context.cluster.network.between(places, places), what: 'every member alone' };
  },
  CUT,
);

/** One is heard and does not hear, or the other way about. */
const oneWay = laid(
  'cut',
  (context) => {
    const { prng, cluster } = context;
    const [one, ...others] = order(context) as [number, ...number[]];
    const deaf = prng.chance(0.5);
    const directions = deaf ? cluster.network.towards(others, [one]) : cluster.network.towards([one], others);
    return { directions, what: `${names(context, [one])} ${deaf ? 'hears nobody' : 'is heard by nobody'}` };
  },
  CUT,
);

/** Two that do not reach each other while both reach the rest: in one direction or in both. */
const asymmetric = laid(
  'cut',
  (context) => {
    const { prng, cluster } = context;
    const [one, ...rest] = order(context) as [number, ...number[]];
    const others = rest.slice(0, prng.int(1, Math.max(1, rest.length - 1)));
    const both = prng.chance(0.5);
    const directions = both ? cluster.network.between([one], others) : cluster.network.towards([one], others);
    return {
      directions,
      what: `${names(context, [one])} ${both ? 'and' : 'to'} ${names(context, others)} cut`,
    };
  },
  CUT,
);

/** Clients lose members that are well. */
const clientCut = laid(
  'cut',
  (context) => {
    const { prng, cluster } = context;
    const places = order(context);
    const lost = places.slice(0, prng.int(1, places.length - 1));
    const { clients } = cluster.network;
    const directions = prng.chance(0.6)
      ? cluster.network.between(lost, [clients])
      : cluster.network.towards(lost, [clients]);
    return { directions, what: `clients cut from ${names(context, lost)}` };
  },
  CUT,
);

/** Every path, the clients' too, or those of some members alone. */
function some(context: FaultContext): { directions: readonly Direction[]; what: string } {
  const { prng, cluster } = context;
  const all = [...cluster.places, cluster.network.clients];
  const places = order(context);
  const slow = places.slice(0, prng.int(1, places.length));
  const directions = prng.chance(0.5)
    ? cluster.network.between(slow, all)
    : cluster.network.towards(slow, all);
  return { directions, what: `paths of ${names(context, slow)}` };
}

const delay = laid('delayed', some, (prng) => ({ delayMs: prng.int(5, 250), jitterMs: prng.int(0, 250) }));
const loss = laid('lost', some, (prng) => ({ loss: prng.int(3, 40) / 100 }));
const duplicate = laid('duplicated', some, (prng) => ({ duplicate: prng.int(10, 60) / 100 }));
const reorder = laid('reordered', some, (prng) => ({
  reorder: prng.int(5, 50) / 100,
  delayMs: prng.int(0, 10),
}));
const slowLink = laid('delayed', some, (prng) => ({ bytesPerSecond: prng.int(15_000, 120_000) }));
/** Everything arrives, seconds later. */
const clog = laid('delayed', some, (prng) => ({ delayMs: prng.int(900, 3_000) }));
/** All of it at once, in measure: what a bad line is like. */
const storm = laid('lost', some, (prng) => ({
  loss: prng.int(2, 15) / 100,
  duplicate: prng.int(2, 15) / 100,
  reorder: prng.int(2, 25) / 100,
  delayMs: prng.int(1, 40),
  jitterMs: prng.int(1, 40),
}));

/** A path that comes and goes faster than anybody's timeout. */
const flapping: Fault = async (context) => {
  const { cluster, prng } = context;
  const [one, ...others] = order(context) as [number, ...number[]];
  context.note(`${names(context, [one])} comes and goes`);
  let packets = 0;
  for (let i = prng.int(3, 8); i > 0; i--) {
    const layer = await cluster.network.lay(cluster.network.between([one], others), { cut: true });
    try {
      await context.hold(prng.int(100, 900));
      packets += await layer.bitten('cut');
    } finally {
      await layer.remove();
    }
    await context.hold(prng.int(50, 600));
  }
  return packets === 0 ? undefined : `${packets} packets cut`;
};

export const NETWORK_FAULTS: Readonly<Record<string, Fault>> = {
  partition,
  shattered,
  'one-way': oneWay,
  asymmetric,
  flapping,
  'client-cut': clientCut,
  delay,
  loss,
  duplicate,
  reorder,
  'slow-link': slowLink,
  clog,
  storm,
};
