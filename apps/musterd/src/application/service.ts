/** Turns one service of `muster.yaml` into a `ServiceSpec`. */
import { readFileSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parseEnv } from 'node:util';
import { orElse } from '@muster/base';
import { checkValue, NAME_FIELDS } from '@muster/contract';
import type { Environment, ServiceKind, ServiceSpec } from '@muster/supervisor';
import { escapeDollars, expand } from '../supervisor/references.ts';
import { buildSpec, RUN_FIELDS } from '../supervisor/run-options.ts';
import { type DependencyGraph, isAwaited } from './dependencies.ts';
import { readValues, type ServiceValues } from './fields.ts';
import { readHealthcheck } from './healthcheck.ts';
import { refuse } from './mistakes.ts';

/** A service with any of these variables has a login of its own, and inherits none of them. */
export const LOGIN_VARIABLE = /^MUSTER_(USER|CERT|KEY|(PASSWORD|TOKEN)(_FILE)?)$/;

/** Where the services come from. */
export type Source = {
  /** The path of `muster.yaml`. */
  readonly file: string;
  /** The environment of `up`. */
  readonly env: Environment;
  /** A lane that replaces those in the file. */
  readonly lane?: string | undefined;
};

/** Throws a `FieldError` for the first mistake. */
export function readService(
  key: string,
  fields: unknown,
  source: Source,
  graph: DependencyGraph,
): ServiceSpec {
  checkValue('', NAME_FIELDS.name, key);
  const values = readValues(fields, source.env);
  const directory = findDirectory(values, source);
  const { env, environment } = readVariables(values, directory, source);

  const given = Object.fromEntries(Object.entries(values).filter(([name]) => name in RUN_FIELDS));
  if (/^\d+$/.test(environment.PORT ?? '')) given.listenPort ??= Number(environment.PORT);
  if (source.lane) given.lane = source.lane;

  const health = values.healthcheck && readHealthcheck(values.healthcheck);
  if (health && hasPortCheck(values))
    refuse('healthcheck', 'expected only one of healthcheck, check, and health with a path');
  const kind = chooseKind(key, values, graph);

  const declaration = {
    key,
    name: values.name ?? key,
    kind,
    command: values.command,
    directory,
    env,
    environment,
    replicas: values.replicas ?? 1,
    restart: chooseRestart(values, kind),
    dependsOn: graph.get(key) ?? [],
    updateOrder: values.update_order,
    ...(health && { health }),
  };
  return buildSpec(declaration, given);
}

function chooseKind(key: string, values: ServiceValues, graph: DependencyGraph): ServiceKind {
  const { register, restart } = values;
  if (isAwaited(graph, key, 'service_completed_successfully')) {
    const because = `because another service waits for ${key} to complete`;
    if (register && register !== 'false') refuse('register', `expected false, ${because}`);
    if (restart === 'always' || restart === 'unless-stopped')
      refuse('restart', `expected no or on-failure, ${because}`);
    return 'job';
  }

  if (register === 'self') return 'self-registering';
  if (register !== 'false') return 'server';
  const isMeantToStay =
    values.healthcheck || hasPortCheck(values) || isAwaited(graph, key, 'service_healthy');
  return restart === 'no' && !isMeantToStay ? 'job' : 'worker';
}

function hasPortCheck({ check, health }: ServiceValues): boolean {
  return check !== undefined || String(health).startsWith('/');
}

function chooseRestart({ restart }: ServiceValues, kind: ServiceKind): ServiceSpec['restart'] {
  if (restart === undefined) return kind === 'job' ? 'no' : 'on-failure';
  return restart === 'unless-stopped' ? 'always' : restart;
}

function findDirectory({ directory = '.' }: ServiceValues, { file }: Source): string {
  const path = resolve(dirname(file), directory);
  if (!orElse(() => statSync(path).isDirectory(), false)) refuse('directory', `there is no folder ${path}`);
  return path;
}

function readVariables(
  values: ServiceValues,
  directory: string,
  source: Source,
): Pick<ServiceSpec, 'env' | 'environment'> {
  const fromFiles = (values.env_file ?? []).map((path) => readEnvFile(source.file, path));
  const environment: Record<string, string> = Object.assign({}, ...fromFiles, values.environment);

  const hasLogin = Object.keys(environment).some((name) => LOGIN_VARIABLE.test(name));
  const isInherited = ([name]: [string, unknown]) => !hasLogin || !LOGIN_VARIABLE.test(name);
  const env = Object.fromEntries(Object.entries(source.env).filter(isInherited));

  // The variables of Muster describe the instance and its login, as they do under `musterd run`.
  for (const [name, text] of Object.entries(environment)) {
    if (!name.startsWith('MUSTER_')) continue;
    const value = expand(`environment.${name}`, text, source);
    const isPath = value !== '' && /(_FILE|CERT|KEY)$/.test(name);
    env[name] = isPath ? resolve(directory, value) : value;
    environment[name] = escapeDollars(env[name]);
  }
  return { env, environment };
}

/** The values of such a file are not expanded. */
function readEnvFile(beside: string, path: string): Record<string, string> {
  const text = orElse(() => readFileSync(resolve(dirname(beside), path), 'utf8'), undefined);
  if (text === undefined) refuse('env_file', `cannot read ${path}`);
  return Object.fromEntries(
    Object.entries(parseEnv(text)).map(([name, value = '']) => [name, escapeDollars(value)]),
  );
}
