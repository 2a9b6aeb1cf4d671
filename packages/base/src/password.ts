export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Reads a password or token from the variable `name`, or from the file named by `<name>_FILE`. Trailing newlines, which editors
 * and `echo` add, are removed from the file's text. An empty file is an error, because a registry without a password
 * may be open to everybody. `refusal` builds the errors to throw.
 */
export function readPassword(
  env: Environment,
  name: string,
  read: (path: string) => string,
  refusal: (message: string, cause?: unknown) => Error,
): string | undefined {
  const variable = `${name}_FILE`;
  const path = env[variable];
  if (env[name] || !path) return env[name] || undefined;
  let text: string;
  try {
    text = read(path);
  } catch (cause) {
    throw refusal(`${variable}: ${(cause as Error).message}`, cause);
  }
  const password = text.replace(/[\r\n]+$/, '');
  if (password === '')
    throw refusal(`${variable}: ${path} is empty: expected a ${name.replace(/.*_/, '').toLowerCase()}`);
  return password;
}

/**
 * Calls `read` at once, which may throw, and again whenever the returned function is called. Those calls fall back on
 * the last result, because a secret's file may be missing or empty while it is being replaced.
 */
export function reloading<T>(read: (last?: T) => T): () => T {
  let last = read();
  return () => {
    try {
      last = read(last);
    } catch {
      // If the last secret is no longer valid, the server's refusal is reported.
    }
    return last;
  };
}

/** Returns credentials that ask for their secret at each use, or `undefined` without a token or a name and password. */
export function credentialsFrom(
  name: string | undefined,
  password: () => string | undefined,
  token: () => string | undefined,
): { readonly name: string; readonly password: string } | { readonly token: string } | undefined {
  if (token()) {
    return {
      get token() {
        return token() ?? '';
      },
    };
  }
  if (!name || !password()) return undefined;
  return {
    name,
    get password() {
      return password() ?? '';
    },
  };
}

/** bcrypt silently ignores anything beyond this length. */
export const PASSWORD_BYTES_MAX = 72;
