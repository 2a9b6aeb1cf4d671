/** Gives the same projects to Muster and to `docker-compose config`, which needs no engine. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { readApplication } from '../../../../apps/musterd/src/definition/file.ts';
import { planLaunch } from '../../../../apps/musterd/src/supervisor/launch.ts';
import { generateProject, type Project } from './projects.ts';

type Outcome = {
  /** The service's variables, unless the project was refused. */
  readonly values?: Record<string, string | undefined>;
  /** The tool's errors and warnings. */
  readonly message: string;
};

/** Asserts that the tools agree on the projects of the seeds from 1 to `count`, and returns how often each verdict came. */
export function compareProjects(compose: string, count: number): Record<string, number> {
  const tally = { equal: 0, refusedByBoth: 0, listedRefusal: 0, secondReading: 0 };
  for (let seed = 1; seed <= count; seed++) {
    const project = generateProject(seed);
    const { ours, theirs } = askBoth(compose, project);
    const verdict = judge(ours, theirs) ?? judgeSecondReading(compose, project, ours, theirs);
    assert.ok(verdict, JSON.stringify({ seed, project, ours, theirs }, null, 1));
    tally[verdict]++;
  }

  assert.ok(tally.equal > count / 3 && tally.refusedByBoth > count / 20, JSON.stringify(tally));
  return tally;
}

function judge(ours: Outcome, theirs: Outcome) {
  if (ours.values) return isDeepStrictEqual(ours.values, theirs.values) ? 'equal' : undefined;
  if (!theirs.values) return 'refusedByBoth';
  return isListedRefusal(ours, theirs) ? 'listedRefusal' : undefined;
}

/**
 * Compose 5.5.1 reads `.env` a second time, with the variables of the first reading. It ignores the values of that reading, but not its
 * errors. A refusal is of that kind if Muster gives it too, once it has those variables beforehand.
 */
function judgeSecondReading(compose: string, project: Project, ours: Outcome, theirs: Outcome) {
  const [isOfDotEnv, name] =
    /\/\.env: (?:required variable (\w+)|Invalid template)/.exec(theirs.message) ?? [];
  if (!ours.values || !isOfDotEnv) return undefined;

  const dotEnv = project.files['.env'];
  const twice = askBoth(compose, { ...project, files: { ...project.files, '.env': `${dotEnv}\n${dotEnv}` } });
  const expected = name ? `the variable ${name}` : 'or $$ for a dollar sign';
  return twice.ours.message.includes(expected) ? 'secondReading' : undefined;
}

/** docs/reference/application.md lists these. */
function isListedRefusal(ours: Outcome, theirs: Outcome): boolean {
  const [, unset] =
    /environment\.\w+: expected a variable that is set, got \$\{?(\w+)/.exec(ours.message) ?? [];
  return unset !== undefined && theirs.message.includes(`"${unset}\\" variable is not set`);
}

function askBoth(compose: string, project: Project): { ours: Outcome; theirs: Outcome } {
  const folder = mkdtempSync(join(tmpdir(), 'compose-'));
  const formatFile = (first: string) =>
    `services:\n  app:\n    ${[first, ...project.fields].join('\n    ')}\n`;
  const files = {
    ...project.files,
    'compose.yaml': formatFile('image: app'),
    'muster.yaml': formatFile('command: app'),
  };
  try {
    for (const [name, content] of Object.entries(files)) writeFileSync(join(folder, name), content);
    return { ours: askMuster(folder, project), theirs: askCompose(compose, folder, project) };
  } finally {
    rmSync(folder, { recursive: true });
  }
}

function askMuster(folder: string, { env }: Project): Outcome {
  let json: string;
  try {
    json = JSON.stringify(readApplication({ file: join(folder, 'muster.yaml'), env }, [])[0]);
  } catch (error) {
    if (Object(error).exitCode !== 2) throw error;
    return { message: (error as Error).message };
  }

  // The spec makes the trip through JSON that it makes to `musterd exec`.
  const {
    PORT: _port,
    MUSTER_INSTANCE: _instance,
    ...values
  } = planLaunch(JSON.parse(json), {
    id: 'a',
    port: 1,
    findPort: () => 2,
    env,
  }).env;
  return { values, message: '' };
}

function askCompose(compose: string, cwd: string, { env }: Project): Outcome {
  const options = { cwd, env: { ...env, HOME: cwd }, encoding: 'utf8', timeout: 30_000 } as const;
  const { error, status, stdout, stderr } = spawnSync(compose, ['config', '--format', 'json'], options);
  assert.ifError(error);
  if (status !== 0) return { message: stderr };

  // Unlike a container, a program inherits the shell's variables. `config` doubles each dollar sign.
  const values = { ...env };
  for (const [name, value] of Object.entries<string | null>(
    JSON.parse(stdout).services.app.environment ?? {},
  ))
    if (value !== null) values[name] = value.replaceAll('$$', '$');
  return { values, message: stderr };
}
