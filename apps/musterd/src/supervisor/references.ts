/** Expands `${cart.address}`, `${PORT}` and other variables, with the syntax of Compose. */
import { FieldError } from '@muster/contract';

const PLACEHOLDER = /\$(?:\$|\{([^}]*)\}|([A-Za-z_]\w*))/g;
const VARIABLE = /^([A-Za-z_]\w*)(?::?-(.*))?$/s;

/** What a reference can name, given the proxy's port for the service. */
const ATTRIBUTES: Readonly<Record<string, (port: number) => string>> = {
  address: (port) => `127.0.0.1:${port}`,
  url: (port) => `http://127.0.0.1:${port}`,
  host: () => '127.0.0.1',
  port: String,
};

export type Scope = {
  readonly env: NodeJS.ProcessEnv;
  /** Returns the proxy's port for a service. Without it, references are refused. */
  readonly findPort?: (service: string) => number;
  /** The text is for a shell, which expands the variables itself. */
  readonly isScript?: boolean;
};

/** Throws a `FieldError` for `field` if a variable is not set, or a reference is wrong. `$$` stands for a dollar sign. */
export function expand(field: string, text: string, { env, findPort, isScript }: Scope): string {
  return text.replace(PLACEHOLDER, (whole, braced?: string, bare?: string) => {
    const inner = braced ?? bare;
    if (inner === undefined) return '$';
    const [, service, attribute = ''] = /^([\w.-]+)\.(\w*)$/.exec(inner) ?? [];
    if (service && findPort) {
      if (Object.hasOwn(ATTRIBUTES, attribute)) return ATTRIBUTES[attribute]?.(findPort(service)) as string;
      throw new FieldError(field, `.address, .url, .host or .port after the name of a service, got ${whole}`);
    }
    if (isScript) return whole;
    const [, name = '', fallback] = VARIABLE.exec(inner) ?? [];
    const value = (inner.startsWith(`${name}:-`) ? env[name] || undefined : env[name]) ?? fallback;
    if (value !== undefined) return value;
    const remedy = `set it, give it a default as in \${NAME:-default}, or write $$ for a dollar sign`;
    throw new FieldError(field, `a variable that is set, got ${whole}: ${remedy}`);
  });
}

/** Returns the text that expands to `text`. */
export const escapeDollars = (text: string): string => text.replaceAll('$', '$$$$');
