/** Draws a service with `configs`, its hosts, and the changes and mishaps that befall them. */
import type { Prng } from '@muster/base';
import type { ConfigSpec } from '../../../../../packages/supervisor/src/index.ts';
import { drawOutage, drawService, type Role, type Version } from '../scenario.ts';

/** What a value does to a check or to a program. */
export type Flaw =
  | 'none'
  | 'failsCheck'
  | 'hangsCheck'
  | 'failsToLoad'
  /** A program rejects it at a reload and serves on, as Prometheus does. */
  | 'failsToStart'
  | 'hangsLoading'
  | 'answersError'
  | 'crashesLate';

/** A value's text is this as JSON. */
export type Content = {
  /** The number of the write, which all values that were written together share. */
  readonly write: number;
  readonly flaw: Flaw;
};

/** `force` overrules refusals, and like `now` it has no trial. */
export type Write = {
  readonly type: 'write';
  readonly way: 'rollout' | 'now' | 'force' | 'direct';
  /** The flaw of the new value of each name. */
  readonly flaws: Readonly<Record<string, Flaw>>;
};

export type Event = { readonly atMs: number } & (
  | Write
  | { readonly type: 'rollback' }
  | { readonly type: 'registry'; readonly state: 'up' | 'refusing' | 'hanging' }
  /** A host that is stopped in order, or loses its power, boots again. */
  | { readonly type: 'crash' | 'restart' | 'canary' | 'Ctrl-C' | 'power cut'; readonly host: number }
);

export type Scenario = {
  readonly service: Version;
  readonly hosts: readonly ('run' | 'up')[];
  readonly events: readonly Event[];
  readonly lengthMs: number;
};

const DELIVERIES: readonly Pick<ConfigSpec, 'target' | 'reload'>[] = [
  { target: undefined, reload: undefined },
  { target: 'file', reload: undefined },
  { target: 'file', reload: { signal: 'SIGHUP' } },
  { target: 'file', reload: { command: 'reload' } },
];

export function drawScenario(prng: Prng): Scenario {
  const service = drawReader(prng);
  const hosts = Array.from({ length: prng.int(1, 3) }, () => prng.pick(['run', 'up'] as const));
  const lengthMs = prng.pick([40_000, 90_000, 200_000]);
  // Most services have values before they start.
  return drawEvents(prng, { service, hosts, lengthMs }, prng.chance(0.85));
}

/** Draws a program under `musterd run` that is no quick server: a job, a worker, either without its flag, a slow starter, or one that ignores reloads. */
export function drawRunScenario(prng: Prng): Scenario {
  const hosts = Array.from({ length: prng.int(1, 2) }, () => 'run' as const);
  return drawEvents(
    prng,
    { service: drawRunService(prng), hosts, lengthMs: prng.pick([90_000, 400_000]) },
    true,
  );
}

function drawRunService(prng: Prng): Version {
  const draw = (roles: Role[], behaviour: Partial<Version['behaviour']>): Version => {
    const service = drawReader(prng, roles);
    return { ...service, isFromFlags: true, behaviour: { ...service.behaviour, ...behaviour } };
  };
  const loadMs = prng.int(20_000, 150_000);
  switch (prng.pick(['job', 'worker', 'stray', 'slow', 'slow', 'deaf'] as const)) {
    case 'job':
      return draw(['migration'], { loadMs });
    case 'worker':
      return { ...draw(['worker'], {}), isExclusive: true, updateOrder: 'stop-first' };
    case 'stray':
      return {
        ...draw(['web'], { loadMs }),
        isExclusive: true,
        stray: prng.pick(['job', 'worker'] as const),
      };
    case 'slow':
      return {
        ...draw(['web', 'fixedPort'], { loadMs }),
        startPeriodMs: prng.pick([undefined, undefined, 160_000]),
      };
    case 'deaf':
      return draw(['web', 'fixedPort'], { ignoresReload: true });
  }
}

function drawEvents(
  prng: Prng,
  { service, hosts, lengthMs }: Omit<Scenario, 'events'>,
  hasValues: boolean,
): Scenario {
  const names = service.configs.flatMap(({ source }) => source);
  const first = hasValues ? [writeGoodValues(names, 0)] : [];
  const changes = Array.from({ length: prng.int(1, 5) }, () => drawChange(prng, service, names, lengthMs));
  const mishaps = Array.from({ length: prng.pick([0, 0, 1, 3]) }, (): Event => {
    const type = prng.pick(['crash', 'crash', 'restart', 'canary', 'Ctrl-C', 'power cut'] as const);
    // Most mishaps befall a change that is under way.
    const atMs = (prng.pick(changes)[0]?.atMs ?? 0) + prng.int(-3_000, prng.pick([5_000, 30_000]));
    return { atMs, type, host: prng.int(0, hosts.length - 1) };
  });

  const outage = drawOutage(prng, lengthMs) as Event[];
  const events = [...first, ...changes.flat(), ...mishaps, ...outage].filter(({ atMs }) => atMs < lengthMs);
  return { service, hosts, events, lengthMs };
}

export function writeGoodValues(names: readonly string[], atMs: number): Write & Event {
  return {
    atMs,
    type: 'write',
    way: 'direct',
    flaws: Object.fromEntries(names.map((name) => [name, 'none'])),
  };
}

function drawReader(prng: Prng, roles?: readonly Role[]): Version {
  const service = drawService(prng, [], roles);
  const configs = Array.from({ length: prng.pick([1, 1, 2]) }, (_, index) => ({
    source: [`c${index}`],
    check: 'check',
    ...prng.pick(DELIVERIES),
  })).map((entry, index) => ({ ...entry, target: entry.target && `${entry.target}${index}` }));
  const behaviour = {
    ...service.behaviour,
    flaw: 'none',
    answersError: false,
    isWrapped: false,
    exitMs: prng.pick([1, 300, 4_000]),
    connection: prng.pick(['none', 'none', 'request'] as const),
  } as const;
  return { ...service, isRefused: false, upstreams: [], configs, behaviour };
}

function drawChange(prng: Prng, service: Version, names: readonly string[], lengthMs: number): Event[] {
  const atMs = prng.int(prng.pick([3_000, 20_000, 20_000]), lengthMs - 1);
  const way = prng.pick(['rollout', 'rollout', 'now', 'force', 'direct', 'direct'] as const);
  const written = prng.chance(0.5) ? names : [prng.pick(names)];
  const flawed = prng.chance(0.5) ? prng.pick(written) : undefined;
  const flaw = prng.pick(listVisibleFlaws(service, way));
  const flaws = Object.fromEntries(written.map((name) => [name, name === flawed ? flaw : 'none']));

  const rollback: Event[] = prng.chance(0.25) ? [{ atMs: atMs + prng.int(1, 12_000), type: 'rollback' }] : [];
  return [{ atMs, type: 'write', way, flaws }, ...rollback];
}

/** Returns the flaws that a supervisor, or a trial, has a means to see. */
function listVisibleFlaws({ kind, stray, isFromFlags, health, scheme }: Version, way: Write['way']): Flaw[] {
  const flaws: Flaw[] = ['failsCheck', 'failsCheck', 'hangsCheck'];
  if (kind === 'job' || stray) return flaws;

  flaws.push('failsToLoad', isFromFlags ? 'failsToStart' : 'failsToLoad');
  if (health.readiness !== 'uptime') flaws.push('hangsLoading');
  if (kind === 'server' && scheme === 'http') flaws.push('answersError', 'answersError');
  if (way === 'rollout') flaws.push('crashesLate');
  return flaws;
}

export const readContent = ({ text }: { readonly text: string | undefined }): Content =>
  text === undefined ? { write: -1, flaw: 'none' } : JSON.parse(text);

/** Returns the first flaw among some values. One that a reload hides must not hide another. */
export function findFlaw(values: readonly { readonly text: string | undefined }[]): Flaw {
  const flaws = values.map((value) => readContent(value).flaw).filter((flaw) => flaw !== 'none');
  return flaws.find((flaw) => flaw !== 'failsToStart') ?? flaws[0] ?? 'none';
}
