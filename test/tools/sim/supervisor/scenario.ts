/** Draws an application, the behaviour of its programs, and what happens to it. */
import type { Prng } from '@muster/base';
import type { Dependency, RestartOptions, ServiceSpec } from '../../../../packages/supervisor/src/index.ts';

/** What a service is, beyond what its spec tells the supervisor. */
const ROLES = {
  web: { kind: 'server', isExclusive: false },
  sdk: { kind: 'self-registering', isExclusive: false },
  worker: { kind: 'worker', isExclusive: false },
  fixedPort: { kind: 'server', isExclusive: true },
  fixedId: { kind: 'server', isExclusive: true },
  lockedFolder: { kind: 'server', isExclusive: true },
  database: { kind: 'server', isExclusive: true },
  migration: { kind: 'job', isExclusive: true },
} as const;
export type Role = keyof typeof ROLES;
const ALL_ROLES = [...Object.keys(ROLES), 'web', 'web'] as readonly Role[];

export type Behaviour = {
  /** The time until the program works, or a job ends. */
  readonly loadMs: number;
  /** The program opens its port before it has loaded, as gunicorn does. */
  readonly opensPortEarly: boolean;
  /** A late flaw shows `flawMs` after the program has loaded. */
  readonly flaw: 'none' | 'failsToLoad' | 'hangsLoading' | 'crashesLate' | 'sickensLate';
  readonly flawMs: number;
  /** The program answers its home page with 500, although it passes its checks. */
  readonly answersError: boolean;
  /** The time from its signal to its exit, which is infinite if it ignores signals. */
  readonly exitMs: number;
  /** A wrapper such as npm exits at its signal, and leaves the server running. */
  readonly isWrapped: boolean;
  /** The program reads its files only at its start. */
  readonly ignoresReload?: boolean;
  /** What a client holds when the drain begins. Only a `request` and a `download` end by themselves. */
  readonly connection: 'none' | 'request' | 'download' | 'idle' | 'unanswered' | 'stream';
};

/** One version of a service. The supervisor sees only the `ServiceSpec`. */
export type Version = ServiceSpec & {
  readonly role: Role;
  /** What a program is that never opens its port, although its spec says `server`. */
  readonly stray?: 'job' | 'worker';
  /** Two programs of the service must never run side by side. */
  readonly isExclusive: boolean;
  readonly behaviour: Behaviour;
  /** The state of the version's rollout when its restart begins. Another host may have started that rollout. */
  readonly rollout?: 'running' | 'rolled-back' | undefined;
  /** The registry refuses the service's login. */
  readonly isRefused: boolean;
};

export type Event = { readonly atMs: number } & (
  | { readonly type: 'restart'; readonly version: Version; readonly options: RestartOptions }
  | { readonly type: 'stop'; readonly key: string }
  | { readonly type: 'registry'; readonly state: 'up' | 'refusing' | 'hanging' }
  | { readonly type: 'shutdown'; readonly cause: 'interrupt' | 'signal' }
  | { readonly type: 'second Ctrl-C' }
);

export type Scenario = { readonly services: readonly Version[]; readonly events: readonly Event[] };

export function drawScenario(prng: Prng): Scenario {
  const services: Version[] = [];
  const count = prng.int(1, 5);
  for (let index = 0; index < count; index++) services.push(drawService(prng, services));

  // Some of these runs end while the application starts, and some long after the last command.
  const lengthMs = prng.pick([300, 6_000, 40_000, 90_000, 90_000]);
  const events = [...drawCommands(prng, services, lengthMs), ...drawOutage(prng, lengthMs)];

  const atMs = prng.chance(0.15) ? lengthMs + 400_000 : prng.int(lengthMs / 3, lengthMs) - 100;
  events.push({ atMs, type: 'shutdown', cause: prng.pick(['interrupt', 'signal']) });
  if (prng.chance(0.2)) events.push({ atMs: atMs + prng.int(1, 12_000), type: 'second Ctrl-C' });
  return { services, events };
}

export function drawService(prng: Prng, earlier: readonly Version[], roles = ALL_ROLES): Version {
  const role = prng.pick(roles);
  const { kind, isExclusive } = ROLES[role];
  const name = `s${earlier.length}`;
  const key = `${role}${earlier.length}`;
  const readiness = kind !== 'job' && prng.chance(0.3) ? 'check' : findUsualReadiness(role);
  const drawSome = <T>(values: readonly T[]) => (prng.chance(0.25) ? prng.pick(values) : undefined);
  return {
    role,
    isExclusive,
    isRefused: prng.chance(0.03),
    behaviour: drawBehaviour(prng, role, readiness, 0.2),
    key,
    name,
    kind,
    command: key,
    directory: undefined,
    env: {},
    variables: {},
    environment: {},
    id: role === 'fixedId' ? key : undefined,
    port: role === 'fixedPort' ? 80 + earlier.length : undefined,
    scheme: role === 'database' ? 'tcp' : 'http',
    fields: { version: '0' },
    health: {
      readiness,
      intervalMs: 5_000,
      startIntervalMs: 1_000,
      retries: prng.int(1, 2),
      startLimitMs: 20_000,
    },
    // Calls may go in any direction, and so form cycles.
    upstreams: prng.chance(0.5) ? [{ service: `s${prng.int(0, 4)}`, port: 0, isListed: true }] : [],
    setsProxy: false,
    cacheFile: undefined,
    configs: [],
    trial: 'calls',
    replicas: isExclusive ? 1 : prng.int(1, 3),
    restart: kind === 'job' ? 'no' : prng.pick(['on-failure', 'on-failure', 'always', 'no']),
    dependsOn: earlier.filter(() => prng.chance(0.3)).map((needed) => drawDependency(prng, needed)),
    updateOrder: role === 'lockedFolder' ? 'stop-first' : undefined,
    stopSignal: drawSome(['SIGINT', 'SIGUSR1'] as const),
    lingerMs: drawSome([0, 2_000]),
    finishMs: drawSome([0, 4_000]),
    graceMs: drawSome([1_000, 20_000]),
  };
}

function findUsualReadiness(role: Role): ServiceSpec['health']['readiness'] {
  if (role === 'worker' || role === 'migration') return 'uptime';
  if (role === 'sdk') return 'check';
  return role === 'database' ? 'port' : 'answer';
}

function drawDependency(prng: Prng, { key, kind }: Version): Dependency {
  const strict = kind === 'job' ? 'service_completed_successfully' : 'service_healthy';
  return {
    key,
    condition: prng.chance(0.75) ? strict : 'service_started',
    isRequired: prng.chance(0.9),
    restarts: false,
  };
}

function drawBehaviour(prng: Prng, role: Role, readiness: string, flawedShare: number): Behaviour {
  // Without a port or a check, nothing shows that a program hangs, or is still loading after some seconds.
  const isOpaque = readiness === 'uptime' && role !== 'migration';
  const flaws: Behaviour['flaw'][] = ['failsToLoad', 'failsToLoad'];
  if (role !== 'migration') flaws.push('crashesLate');
  if (!isOpaque) flaws.push('hangsLoading');
  if (readiness === 'check') flaws.push('sickensLate');
  return {
    loadMs: prng.int(1, isOpaque ? 4_000 : prng.pick([200, 2_000, 12_000])),
    opensPortEarly: role !== 'sdk' && readiness !== 'port' && prng.chance(0.4),
    flaw: prng.chance(flawedShare) ? prng.pick(flaws) : 'none',
    flawMs: prng.int(1, prng.pick([2_000, 20_000])),
    answersError: prng.chance(0.1),
    exitMs: prng.pick([1, 1, 300, 4_000, 15_000, Number.POSITIVE_INFINITY]),
    isWrapped: prng.chance(0.2),
    connection: prng.pick(['none', 'none', 'none', 'request', 'download', 'idle', 'unanswered', 'stream']),
  };
}

function drawCommands(prng: Prng, services: readonly Version[], lengthMs: number): Event[] {
  let atMs = 0;
  let service = prng.pick(services);
  return Array.from({ length: prng.int(0, 6) }, (_, index): Event => {
    // An impatient user gives the next command for the same service before the last has ended.
    const isImpatient = index > 0 && prng.chance(0.3);
    atMs = isImpatient ? atMs + prng.int(1, 3_000) : prng.int(0, lengthMs);
    service = isImpatient ? service : prng.pick(services);
    if (prng.chance(isImpatient ? 0.4 : 0.1)) return { atMs, type: 'stop', key: service.key };

    const version = {
      ...service,
      isRefused: prng.chance(0.03),
      rollout: prng.chance(0.25)
        ? prng.pick(['running', 'running', 'running', 'rolled-back'] as const)
        : undefined,
      fields: { version: `${index + 1}` },
      replicas: prng.chance(0.2) ? prng.int(0, service.isExclusive ? 1 : 3) : service.replicas,
      behaviour: drawBehaviour(prng, service.role, service.health.readiness, 0.5),
    };
    const options = {
      timeoutMs: prng.pick([3_000, 15_000, 15_000, 30_000]),
      isCanary: prng.chance(version.rollout ? 0.5 : 0.02),
    };
    return { atMs, type: 'restart', version, options };
  });
}

export function drawOutage(prng: Prng, lengthMs: number): Event[] {
  if (!prng.chance(0.3)) return [];
  const atMs = prng.chance(0.2) ? 0 : prng.int(0, lengthMs);
  return [
    { atMs, type: 'registry', state: prng.pick(['refusing', 'hanging']) },
    { atMs: atMs + prng.pick([500, 8_000, 1_000_000]), type: 'registry', state: 'up' },
  ];
}
