/** Turns one service, of `muster.yaml` or of a command line, into a `ServiceSpec`. */
import { realpathSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { orElse } from '@muster/base';
import { checkValue, FieldError, NAME_FIELDS } from '@muster/services';
import { type ServiceKind, type ServiceSpec, spellField } from '@muster/supervisor';
import { listConfigCommands } from '../supervisor/launch.ts';
import {
  escapeDollars,
  expand,
  listVariables,
  PORT_PLACEHOLDER,
  type VariableScope,
} from '../supervisor/references.ts';
import type { DependencyCondition, DependencyGraph } from './dependencies.ts';
import { convertToMs, type ServiceValues, VARIABLE_FIELDS } from './fields.ts';
import { readHealthcheck } from './healthcheck.ts';
import { refuse } from './mistakes.ts';
import { type DeclarationSite, resolvePath } from './origin.ts';
import { buildSpec } from './spec.ts';
import { readValues } from './values.ts';
import { listTexts, readServiceVariables, refuseVariable, selectTexts, type Variables } from './variables.ts';

/** A service with any of these variables has a login of its own, and inherits none of them. */
export const LOGIN_VARIABLE = /^MUSTER_(USER|CERT|KEY|(PASSWORD|TOKEN)(_FILE)?)$/;

/** Where the services of an application come from. */
export type ApplicationSource = DeclarationSite & { readonly file: string };

/** A service, with what the checks across services need to name the cause of a mistake. */
export type DeclaredService = {
  /** What the supervisor runs. */
  readonly spec: ServiceSpec;
  /** The variables of `spec.environment`, with their places. */
  readonly variables: Variables;
  /** Whether the variable `PORT` has fixed the port, and not a field. */
  readonly hasPortVariable: boolean;
};

/** What all services of a file have in common. */
type Project = {
  /** The dependencies of each service. */
  readonly graph: DependencyGraph;
  /** The conditions for which others wait, by the key of each service. */
  readonly awaited: ReadonlyMap<string, ReadonlySet<DependencyCondition>>;
  /** The variables of `.env`. */
  readonly dotEnv: Variables;
  /** Those and the variables of `up`. */
  readonly scope: VariableScope;
};

/** Reads a service of the file. Throws what `listFieldErrors` takes. */
export function readService(
  key: string,
  fields: unknown,
  source: ApplicationSource,
  project: Project,
): DeclaredService {
  checkValue('', NAME_FIELDS.name, key);
  return declareService(key, readValues(fields, project.scope), source, project);
}

/** Throws a `FieldError` if the values do not fit together. */
export function declareService(
  key: string,
  values: ServiceValues,
  source: DeclarationSite,
  { graph, awaited, dotEnv, scope }: Project,
): DeclaredService {
  const isFromFlags = source.file === undefined;
  const directory = findDirectory(values, source);
  const variables = readServiceVariables(values, scope, source);
  const { env, environment } = applyMusterVariables(variables, directory, scope, source);

  const given = Object.fromEntries(Object.entries(values).filter(([name]) => name in VARIABLE_FIELDS));
  const port = given.listenPort === undefined ? readPortVariable(variables, scope) : undefined;
  if (port !== undefined) given.listenPort = port;
  if (source.lane) given.lane = source.lane;

  const health = values.healthcheck && readHealthcheck(values.healthcheck);
  if (health && hasPortCheck(values))
    refuse('healthcheck', 'expected only one of healthcheck, check, and health with a path');
  const kind = chooseKind(key, values, awaited.get(key));
  checkKind(kind, values, isFromFlags);
  const { configs } = values;

  const configCommands = listConfigCommands({ configs }).map(([, command]) => command);
  const commands = [values.command, health?.test?.command ?? [], ...configCommands];
  const texts = [...commands.flat(), ...Object.values(environment)];
  const named = new Set(texts.flatMap(listVariables));

  const declaration = {
    key,
    name: values.name ?? key,
    kind,
    command: values.command,
    directory,
    env,
    environment,
    dotEnv: selectTexts(dotEnv, named),
    configs,
    replicas: values.replicas ?? 1,
    restart: chooseRestart(values, kind === 'job' || isFromFlags),
    dependsOn: graph.get(key) ?? [],
    updateOrder: values.worker ? 'stop-first' : values.update_order,
    startPeriodMs: convertToMs(values.start_period),
    isFromFlags,
    ...(health && { health }),
  };
  try {
    return { spec: buildSpec(declaration, given), variables, hasPortVariable: port !== undefined };
  } catch (error) {
    if (error instanceof FieldError) blameVariable(error, variables);
    throw error;
  }
}

/** If the error is about one of the service's variables, such as `MUSTER_WEIGHT`, this throws it anew with the variable's place. */
function blameVariable({ expected }: FieldError, variables: Variables): void {
  const [, name = ''] = / from (MUSTER_\w+)/.exec(expected) ?? [];
  const variable = variables.get(name);
  if (variable) refuseVariable(name, variable, `expected ${expected}`);
}

/** Returns the number in the service's own variable `PORT`, unless that depends on the instance. */
function readPortVariable(variables: Variables, scope: VariableScope): number | undefined {
  const variable = variables.get('PORT');
  if (!variable) return undefined;

  const lookUp = (name: string) => (name === 'PORT' ? PORT_PLACEHOLDER : scope.lookUp(name));
  const value = orElse(() => expand('PORT', variable.text, { lookUp }), '');
  if (!/^\d+$/.test(value)) return undefined;

  if (Number(value) > 65_535) refuseVariable('PORT', variable, 'expected a port of at most 65535');
  return Number(value);
}

function chooseKind(
  key: string,
  values: ServiceValues,
  awaited: ReadonlySet<DependencyCondition> | undefined,
): ServiceKind {
  const { register, restart } = values;
  if (awaited?.has('service_completed_successfully')) {
    const because = `because another service waits for ${key} to complete`;
    if (values.worker) refuse('worker', `expected false, ${because}`);
    if (register && register !== 'false') refuse('register', `expected false, ${because}`);
    if (restart === 'always' || restart === 'unless-stopped')
      refuse('restart', `expected no or on-failure, ${because}`);
    return 'job';
  }

  if (values.job) return 'job';
  if (values.worker) return 'worker';
  if (register === 'self') return 'self-registering';
  if (register !== 'false') return 'server';
  const isMeantToStay = values.healthcheck || hasPortCheck(values) || awaited?.has('service_healthy');
  return restart === 'no' && !isMeantToStay ? 'job' : 'worker';
}

/** Throws for a field that contradicts `job` or `worker`. */
function checkKind(kind: ServiceKind, values: ServiceValues, isFromFlags: boolean): void {
  const { job, worker, register = 'false', restart } = values;
  if (!job && !worker) return;

  const beside = `beside ${spellField({ isFromFlags }, kind, true)}`;
  if (job && worker) refuse('worker', `a program cannot be one ${beside}`);
  if (register !== 'false') refuse('register', `expected false ${beside}`);
  if (worker && values.update_order === 'start-first')
    refuse('update_order', `expected stop-first ${beside}`);
  if (job && (restart === 'always' || restart === 'unless-stopped'))
    refuse('restart', `expected no or on-failure ${beside}`);
}

function hasPortCheck({ check, health }: ServiceValues): boolean {
  return check !== undefined || String(health).startsWith('/');
}

function chooseRestart({ restart }: ServiceValues, runsOnce: boolean): ServiceSpec['restart'] {
  if (restart === undefined) return runsOnce ? 'no' : 'on-failure';
  return restart === 'unless-stopped' ? 'always' : restart;
}

function findDirectory({ directory }: ServiceValues, source: DeclarationSite): string | undefined {
  if (directory === undefined && source.file === undefined) return undefined;

  const path = resolvePath(source, directory ?? '.');
  if (!orElse(() => statSync(path).isDirectory(), false)) refuse('directory', `there is no folder ${path}`);
  // A program that crashes comes back from the same release, even if a link leads to another by then.
  return realpathSync(path);
}

function applyMusterVariables(
  variables: Variables,
  directory: string | undefined,
  scope: VariableScope,
  source: DeclarationSite,
): Pick<ServiceSpec, 'env' | 'environment'> {
  const environment = listTexts(variables);

  const hasLogin = Object.keys(environment).some((name) => LOGIN_VARIABLE.test(name));
  const isInherited = ([name]: [string, unknown]) => !hasLogin || !LOGIN_VARIABLE.test(name);
  const env = Object.fromEntries(Object.entries(source.env).filter(isInherited));

  // The variables of Muster describe the instance and its login, as those of `musterd` itself do.
  for (const [name, text] of Object.entries(environment)) {
    if (!name.startsWith('MUSTER_')) continue;
    const value = expand(`environment.${name}`, text, scope);
    const isPath = value !== '' && /(_FILE|CERT|KEY)$/.test(name);
    env[name] = isPath ? resolve(directory ?? '.', value) : value;
    environment[name] = escapeDollars(env[name]);
  }
  return { env, environment };
}
