/** Follows a guide from top to bottom in an empty project, as its reader would. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { temporaryDirectory } from './at-exit.ts';
import { Child } from './child.ts';
import { writeFiles } from './config-commands.ts';
import { portsInARow } from './ports.ts';
import { MUSTERD } from './programs.ts';

export const GUIDES = new URL('../../docs/guide/', import.meta.url);

/** The ports that the guides name. Each becomes the free port at its index, and the second is the member's for peers. */
const USUAL_PORTS = ['2379', '2380', '7878', '7900', '7901'];
/** What a command that keeps running prints when it is ready. The loop of curl prints a version. */
const READY = /To stop:|is registered|serves all|All services are up|^1\.0\.0$/m;

/** Returns a pattern for the output that a guide shows, in which `…` stands for any part of a line. */
export const toPattern = (lines: readonly string[]) =>
  new RegExp(
    `^${lines
      .join('\n')
      .replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')
      .replaceAll('…', '.+')}$`,
  );

type Options = {
  /** Changes the guide's text first. */
  readonly edit?: (text: string) => string;
  /** The `python3` of the guide's commands is the one in this program's folder. */
  readonly python?: string;
};

/**
 * Starts `musterd`, writes each block that follows "This is `FILE`:", keeps each `sh` block running until the test ends,
 * and checks the output of each command in a `console` block. `steps` counts those commands.
 */
export async function followGuide(t: TestContext, page: string, { edit = String, python }: Options = {}) {
  const port = await portsInARow(USUAL_PORTS.length);
  const localize = (text: string) =>
    text
      .replace('npx musterd up', '$& --local-proxy 0')
      .replace(
        new RegExp(`\\b(?:${USUAL_PORTS.join('|')})\\b`, 'g'),
        (usual) => `${port + USUAL_PORTS.indexOf(usual)}`,
      )
      .replaceAll('npx musterd', `'${process.execPath}' '${MUSTERD}'`);
  const folders = [process.execPath, python ?? []].flat().map((program) => dirname(program));
  const PATH = [...folders, process.env.PATH].join(delimiter);
  const options = { cwd: temporaryDirectory('guide'), env: { ...process.env, PATH, MUSTER_ENDPOINTS: '' } };
  symlinkSync(fileURLToPath(new URL('../node_modules', import.meta.url)), join(options.cwd, 'node_modules'));
  const children: Child[] = [];
  t.after(async () => {
    for (const child of children.toReversed()) await child.stop('SIGINT');
  });
  const keepRunning = async (script: string) => {
    const child = new Child('sh', ['-c', script.trimEnd().replace(/.*$/, 'exec $&')], options);
    children.push(child);
    await child.ready(async () => assert.match(child.output, READY), 60_000);
    return child;
  };
  const run = async (command: string) =>
    (await promisify(execFile)('sh', ['-c', command], { ...options, timeout: 60_000 })).stdout.trimEnd();

  await keepRunning(localize('npx musterd --port 2379 --local-proxy 7878'));
  const guide = localize(edit(readFileSync(new URL(page, GUIDES), 'utf8')));
  const running: { readonly script: string; readonly child: Child }[] = [];
  let steps = 0;
  for (const [, file, kind, code = ''] of guide.matchAll(
    /(?:This is `(\S+)`:\n\n)?^```(\w+)\n(.*?)^```/gms,
  )) {
    if (file) writeFiles({ [file]: code }, options.cwd);
    else if (kind === 'sh') running.push({ script: code, child: await keepRunning(code) });
    for (const step of kind === 'console' ? code.split(/^\$ /m).slice(1) : []) {
      const [command = '', ...expected] = step.trimEnd().split('\n');
      const output = await run(command);
      assert.match(output, toPattern(expected), `${command} printed:\n${output}`);
      steps++;
    }
  }
  return { steps, running, localize, keepRunning, run };
}
