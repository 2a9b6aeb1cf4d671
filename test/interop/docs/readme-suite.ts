/** The README from top to bottom, with `npm start`, the installed packages, the machine's own Node and a browser. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it, type TestContext } from 'node:test';
import { promisify } from 'node:util';
import { chromium } from 'playwright-core';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { debianProgram, skipWithout } from '../../support/debian.ts';
import { toPattern } from '../../support/guide.ts';
import { planStart, type StartPlan, spawnStart, waitUntilUp } from '../../support/npm-start.ts';
import { plainEnv } from '../../support/packed.ts';

const README = readFileSync(new URL('../../../README.md', import.meta.url), 'utf8');
const FLAGS = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-background-networking'];
const USUAL_PORTS = ['2379', '2381', '2383'];

export const find = (pattern: RegExp): string =>
  pattern.exec(README)?.[1] ?? assert.fail(`the README has nothing like ${pattern}`);

/** `install` creates the README's project in the folder that it is given. */
export function describeReadme(title: string, install: (project: string) => Promise<void>): void {
  const skip = skipWithout('chromium-headless-shell', 'curl', 'jq', 'python3');
  describe(title, { skip }, () => followReadme(install));
}

function followReadme(install: (project: string) => Promise<void>): void {
  const cwd = join(temporaryDirectory('readme'), 'hello');
  const children: Child[] = [];
  let plan: StartPlan;
  let env: NodeJS.ProcessEnv;
  let greeter: Child;

  /** The usual ports may be somebody's. */
  const withOwnPorts = (text: string) =>
    text
      .replace(/127\.0\.0\.1:(2379|2381|2383)/g, (_, port) => {
        return new URL(plan.endpoints[USUAL_PORTS.indexOf(port)] as string).host;
      })
      .replace('localhost:7878', `localhost:${plan.port + 7}`);
  const run = async (command: string) => {
    const options = { cwd, env, timeout: 30_000 };
    return (await promisify(execFile)('sh', ['-c', withOwnPorts(command)], options)).stdout.trimEnd();
  };
  const start = (command: string) => {
    const child = new Child('sh', ['-c', `exec ${withOwnPorts(command)}`], { cwd, env });
    children.push(child);
    return child;
  };
  const says = (child: Child, text: RegExp) =>
    child.ready(async () => assert.match(child.output, text), 60_000);
  /** npx passes no signal on, so the whole group gets it, as from a terminal. */
  const startMusterd = (t: TestContext, command: string) => {
    const child = start(command);
    t.after(async () => {
      process.kill(-(child.process.pid as number), 'SIGINT');
      await once(child.process, 'close');
    });
    return child;
  };

  before(async () => {
    plan = await planStart();
    env = { ...plainEnv(), MUSTER_ENDPOINTS: withOwnPorts(find(/^export MUSTER_ENDPOINTS=(.*)$/m)) };
    children.push(spawnStart(plan));
    await install(cwd);
    for (const [, name, code] of README.matchAll(
      /This is `([\w.]+)`[^`]*(?:`\w+`[^`]*)*```\w+\n([\s\S]*?)^```/gm,
    ))
      writeFileSync(join(cwd, name as string), withOwnPorts(code as string));
    await waitUntilUp(children[0] as Child);
  });
  after(() => Promise.all(children.map((child, i) => child.stop(i === 0 ? 'SIGINT' : 'SIGKILL'))));

  it('prints what its commands show', async () => {
    await run(find(/`(npm install zod)`/));
    greeter = start(find(/`(node greeter\.js)`/));
    await says(greeter, /the greeter is registered/);

    const blocks = README.match(/(?<=^```console\n)[\s\S]*?(?=^```)/gm) ?? [];
    const steps = blocks.join('').split(/^\$ /m).slice(1);
    assert.ok(steps.length >= 7, `${steps.length} steps`);
    for (const step of steps) {
      const [command = '', ...expected] = step.trimEnd().split('\n');
      const output = await run(command);
      assert.match(output, toPattern(expected), `${command} printed:\n${output}`);
    }
  });

  it('watches the keys, and then a change', async () => {
    const watch = start(find(/^(curl -sN .*)$/m));
    await says(watch, /"key":"stock\/apples","value":"2"/);
    await run(find(/^\$ (curl .* -X PUT .*)$/m));
    await says(watch, /"key":"stock\/apples","value":"3"/);
  });

  it('shows the instances in a page, as they come and go', async (t) => {
    await says(startMusterd(t, find(/^(npx musterd run .*)$/m)), /is registered/);
    const browser = await chromium.launch({
      executablePath: debianProgram('chromium-headless-shell') ?? '',
      args: FLAGS,
    });
    t.after(() => browser.close());
    const page = await browser.newPage();
    await page.goto(withOwnPorts(find(/^Open (http:\S+\/)\./m)));
    await page.locator('pre', { hasText: /^(?=.*greeter at )(?=.*page at )/s }).waitFor();
    await greeter.stop('SIGINT');
    await page.locator('pre', { hasNotText: 'greeter' }).waitFor();
  });
}
