/** `musterd run` at a real terminal: what Ctrl-C and the end of the terminal do to programs that start others. */
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { orElse } from '@muster/base';
import { atExit, temporaryDirectory } from '../../support/at-exit.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { MUSTERD } from '../../support/programs.ts';
import { stressTest, stressTimeLimit } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

const CTRL_C = '\x03';
const START_MS = 60_000;
/** Less than the time after which musterd kills what does not end. */
const SOON_MS = 4_000;

/** Serves; `stubborn` takes no notice of being told to end, and `reloads` none of SIGHUP. */
const SERVER = `
const [how] = process.argv.slice(2);
const server = require('node:http').createServer((_, answer) => answer.end(String(process.pid)));
server.listen(process.env.PORT);
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
  process.on(signal, () => {
    console.log('server got ' + signal);
    if (how === 'reloads' && signal === 'SIGHUP') return;
    if (how !== 'stubborn') process.exit(0);
  });
}
`;

const cwd = temporaryDirectory('terminal');
let cluster: MusterCluster;

before(async () => {
  cluster = await startMuster(1);
  writeFileSync(join(cwd, 'server.cjs'), SERVER);
  const scripts = { serve: 'node server.cjs' };
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ name: 'terminal', scripts }));
});
after(() => cluster?.close());

/** A pseudo-terminal in which `musterd run orders -- COMMAND` runs. */
class Terminal {
  readonly process: ChildProcess;
  output = '';

  constructor(command: string) {
    const line = `exec '${process.execPath}' '${MUSTERD}' run orders -- ${command}`;
    this.process = spawn('script', ['-qec', line, '/dev/null'], {
      cwd,
      env: { ...process.env, SHELL: '/bin/sh', MUSTER_ENDPOINTS: cluster.endpoints.join() },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.process.stdout?.setEncoding('utf8').on('data', (text: string) => {
      this.output += text;
    });
    this.process.once(
      'exit',
      atExit(() => this.process.kill('SIGKILL')),
    );
  }

  async says(text: RegExp): Promise<RegExpExecArray> {
    const signal = AbortSignal.timeout(START_MS);
    for (;;) {
      const match = text.exec(this.output);
      if (match) return match;
      await once(this.process.stdout as NodeJS.ReadableStream, 'data', { signal }).catch(() => {
        throw new Error(`expected ${text}, got:\n${this.output}`);
      });
    }
  }

  /** Waits until the instance is registered. Resolves with the process that serves. */
  async serverPid(): Promise<number> {
    const [, url = ''] = await this.says(/is registered at (\S+)/);
    // A stop would wait three seconds for an open connection to become idle.
    const response = await fetch(url, { headers: { connection: 'close' } });
    return Number(await response.text());
  }

  type(text: string): void {
    this.process.stdin?.write(text);
  }

  /** Resolves with the exit status, and how long it took. */
  async end(): Promise<{ status: number | null; ms: number }> {
    const since = performance.now();
    const signal = AbortSignal.timeout(START_MS);
    const [status] = await once(this.process, 'exit', { signal }).catch(() => {
      throw new Error(`still running:\n${this.output}`);
    });
    return { status, ms: performance.now() - since };
  }
}

async function instances(): Promise<readonly { status: string }[]> {
  const answer = await fetch(`${cluster.endpoints[0]}/v1/services/orders/instances`);
  return answer.status === 404 ? [] : (await answer.json()).instances;
}

/** An orphan that has ended stays a zombie until init collects it, which can take seconds. */
function isAlive(pid: number): boolean {
  return orElse(() => !/^State:\s+Z/m.test(readFileSync(`/proc/${pid}/status`, 'utf8')), false);
}

describe('musterd run at a terminal', () => {
  const commands = {
    'npm run': 'npm run serve',
    'a shell that waits for a server': `sh -c "node server.cjs; exit 5"`,
    'a shell with a server in the background': `sh -c "node server.cjs & wait"`,
  };
  for (const [name, command] of Object.entries(commands)) {
    it(`ends ${name} at one Ctrl-C, and deregisters it`, async () => {
      const terminal = new Terminal(command);
      const pid = await terminal.serverPid();
      terminal.type(CTRL_C);
      const { ms } = await terminal.end();
      stressTimeLimit(ms, SOON_MS);
      assert.doesNotMatch(terminal.output, /killed/);
      assert.match(terminal.output, /server got SIG/);
      assert.ok(!isAlive(pid));
      assert.deepEqual(await instances(), []);
    });
  }

  stressTest('says what it waits for, and kills at the second Ctrl-C what does not end', async () => {
    const terminal = new Terminal('sh -c "node server.cjs stubborn; exit 5"');
    const pid = await terminal.serverPid();
    terminal.type(CTRL_C);
    await terminal.says(/musterd: orders still runs.*Ctrl-C/);
    assert.deepEqual(
      (await instances()).map(({ status }) => status),
      ['draining'],
    );
    terminal.type(CTRL_C);
    await terminal.says(/musterd: orders .*killed/);
    await terminal.end();
    assert.ok(!isAlive(pid));
    assert.deepEqual(await instances(), []);
  });

  it('leaves nothing running when the terminal is closed', async () => {
    const terminal = new Terminal('sh -c "node server.cjs; exit 5"');
    const pid = await terminal.serverPid();
    terminal.process.kill('SIGKILL');
    await until(() => !isAlive(pid));
    await until(async () => (await instances()).length === 0);
  });

  stressTest(
    'leaves nothing running when the terminal is closed on a program that outlives SIGHUP',
    async () => {
      const terminal = new Terminal('node server.cjs reloads');
      const pid = await terminal.serverPid();
      terminal.process.kill('SIGKILL');
      await until(() => !isAlive(pid));
    },
  );

  stressTest('passes on a SIGHUP that is no hangup, and does not drain a program that reloads', async () => {
    // Under npm, `node` can be a shell script that SIGHUP would kill.
    const terminal = new Terminal(
      `sh -c "echo musterd is \\$PPID; exec '${process.execPath}' server.cjs reloads"`,
    );
    await terminal.serverPid();
    const [, musterd] = await terminal.says(/musterd is (\d+)/);
    process.kill(Number(musterd), 'SIGHUP');
    await terminal.says(/server got SIGHUP/);
    const statuses = (await instances()).map(({ status }) => status);
    terminal.type(CTRL_C);
    await terminal.end();
    assert.deepEqual(statuses, ['up']);
  });

  stressTest(
    'ends what a killed program left running, and fails even if Node ignores that signal',
    async () => {
      const terminal = new Terminal('sh -c "echo shell is \\$\\$; node server.cjs; exit 5"');
      const pid = await terminal.serverPid();
      const [, shell] = await terminal.says(/shell is (\d+)/);
      process.kill(Number(shell), 'SIGPIPE');
      const { status } = await terminal.end();
      const isLeft = isAlive(pid);
      if (isLeft) process.kill(pid, 'SIGKILL');
      assert.deepEqual({ status, isLeft }, { status: 141, isLeft: false });
    },
  );

  it('passes SIGTERM to the program alone, and then ends what that left running', async () => {
    const terminal = new Terminal('sh -c "echo musterd is \\$PPID; node server.cjs; exit 5"');
    const pid = await terminal.serverPid();
    const [, musterd] = await terminal.says(/musterd is (\d+)/);
    process.kill(Number(musterd), 'SIGTERM');
    await terminal.end();
    assert.match(terminal.output, /server got SIGTERM/);
    assert.ok(!isAlive(pid));
    assert.deepEqual(await instances(), []);
  });
});
