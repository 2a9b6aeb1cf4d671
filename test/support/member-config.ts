import assert from 'node:assert/strict';
import { readCommandLine } from '../../apps/server/src/config/command-line.ts';
import { buildConfig, type Config } from '../../apps/server/src/config/config.ts';

/** Parses a member's configuration, and fails on any warning except the one about missing TLS. */
export function startOf(args: readonly string[], env: Readonly<Record<string, string>>): Config {
  const line = readCommandLine(args, env);
  const warnings = [...line.warnings];
  const config = buildConfig(line, warnings);
  assert.deepEqual(
    warnings.filter((warning) => !warning.startsWith('the scheme of http://')),
    [],
  );
  return config;
}
