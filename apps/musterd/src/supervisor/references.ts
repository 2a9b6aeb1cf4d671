/**
 * Expands variables with the syntax of Compose, and references such as `${cart.address}`.
 *
 * That takes two steps, because a file is read before the ports are known. `interpolate` replaces the variables and returns a
 * `Template`. `fillTemplate` puts the ports into that template.
 */
import { orElse } from '@muster/base';
import { FieldError } from '@muster/services';

/** A text whose only placeholders are `$$`, `${PORT}` and references. */
export type Template = string;

export const PORT_PLACEHOLDER: Template = `\${PORT}`;

const DEPTH_MAX = 100;

/** What a reference can name, given the proxy's port for the service. */
const ATTRIBUTES = new Map<string, (port: number) => string>([
  ['address', (port) => `127.0.0.1:${port}`],
  ['url', (port) => `http://127.0.0.1:${port}`],
  ['host', () => '127.0.0.1'],
  ['port', String],
]);

/** The variables that a text can use. */
export type VariableScope = {
  /** Returns `undefined` for a variable that is not set. */
  lookUp(name: string): Template | undefined;
  /** Is told of a variable that has neither a value nor a default, which then counts as empty. By default that is a mistake. */
  onUnset?(placeholder: string): void;
  /** Is given each default that was not needed. */
  onUnused?(template: Template): void;
  /** Whether nothing is a mistake. A missing variable then counts as empty, and a malformed text stays as it is. */
  readonly isLenient?: boolean;
};

/** The ports of one instance. */
export type InstancePorts = {
  /** The port on which the program is to listen. */
  readonly port: number;
  /** Returns the proxy's port for a service. */
  findPort(service: string): number;
};

/** Takes both steps. Without `ports`, a text that needs them is refused. Throws a `FieldError` for `field`. */
export function expand(field: string, text: string, scope: VariableScope, ports?: InstancePorts): string {
  return fillTemplate(field, interpolate(field, text, scope), ports);
}

/** Throws a `FieldError` for `field` if a placeholder is malformed, or a variable is missing. The error shows no value. */
export function interpolate(field: string, text: string, scope: VariableScope): Template {
  const replace = () => replacePlaceholders(field, text, scope);
  return scope.isLenient ? orElse(replace, escapeDollars(text)) : replace();
}

function replacePlaceholders(field: string, text: string, scope: VariableScope): Template {
  let template = '';
  let rest = text;
  for (let start = rest.indexOf('$'); start >= 0; start = rest.indexOf('$')) {
    const placeholder = readPlaceholder(field, rest.slice(start));
    template += rest.slice(0, start) + replacePlaceholder(field, placeholder, scope);
    rest = rest.slice(start + placeholder.length);
  }
  return template + rest;
}

/** Returns the placeholder with which `text` begins. If its braces do not pair up, the last one in the line ends it. */
function readPlaceholder(field: string, text: string): string {
  if (!text.startsWith('${')) return /^\$(?:\$|[A-Za-z_]\w*)?/.exec(text)?.[0] as string;

  // Compose does not count the character that follows an opening brace.
  let depth = 0;
  for (const { 0: brace, index } of text.matchAll(/\{[^\n]?|\}|\n/g)) {
    if (brace === '\n') break;
    depth += brace === '}' ? -1 : 1;
    if (depth === 0) return text.slice(0, index + 1);
    if (depth > DEPTH_MAX) throw new FieldError(field, `at most ${DEPTH_MAX} placeholders within each other`);
  }

  const [longest] = /^[^\n]*\}/.exec(text) ?? [];
  if (longest === undefined) throw new FieldError(field, 'a } after each ${, or $$ for a dollar sign');
  return longest;
}

function replacePlaceholder(field: string, placeholder: string, scope: VariableScope): Template {
  if (placeholder === '$' || placeholder === '$$') return '$$';
  if (parseReference(field, placeholder)) return placeholder;

  const body = placeholder.startsWith('${') ? placeholder.slice(2, -1) : placeholder.slice(1);
  const [, name, operator, operand = ''] = /^([A-Za-z_]\w*)(?:(:?[-+?])(.*))?$/s.exec(body) ?? [];
  if (name === undefined)
    throw new FieldError(
      field,
      `\${NAME}, with at most one of :- - :? ? :+ + after the name, or $$ for a dollar sign`,
    );
  if (operator) return applyOperator(field, { name, operator, operand }, scope);

  const value = scope.lookUp(name);
  if (value === undefined && !scope.isLenient) reportUnset(field, placeholder, scope);
  return value ?? '';
}

function reportUnset(field: string, placeholder: string, { onUnset }: VariableScope): void {
  const remedy = `set it, give it a default as in \${NAME:-default}, or write $$ for a dollar sign`;
  if (!onUnset) throw new FieldError(field, `a variable that is set, got ${placeholder}: ${remedy}`);
  onUnset(placeholder);
}

function applyOperator(
  field: string,
  { name, operator, operand }: Record<'name' | 'operator' | 'operand', string>,
  scope: VariableScope,
): Template {
  const value = scope.lookUp(name);
  const isMissing = operator.startsWith(':') ? !value : value === undefined;

  if (operator.endsWith('?') && isMissing && !scope.isLenient)
    throw new FieldError(
      field,
      `a value for the variable ${name}: ${operand || 'set it, or add it to .env'}`,
    );

  const usesOperand = operator.endsWith(isMissing ? '-' : '+');
  if (usesOperand) return interpolate(field, operand, scope);

  const unused = interpolate(field, operand, { ...scope, isLenient: true });
  scope.onUnused?.(unused);
  return value ?? '';
}

/** Returns `undefined` if the placeholder is no reference. */
function parseReference(field: string, placeholder: string) {
  const [, service, attribute = ''] = /^\$\{([\w.-]+)\.(\w*)\}$/.exec(placeholder) ?? [];
  if (service === undefined) return undefined;

  const format = ATTRIBUTES.get(attribute);
  if (format) return { service, format };

  // `${HOST-example.com}` is a variable with its default, whereas `${my-db.prot}` is a misspelled reference.
  if (/^[A-Z_][A-Z\d_]*-/.test(service)) return undefined;
  throw new FieldError(
    field,
    `.address, .url, .host or .port after the name of a service, got ${placeholder}`,
  );
}

/** Throws a `FieldError` for `field` if the template needs `ports`, and there are none. */
export function fillTemplate(field: string, template: Template, ports?: InstancePorts): string {
  return template.replace(/\$\$|\$\{[^}]*\}/g, (placeholder) => {
    if (placeholder === '$$') return '$';
    if (!ports)
      throw new FieldError(field, `a value that is known before the program starts, got ${placeholder}`);

    const reference = parseReference(field, placeholder);
    return reference ? reference.format(ports.findPort(reference.service)) : String(ports.port);
  });
}

/** Replaces only `$$` and the references, because the shell expands the variables itself. */
export function expandScript(field: string, script: string, { findPort }: InstancePorts): string {
  return script.replace(/\$\$|\$\{[\w.-]+\}/g, (placeholder) => {
    if (placeholder === '$$') return '$';

    const reference = parseReference(field, placeholder);
    return reference ? reference.format(findPort(reference.service)) : placeholder;
  });
}

/** Returns the names of the variables that a text or a script uses. */
export function listVariables(text: string): string[] {
  const matches = text.matchAll(/\$\$|\$(?:\{#?)?([A-Za-z_]\w*)/g);
  return [...matches].flatMap(([, name]) => name ?? []);
}

/** Returns a scope with the variables of `env`, and with the `defaults` for those that are not set there. */
export function createScope(
  env: NodeJS.ProcessEnv,
  defaults: Readonly<Record<string, Template>> = {},
): VariableScope {
  return {
    lookUp(name) {
      const value = env[name];
      if (typeof value === 'string') return escapeDollars(value);
      return Object.hasOwn(defaults, name) ? defaults[name] : undefined;
    },
  };
}

/** Returns the template that expands to `text`. */
export const escapeDollars = (text: string): Template => text.replaceAll('$', '$$$$');
