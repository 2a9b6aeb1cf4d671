import type { Environment } from '@muster/base';
import type { InstancePut } from '@muster/contract';

/** The name of a signal, such as `SIGTERM`. */
export type Signal = `SIG${string}`;

/** A text is run by the shell, and a list of words is run directly. */
export type CommandLine = string | readonly string[];

/** A service, as `muster.yaml` or the command line of `musterd run` declares it. It is plain data, with its defaults filled in. */
export type ServiceSpec = {
  /** The service's key in the file, by which commands and `depends_on` name it. */
  readonly key: string;
  /** The name under which its instances are registered. */
  readonly name: string;
  /** What the program does, and who registers it. */
  readonly kind: ServiceKind;
  /** Whether a command line has declared it, so that advice names flags and not fields. */
  readonly isFromFlags?: boolean;

  /** The program. Placeholders such as `${PORT}` are expanded for each instance. */
  readonly command: CommandLine;
  /** The program's working folder. The default is that of the supervisor. */
  readonly directory: string | undefined;
  /** The variables that the program inherits. They also choose the registry and the login. */
  readonly env: Environment;
  /** The `MUSTER_*` variables that describe the instance to the program. `undefined` removes an inherited variable. */
  readonly variables: Environment;
  /** The variables that the service sets itself. Placeholders are expanded for each instance. */
  readonly environment: Readonly<Record<string, string>>;
  /** The values from the project's `.env` that the placeholders name. The program does not inherit them. */
  readonly dotEnv?: Readonly<Record<string, string>>;

  /** A fixed id for the instance. By default each instance gets a random id. */
  readonly id: string | undefined;
  /** A fixed port on which the program listens. By default each instance gets a free port. */
  readonly port: number | undefined;
  /** What the program speaks, such as `http`, `grpc` or `tcp`. */
  readonly scheme: string;
  /** The fields of the registration, such as the version and the zone. */
  readonly fields: InstancePut;
  /** How the supervisor learns that an instance is ready, and that it stays healthy. */
  readonly health: HealthSpec;
  /** The time that a start may take. By default `StartTime` decides. */
  readonly startPeriodMs?: number | undefined;

  /** The services that the program calls through ports of the proxy. */
  readonly upstreams: readonly UpstreamSpec[];
  /** Whether the program gets `http_proxy` and the like, so that it can call any service by name. */
  readonly setsProxy: boolean;
  /** The file in which the proxy keeps the instances of the called services. */
  readonly cacheFile: string | undefined;

  /** The configurations that the program gets as files or as variables. */
  readonly configs: readonly ConfigSpec[];
  /** With `health`, the supervisor gives the trial of a configuration no evidence of the program's answers, and holds no change for lack of it. */
  readonly trial: 'calls' | 'health';

  /** The number of instances. */
  readonly replicas: number;
  /** After which endings the program is started again. */
  readonly restart: 'no' | 'on-failure' | 'always';
  /** The services that must be ready before this one starts, and that stop after it. */
  readonly dependsOn: readonly Dependency[];
  /** Whether a restart starts the new instance or stops the old one first. By default `planRestart` decides. */
  readonly updateOrder: 'start-first' | 'stop-first' | undefined;

  /** The signal that stops the program. The default is that of the `Stop`. */
  readonly stopSignal: Signal | undefined;
  /** How long the program keeps serving after its callers were told of a stop. By default the SDK decides. */
  readonly lingerMs: number | undefined;
  /** How long the signal then waits for connections to end. `deadlines.ts` has the defaults. */
  readonly finishMs: number | undefined;
  /** How long after its signal the program is killed. `deadlines.ts` has the defaults. */
  readonly graceMs: number | undefined;
};

export type ServiceKind =
  /** The program listens on a port, and the supervisor registers it. */
  | 'server'
  /** The program listens on a port, and registers and drains itself with the SDK. */
  | 'self-registering'
  /** The program takes no calls, and runs until it is stopped. */
  | 'worker'
  /** The program takes no calls, and runs to its end, as a migration does. */
  | 'job';

export type HealthSpec = {
  /** What shows that a new instance is ready. */
  readonly readiness: /** The program has answered a request, and not with 503. */
    | 'answer'
    /** The program's port is open. */
    | 'port'
    /** The service's own check passes. */
    | 'check'
    /** The program has neither a port nor a check, and has lasted some seconds. */
    | 'uptime';
  /** A command that is the check, and exits with 0 while the program is healthy. Without it, `fields.check` or the open port is the check. */
  readonly test?: { readonly command: CommandLine; readonly timeoutMs: number };
  /** The time between two checks of an instance that has been ready. */
  readonly intervalMs: number;
  /** The time between two checks before that. */
  readonly startIntervalMs: number;
  /** This many failed checks in a row make a ready instance unhealthy. */
  readonly retries: number;
  /** An instance that is not ready this long after its start is unhealthy, unless `StartTime` knows better. */
  readonly startLimitMs: number;
};

export type UpstreamSpec = {
  /** The name of the called service. */
  readonly service: string;
  /** The port of the proxy that leads there, or 0 for any free port. */
  readonly port: number;
  /** Whether `upstream` lists the service, so that the program gets `NAME_URL`. Otherwise only a placeholder names it. */
  readonly isListed: boolean;
};

/** An entry of `configs`. */
export type ConfigSpec = {
  /** The names of the configurations. A later one lies over an earlier one. */
  readonly source: readonly string[];
  /** The name of the file in the instance's folder. Without it, the value becomes variables. */
  readonly target: string | undefined;
  /** A command that exits with 0 if the program can use a candidate. */
  readonly check: CommandLine | undefined;
  /** What makes the program read the file again. Without it, a change replaces the instance. */
  readonly reload: { readonly signal: Signal } | { readonly command: CommandLine } | undefined;
};

/** An entry of `depends_on`, as in the Compose Specification. */
export type Dependency = {
  /** The key of the service that is needed. */
  readonly key: string;
  /** What all replicas of that service must have reached. */
  readonly condition: 'service_started' | 'service_healthy' | 'service_completed_successfully';
  /** Whether the failure of that service keeps the dependent service from starting. */
  readonly isRequired: boolean;
  /** Whether `musterd restart` of that service also restarts the dependent service. */
  readonly restarts: boolean;
};

/** Spells a field as the service's owner would write it: as `--stop-signal SIGINT`, or as `stop_signal: SIGINT`. */
export function spellField(
  { isFromFlags }: Pick<ServiceSpec, 'isFromFlags'>,
  field: string,
  value?: string | true,
): string {
  if (!isFromFlags) return value === undefined ? `\`${field}\`` : `\`${field}: ${value}\``;

  const flag = `--${field.replaceAll('_', '-')}`;
  return typeof value === 'string' ? `${flag} ${value}` : flag;
}

/** Tells the owner of a program that opens no port what it needs. */
export function adviseKinds(spec: ServiceSpec): string {
  return `If it opens no port, give it ${spellField(spec, 'worker', true)}, or ${spellField(spec, 'job', true)} if it runs to its end`;
}

export const speaksHttp = ({ scheme }: Pick<ServiceSpec, 'scheme'>): boolean =>
  /^(https?|wss?|h2c|grpcs?)$/.test(scheme);

export const takesCalls = ({ kind }: Pick<ServiceSpec, 'kind'>): boolean =>
  kind === 'server' || kind === 'self-registering';
