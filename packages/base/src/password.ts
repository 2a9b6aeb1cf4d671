type Environment = Readonly<Record<string, string | undefined>>;

/**
 * Reads a password from the variable `name`, or from the file named by `<name>_FILE`. Trailing newlines, which editors
 * and `echo` add, are removed from the file's text. An empty file is an error, because a registry without a password
 * may be open to everybody. `refusal` builds the errors to throw.
 */
export function passwordOf(
  env: Environment,
  name: string,
  read: (path: string, encoding: 'utf8') => string,
  refusal: (message: string, cause?: unknown) => Error,
): string | undefined {
  const variable = `${name}_FILE`;
  const path = env[variable];
  if (env[name] || !path) return env[name] || undefined;
  let text: string;
  try {
    text = read(path, 'utf8');
  } catch (cause) {
    throw refusal(`${variable}: ${(cause as Error).message}`, cause);
  }
  const password = text.replace(/[\r\n]+$/, '');
  if (password === '') throw refusal(`${variable}: ${path} is empty: expected a password`);
  return password;
}

/** bcrypt silently ignores anything beyond this length. */
export const PASSWORD_BYTES_MAX = 72;
