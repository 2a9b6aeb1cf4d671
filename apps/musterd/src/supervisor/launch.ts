/** Turns a `ServiceSpec` into the words and the variables with which one instance is started. */
import { addProxyVariables } from '@muster/proxy/variables';
import type { CommandLine, Environment, ServiceSpec } from '@muster/supervisor';
import { formatUpstreamVariables } from '../proxy/options.ts';
import {
  createScope,
  expand,
  expandScript,
  fillTemplate,
  listVariables,
  type Ports,
  type Scope,
} from './references.ts';

/** The proxy's port for each called service. The port that leads to any service is under `ALL_SERVICES`. */
export type ProxyPorts = ReadonlyMap<string, number>;
export const ALL_SERVICES = '*';

/** A script that matches has more than one simple command, or begins with something that `exec` cannot run. */
const NEEDS_SHELL = /[;&|()\n]|^\s*(\w+=|(exec|exit|[.!:])(\s|$))/;

type LaunchContext = {
  /** The instance's id. */
  readonly id: string;
  /** The port on which the program is to listen. */
  readonly port: number;
  /** The variables that the program inherits. */
  readonly env: Environment;
  /** Returns the proxy's port for a service, or for `ALL_SERVICES`. */
  findPort(service: string): number;
};

export type LaunchPlan = {
  /** The program and its arguments. */
  readonly command: readonly string[];
  /** The same for the command that checks the program's health, if the service has one. */
  readonly test: readonly string[] | undefined;
  /** The variables of both. */
  readonly env: Environment;
};

/** Never throws for a spec that has passed `checkLaunch`, even if a variable has gone since, as in the terminal of `exec`. */
export function planLaunch(spec: ServiceSpec, context: LaunchContext): LaunchPlan {
  return expandSpec(spec, context, { isLenient: true });
}

/** Throws a `FieldError` for a placeholder that cannot be expanded. Calls `findPort` for each service that any launch may need. */
export function checkLaunch(spec: ServiceSpec, findPort: Ports['findPort']): void {
  const context = { id: spec.key, port: 0, findPort, env: spec.env };
  expandSpec(spec, context, { onUnused: (template) => fillTemplate('', template, context) });
}

function expandSpec(spec: ServiceSpec, context: LaunchContext, rules: Omit<Scope, 'lookUp'>): LaunchPlan {
  const { test } = spec.health;
  const provided = listProvidedVariables(spec, context);
  const outerScope = { ...createScope(provided, spec.dotEnv), ...rules };

  const env = { ...provided };
  for (const [name, text] of Object.entries(spec.environment))
    env[name] = expand(`environment.${name}`, text, outerScope, context);

  // A shell gets the values from `.env` as variables, so that it never takes a part of a password for its own syntax.
  const scripts = [spec.command, test?.command].filter((command) => typeof command === 'string');
  for (const name of scripts.flatMap(listVariables)) {
    const template = outerScope.lookUp(name);
    if (template !== undefined) env[name] ??= fillTemplate('command', template, context);
  }

  const scope = { ...createScope(env, spec.dotEnv), ...rules };
  return {
    command: expandCommand('command', spec.command, scope, context),
    test: test && expandCommand('healthcheck.test', test.command, scope, context),
    env,
  };
}

/** Returns the variables that a program gets besides those of its own `environment`. */
function listProvidedVariables(
  spec: ServiceSpec,
  { id, port, env, findPort }: LaunchContext,
): NodeJS.ProcessEnv {
  const provided: NodeJS.ProcessEnv = { ...env, ...spec.variables, PORT: String(port) };
  // The SDK names this instance when it answers for a configuration.
  if (spec.kind === 'server' && id) provided.MUSTER_INSTANCE = `${spec.name}/${id}`;
  if (spec.kind === 'self-registering' || spec.kind === 'worker') provided.MUSTER_ID = id;

  for (const { service, isListed } of spec.upstreams)
    if (isListed) Object.assign(provided, formatUpstreamVariables(service, findPort(service)));
  return spec.setsProxy ? addProxyVariables(provided, findPort(ALL_SERVICES)) : provided;
}

function expandCommand(field: string, command: CommandLine, scope: Scope, ports: Ports): readonly string[] {
  if (typeof command !== 'string') return command.map((word) => expand(field, word, scope, ports));

  // A shell that stays would take the program's signals, and hide the signal that ends the program.
  const exec = NEEDS_SHELL.test(command.trim()) ? '' : 'exec ';
  return ['/bin/sh', '-c', exec + expandScript(field, command, ports)];
}
