/** Which parts of what is not durable a cut is tried with. */
import type { Prng } from '@muster/base';
import { type Choice, type Part, SECTOR_BYTES, sectorsOf, type Unit } from './crash-disk.ts';
import type { NodeId, WriteOp } from './recording.ts';

/** Every subset of so few units is tried; of more, those that matter and some at random. */
const EXHAUSTIVE_UNITS = 4;
/** Of the units of one file, in order: each one alone, each one missing, each prefix. */
const SINGLED_OUT_MAX = 10;
/** Every subset of so few sectors. */
const EXHAUSTIVE_SECTORS = 3;
const PAGE_SECTORS: number = 4096 / SECTOR_BYTES;

/** Writes of one file that are torn at one point, and states with everything chosen at random. */
const TORN_MAX = 4;
const RANDOM = 3;

/** Files whose writes are also cut within a sector, as memory that keeps its content does: they have checksums. */
type CutAnywhere = (node: NodeId) => boolean;

/**
 * First of all that everything is lost. Then each file's units (and those of the directories, as one group) are varied
 * with everything else lost, and with everything else there; and all of them at random.
 */
export function* variants(
  volatile: readonly Unit[],
  prng: Prng,
  cutAnywhere: CutAnywhere,
): Generator<Choice> {
  yield new Map();
  if (volatile.length === 0) return;
  const all: Choice = new Map(volatile.map((unit) => [unit, 'all']));
  yield all;
  const groups = groupsOf(volatile);
  for (const group of groups) {
    const choices = isName(group[0] as Unit) ? subsets(group, prng) : ofFile(group, prng, cutAnywhere);
    for (const own of choices) {
      yield own;
      if (groups.length === 1) continue;
      const rest = new Map(all);
      for (const unit of group) rest.set(unit, own.get(unit) ?? 'none');
      yield rest;
    }
  }
  for (let i = 0; i < RANDOM; i++) yield randomChoice(volatile, prng);
}

function isName({ op }: Unit): boolean {
  return op.kind !== 'write' && op.kind !== 'truncate';
}

function groupsOf(volatile: readonly Unit[]): Unit[][] {
  const groups = new Map<number, Unit[]>();
  for (const unit of volatile) {
    const group = isName(unit) ? 0 : unit.op.node;
    groups.set(group, [...(groups.get(group) ?? []), unit]);
  }
  return [...groups.values()];
}

/** Units whole or not at all. */
function* subsets(units: readonly Unit[], prng: Prng): Generator<Map<Unit, Part>> {
  const chosen = (there: (i: number) => boolean) =>
    new Map<Unit, Part>(units.filter((_, i) => there(i)).map((unit) => [unit, 'all']));
  if (units.length <= EXHAUSTIVE_UNITS) {
    for (let mask = 1; mask < 2 ** units.length; mask++) yield chosen((i) => (mask >> i) % 2 === 1);
    return;
  }
  const picked = prng.shuffle(units.map((_, i) => i)).slice(0, SINGLED_OUT_MAX);
  for (const one of picked) {
    yield chosen((i) => i === one);
    yield chosen((i) => i !== one);
    yield chosen((i) => i < one);
  }
}

/** Subsets of the writes of a file, and some of the writes torn, those before there and those behind lost, or not. */
function* ofFile(units: readonly Unit[], prng: Prng, cutAnywhere: CutAnywhere): Generator<Map<Unit, Part>> {
  yield* subsets(units, prng);
  const writes = units.filter((unit) => unit.op.kind === 'write');
  const torn = writes.length <= TORN_MAX ? writes : prng.shuffle([...writes]).slice(0, TORN_MAX);
  for (const unit of torn) {
    const before = units.slice(0, units.indexOf(unit));
    const behind = units.slice(units.indexOf(unit) + 1);
    const parts = tornParts(unit.op as WriteOp, prng);
    if (cutAnywhere(unit.op.node)) parts.push(...cutParts(unit.op as WriteOp, prng));
    for (const part of parts) {
      yield new Map<Unit, Part>([...before.map((u) => [u, 'all'] as const), [unit, part]]);
      if (behind.length === 0) continue;
      yield new Map<Unit, Part>([...units.map((u) => [u, 'all'] as const), [unit, part]]);
    }
  }
}

function tornParts(op: WriteOp, prng: Prng): Part[] {
  const count = sectorsOf(op);
  const parts: Part[] = ['size'];
  if (count <= EXHAUSTIVE_SECTORS) {
    for (let mask = 1; mask < 2 ** count - 1; mask++)
      parts.push({ sectors: Array.from({ length: count }, (_, i) => (mask >> i) % 2 === 1) });
    return parts;
  }
  const sectors = (there: (i: number) => boolean) =>
    parts.push({ sectors: Array.from({ length: count }, (_, i) => there(i)) });
  const middle = prng.int(1, count - 2);
  sectors((i) => i < 1);
  sectors((i) => i < middle);
  sectors((i) => i < count - 1);
  sectors((i) => i >= 1);
  sectors((i) => i >= middle);
  sectors((i) => i !== middle);
  sectors((i) => i % 2 === 0);
  const random = Array.from({ length: count }, () => prng.chance(0.5));
  sectors((i) => random[i] as boolean);
  if (count <= PAGE_SECTORS) return parts;
  const first = Math.floor(op.offset / SECTOR_BYTES);
  const pages = Math.ceil((first + count) / PAGE_SECTORS) - Math.floor(first / PAGE_SECTORS);
  const page = (i: number) => Math.floor((first + i) / PAGE_SECTORS) - Math.floor(first / PAGE_SECTORS);
  const one = prng.int(0, pages - 1);
  sectors((i) => page(i) === one);
  sectors((i) => page(i) !== one);
  sectors((i) => page(i) >= one);
  return parts;
}

function cutParts({ data }: WriteOp, prng: Prng): Part[] {
  const half = Math.ceil(data.length / 2);
  return [
    { bytes: prng.int(1, half) },
    { bytes: prng.int(half, Math.max(half, data.length - 2)) },
    { bytes: data.length - 1 },
  ];
}

function randomChoice(volatile: readonly Unit[], prng: Prng): Choice {
  const choice = new Map<Unit, Part>();
  const likely = prng.pick([0.2, 0.5, 0.8]);
  for (const unit of volatile) {
    if (unit.op.kind === 'write' && prng.chance(0.25)) choice.set(unit, prng.pick(tornParts(unit.op, prng)));
    else choice.set(unit, prng.chance(likely) ? 'all' : 'none');
  }
  return choice;
}
