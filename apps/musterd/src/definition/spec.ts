/** Completes a `ServiceSpec` with the fields that variables can set too, and with what follows from them. */

import type { Environment } from '@muster/base';
import { resolveLane } from '@muster/cli/command-line';
import { type InstancePut, parseDurationMs, parseUrlPort } from '@muster/contract';
import {
  checkValues,
  formatFieldText,
  formatVariable,
  INSTANCE_FIELDS,
  NAME_FIELDS,
  parseRegistration,
  REGISTRATION_FIELDS,
  readVariables,
} from '@muster/services';
import {
  DEADLINES,
  type HealthSpec,
  type ServiceSpec,
  speaksHttp,
  takesCalls,
  type UpstreamSpec,
} from '@muster/supervisor';
import { endpoints } from '../client/project.ts';
import { parseUpstreams } from '../proxy/options.ts';
import { ALL_SERVICES, checkLaunch } from '../supervisor/launch.ts';
import { parseSignal } from '../supervisor/signals.ts';
import { convertToMs, VARIABLE_FIELDS } from './fields.ts';

/** These hold for whatever else the program registers or calls. The others describe only the instance of `run`. */
const INHERITED = ['namespace', 'address', 'zone', 'version', 'lane'];
/** A parsed URL no longer shows a port that is the default of its scheme. */
const HAS_PORT = /^[^/]+\/\/[^/?#]*:\d+(?:[/?#]|$)/;

/** The members of a `ServiceSpec` that do not come from `VARIABLE_FIELDS`. */
type Declaration = Pick<ServiceSpec, 'name' | 'kind' | 'command' | 'environment' | 'env'> &
  Partial<
    Pick<
      ServiceSpec,
      | 'key'
      | 'directory'
      | 'dotEnv'
      | 'configs'
      | 'replicas'
      | 'restart'
      | 'dependsOn'
      | 'updateOrder'
      | 'health'
      | 'startPeriodMs'
      | 'isFromFlags'
    >
  >;

/** The checked values of `VARIABLE_FIELDS`, which explains each. */
type VariableValues = Record<string, unknown> & {
  id?: string;
  listenPort?: number;
  scheme?: string;
  linger?: number;
  finish?: number;
  stop_signal?: string;
  stop_grace_period?: number | string;
  upstream?: string[];
  proxy?: boolean;
  cacheFile?: string;
  trial?: ServiceSpec['trial'];
};

/** Takes the variables of `VARIABLE_FIELDS` from this process, because the SDK would add them to each registration. */
export function clearVariables(): void {
  for (const [name, field] of Object.entries(VARIABLE_FIELDS))
    delete process.env[formatVariable(name, field)];
}

/**
 * `given` has valid values of `VARIABLE_FIELDS`, or a path under `health`, and the
 * `MUSTER_*` variables supply the others. Throws a `FieldError` if the values do not fit together.
 */
export function buildSpec(declaration: Declaration, given: Record<string, unknown>): ServiceSpec {
  checkValues(NAME_FIELDS, { name: declaration.name });
  const values = completeValues(given, declaration.env);
  const fields: InstancePut = Object.fromEntries(
    Object.entries(values).filter(([name]) => name in INSTANCE_FIELDS),
  );
  const port = values.listenPort ?? findFixedPort(fields);
  const scheme = values.scheme ?? inferScheme(fields, port);

  const spec: ServiceSpec = {
    key: declaration.name,
    directory: undefined,
    variables: formatVariables(declaration, values),
    id: values.id,
    port,
    scheme,
    fields,
    health: planHealth({ ...declaration, scheme, fields }),
    upstreams: parseUpstreams(values.upstream).map((upstream) => ({ ...upstream, isListed: true })),
    setsProxy: values.proxy ?? false,
    cacheFile: values.cacheFile,
    configs: [],
    trial: values.trial ?? 'calls',
    replicas: 1,
    restart: 'no',
    dependsOn: [],
    updateOrder: undefined,
    stopSignal: parseSignal(values.stop_signal ?? ''),
    lingerMs: convertToMs(values.linger),
    finishMs: convertToMs(values.finish),
    graceMs: convertToMs(values.stop_grace_period),
    ...declaration,
  };
  return { ...spec, upstreams: listUpstreams(spec) };
}

function completeValues(given: Record<string, unknown>, env: Environment): VariableValues {
  const { health, ...others } = given;
  const isPath = String(health).startsWith('/');
  const explicit = isPath ? { ...others, check: { ...(others.check as object), http: health } } : given;

  const values: VariableValues = {
    ...readVariables(VARIABLE_FIELDS, env, explicit, endpoints()),
    ...explicit,
  };
  if (values.lane) values.lane = resolveLane(values.lane as string);
  return values;
}

function formatVariables({ kind }: Declaration, values: VariableValues): Environment {
  const passed = kind === 'self-registering' ? Object.keys(REGISTRATION_FIELDS) : INHERITED;
  const variables: Record<string, string | undefined> = {};
  for (const [name, field] of Object.entries(VARIABLE_FIELDS)) {
    const isPassed = name in values && passed.includes(name);
    variables[formatVariable(name, field)] = isPassed ? formatFieldText(values[name]) : undefined;
  }
  return variables;
}

function findFixedPort({ port, url = '' }: InstancePut): number | undefined {
  return port ?? (HAS_PORT.test(url) ? parseUrlPort(url) : undefined);
}

/** A URL with another port than the program's may be that of a proxy, which ends TLS. */
function inferScheme({ url = '' }: InstancePut, port: number | undefined): string {
  const isProgramsUrl = port !== undefined && port === parseUrlPort(url);
  return isProgramsUrl ? new URL(url).protocol.replace(':', '') : 'http';
}

function planHealth(spec: Pick<ServiceSpec, 'kind' | 'scheme' | 'fields'>): HealthSpec {
  // The check is for the program's own port, which is not known yet.
  const { ttlSeconds } = parseRegistration({ ...spec.fields, url: 'http://localhost' });
  const interval = spec.fields.check?.interval;
  const intervalMs = interval === undefined ? undefined : parseDurationMs(String(interval));
  return {
    readiness: chooseReadiness(spec),
    intervalMs: intervalMs ?? (ttlSeconds * 1000) / 3,
    startIntervalMs: intervalMs ?? DEADLINES.start.checkEveryMs,
    // The check itself counts its `failures`.
    retries: 1,
    startLimitMs: DEADLINES.start.limitMs,
  };
}

function chooseReadiness(spec: Pick<ServiceSpec, 'kind' | 'scheme' | 'fields'>): HealthSpec['readiness'] {
  if (spec.fields.check || spec.kind === 'self-registering') return 'check';
  if (!takesCalls(spec)) return 'uptime';
  return speaksHttp(spec) ? 'answer' : 'port';
}

/** Returns the listed upstreams and those that a placeholder names. A trial launch finds the latter, and any bad placeholder too. */
function listUpstreams(spec: ServiceSpec): UpstreamSpec[] {
  const upstreams = [...spec.upstreams];
  const findPort = (service: string) => {
    const isKnown = service === ALL_SERVICES || upstreams.some((known) => known.service === service);
    if (isKnown) return 0;

    checkValues(NAME_FIELDS, { name: service });
    upstreams.push({ service, port: 0, isListed: false });
    return 0;
  };
  checkLaunch(spec, findPort);
  return upstreams;
}
