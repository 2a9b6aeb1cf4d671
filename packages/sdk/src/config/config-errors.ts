/** What is said about a configuration that cannot be used. Nothing here quotes a value, because any value may be a password. */
import { MusterError } from '../core/errors.ts';
import type { ConfigValue } from './config-feed.ts';

/** Names the kind of what was thrown. Its message is left out, because parsers put their input there. */
export const nameThrown = (thrown: unknown): string => (thrown instanceof Error ? thrown.name : 'an error');

/** Names configurations in a message. */
export const nameConfigs = (names: readonly string[]): string => `config/${names.join()}`;

export function createInvalidError(
  names: readonly string[],
  { text }: ConfigValue,
  reason: string,
): MusterError {
  const what = text === undefined ? 'does not exist' : 'does not match its schema';
  const remedy = `write a valid value, for example with: npx --no-install musterd ctl config set ${names.at(-1)} '{…}'`;
  return new MusterError('INVALID_CONFIG', `${nameConfigs(names)} ${what} (${reason}); ${remedy}`);
}
