/** Turns a `ServiceSpec` into the words and the variables with which one instance is started. */
import { existsSync } from 'node:fs';
import type { Environment } from '@muster/base';
import { addProxyVariables } from '@muster/proxy/variables';
import type { CommandLine, ServiceSpec } from '@muster/supervisor';
import { formatUpstreamVariables } from '../proxy/options.ts';
import {
  createScope,
  expand,
  expandScript,
  fillTemplate,
  type InstancePorts,
  listVariables,
  type VariableScope,
} from './references.ts';

/** The proxy's port for each called service. The port that leads to any service is under `ALL_SERVICES`. */
export type ProxyPorts = ReadonlyMap<string, number>;
export const ALL_SERVICES = '*';

/** A script that matches has more than one simple command, or begins with something that `exec` cannot run. */
const NEEDS_SHELL = /[;&|()\n]|^\s*(\w+=|(exec|exit|[.!:])(\s|$))/;

/** Debian's `sh` drops a variable whose name has a dot or a dash. Bash passes it on, and with these flags it works as `sh` does. */
const BASH = ['/bin/bash', '--posix', '--norc', '-O', 'xpg_echo'] as const;
const SHELL_NAME = /^[A-Za-z_]\w*$/;

export type LaunchContext = {
  /** The instance's id. */
  readonly id: string;
  /** The port on which the program is to listen. */
  readonly port: number;
  /** The variables that the program inherits. */
  readonly env: Environment;
  /** The variables that come from the service's `configs`. They win against all others. */
  readonly delivered?: Readonly<Record<string, string>>;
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
export function checkLaunch(spec: ServiceSpec, findPort: InstancePorts['findPort']): void {
  const context = { id: spec.key, port: 0, findPort, env: spec.env, delivered: imitateDelivery(spec) };
  const rules = { onUnused: (template: string) => fillTemplate('', template, context) };
  expandSpec(spec, context, rules);
  for (const [field, command] of listConfigCommands(spec))
    expandSpec(
      { ...spec, command },
      { ...context, delivered: { ...context.delivered, MUSTER_PID: '0' } },
      rules,
      field,
    );
}

/** Throws a `FieldError` for a variable that is still missing when the service's `configs` have their values. */
export function checkPlaceholders(spec: ServiceSpec, context: LaunchContext): void {
  if (hasVariableEntry(spec)) expandSpec(spec, context, {});
}

/** Returns each `check` and `reload` command, after the name of its field. */
export function listConfigCommands({ configs }: Pick<ServiceSpec, 'configs'>): [string, CommandLine][] {
  const commands: [string, CommandLine][] = [];
  for (const [index, { check, reload }] of configs.entries()) {
    if (check) commands.push([`configs.${index}.check`, check]);
    if (reload && 'command' in reload) commands.push([`configs.${index}.reload`, reload.command]);
  }
  return commands;
}

/** Returns the names of the variables that lead the program to the proxy. */
export function listProxyVariables(spec: ServiceSpec): string[] {
  return Object.keys(addProxyPorts(spec, {}, () => 0));
}

const hasVariableEntry = ({ configs }: ServiceSpec) => configs.some(({ target }) => target === undefined);

/** No value is known yet, so a configuration may set any variable that the service names and nothing else sets. */
function imitateDelivery(spec: ServiceSpec): Record<string, string> {
  const commands = [
    spec.command,
    spec.health.test?.command ?? [],
    listConfigCommands(spec).flatMap(([, words]) => words),
  ];
  const named = [...commands.flat(), ...Object.values(spec.environment)].flatMap(listVariables);
  const scope = createScope(spec.env, spec.dotEnv);
  const isUnknown = (name: string) => !name.startsWith('MUSTER_') && !scope.lookUp(name);

  const variables = hasVariableEntry(spec) ? named.filter(isUnknown) : [];
  const paths = spec.configs.some(({ target }) => target) ? ['MUSTER_CONFIG_DIR', 'MUSTER_CONFIG_FILE'] : [];
  return Object.fromEntries([...variables, ...paths].map((name) => [name, name]));
}

function expandSpec(
  spec: ServiceSpec,
  context: LaunchContext,
  rules: Omit<VariableScope, 'lookUp'>,
  commandField = 'command',
): LaunchPlan {
  const { test } = spec.health;
  const provided = { ...listProvidedVariables(spec, context), ...context.delivered };
  const outerScope = { ...createScope(provided, spec.dotEnv), ...rules };

  const env = { ...provided };
  for (const [name, text] of Object.entries(spec.environment))
    env[name] = expand(`environment.${name}`, text, outerScope, context);
  Object.assign(env, context.delivered);

  // A shell gets the values from `.env` as variables, so that it never takes a part of a password for its own syntax.
  const scripts = [spec.command, test?.command].filter((command) => typeof command === 'string');
  for (const name of scripts.flatMap(listVariables)) {
    const template = outerScope.lookUp(name);
    if (template !== undefined) env[name] ??= fillTemplate('command', template, context);
  }

  const scope = { ...createScope(env, spec.dotEnv), ...rules };
  const shell = chooseShell(spec);
  return {
    command: expandCommand(commandField, spec.command, { shell, scope, ports: context }),
    test: test && expandCommand('healthcheck.test', test.command, { shell, scope, ports: context }),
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
  return addProxyPorts(spec, provided, findPort);
}

function addProxyPorts(
  spec: ServiceSpec,
  env: NodeJS.ProcessEnv,
  findPort: InstancePorts['findPort'],
): NodeJS.ProcessEnv {
  const added = { ...env };
  for (const { service, isListed } of spec.upstreams)
    if (isListed) Object.assign(added, formatUpstreamVariables(service, findPort(service)));
  return spec.setsProxy ? addProxyVariables(added, findPort(ALL_SERVICES)) : added;
}

function chooseShell({ environment }: ServiceSpec): readonly string[] {
  const losesNames = Object.keys(environment).some((name) => !SHELL_NAME.test(name));
  return losesNames && existsSync(BASH[0]) ? BASH : ['/bin/sh'];
}

function expandCommand(
  field: string,
  command: CommandLine,
  {
    shell,
    scope,
    ports,
  }: { readonly shell: readonly string[]; readonly scope: VariableScope; readonly ports: InstancePorts },
): readonly string[] {
  if (typeof command !== 'string') return command.map((word) => expand(field, word, scope, ports));

  // A shell that stays would take the program's signals, and hide the signal that ends the program.
  const exec = NEEDS_SHELL.test(command.trim()) ? '' : 'exec ';
  return [...shell, '-c', exec + expandScript(field, command, ports)];
}
