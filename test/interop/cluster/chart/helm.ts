import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { condaProgram } from '../../../support/conda.ts';
import { IS_STRESS } from '../../../support/stress.ts';

export const HELM = condaProgram('helm') ?? '';
export const CHART = fileURLToPath(new URL('../../../../apps/musterd/deploy/chart', import.meta.url));

/** Returns Helm's output. Throws with all that it has printed if it fails. */
export function runHelm(...args: readonly string[]): string {
  try {
    return execFileSync(HELM, args, { encoding: 'utf8', stdio: 'pipe' });
  } catch (error) {
    const { stdout, stderr } = error as Record<string, string>;
    throw new Error(`helm ${args[0]} failed:\n${stderr}${stdout}`);
  }
}

/** The chart makes RSA keys, which takes most of a second. */
const rendered = new Map<string, string>();

/**
 * Returns the manifests. `flags` give the values. Throws if Helm refuses those, or if its linter warns.
 * The linter renders the chart again, so only the stress tier runs it on other values than the defaults.
 */
export function renderChart(
  flags: readonly string[],
  { chart = CHART, release = 'my', namespace = 'default' } = {},
): string {
  const args = [chart, `--namespace=${namespace}`, ...flags];
  const key = JSON.stringify([release, args]);
  const text = rendered.get(key) ?? runHelm('template', release, ...args).replace(/^# Source: .*\n/gm, '');
  if (!rendered.has(key) && (IS_STRESS || flags.length === 0)) runHelm('lint', '--strict', ...args);
  rendered.set(key, text);
  return text;
}
