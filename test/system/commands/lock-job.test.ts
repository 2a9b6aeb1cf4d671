/** `musterctl lock NAME -- COMMAND`: no part of the job may run on beside the next holder. */
import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { type Client, connect } from '@muster/sdk';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { MUSTERCTL } from '../../support/programs.ts';
import { stressTest } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

/** A command that names its process and then runs for longer than any test. */
const JOB = `sh -c 'echo job $$; exec sleep 60'`;

let cluster: MusterCluster;
let muster: Client;
const children: Child[] = [];

before(async () => {
  cluster = await startMuster(1);
  muster = connect({ endpoints: cluster.endpoints });
});
after(async () => {
  await Promise.all(children.map((child) => child.stop('SIGKILL')));
  await muster.close();
  await cluster.close();
});

const says = (child: Child, text: RegExp) => child.ready(async () => assert.match(child.output, text));

function start(...args: string[]): Child {
  const child = new Child(MUSTERCTL, [`--endpoints=${cluster.endpoints}`, ...args]);
  children.push(child);
  return child;
}

async function hold(name: string, script: string) {
  const holder = start('lock', '--ttl=60', name, '--', 'sh', '-c', script);
  await says(holder, /job \d+\n/);
  return { holder, job: /job (\d+)/.exec(holder.output)?.[1] as string };
}

/** A process that has ended, but that nobody has waited for, does not count. A minimal Linux has no `ps`. */
function runs(pid: string): boolean {
  if (process.platform === 'linux')
    return /\) [^Z]/.test(String(spawnSync('cat', [`/proc/${pid}/stat`]).stdout));
  return /^\s*[^Z\s]/.test(String(spawnSync('ps', ['-o', 'stat=', '-p', pid]).stdout));
}

async function deleteKeyOf(name: string): Promise<void> {
  const [held] = (await muster.kv.list(`${name}/`)).items;
  await muster.kv.delete(held?.key as string);
}

for (const [name, script] of [
  ["a script's foreground job", `${JOB}; echo done`],
  ['a job that ignores SIGTERM', `trap '' TERM; ${JOB}; echo done`],
  ...(process.platform === 'linux' ? [['a job whose parent is gone', `(${JOB} &); sleep 60`]] : []),
] as [string, string][]) {
  test(`a deleted lock key ends ${name}`, async () => {
    const { holder, job } = await hold(name, script);
    await deleteKeyOf(name);
    assert.equal(await holder.exited, 'exit code 1');
    assert.match(holder.output, /session expired/);
    assert.ok(!runs(job));
  });
}

test('a job that ignores SIGTERM has ended before the next holder starts, if musterctl is killed', async () => {
  const holder = start('lock', '--ttl=3', 'killed', '--', 'sh', '-c', `trap '' TERM; ${JOB}; echo done`);
  await says(holder, /job \d+\n/);
  const job = /job (\d+)/.exec(holder.output)?.[1] as string;
  holder.process.kill('SIGKILL');
  assert.equal(await muster.lock('killed', { wait: '30s' }, () => runs(job)), false);
});

test('the command of a watch ends if musterctl is killed', async () => {
  const { revision } = await muster.kv.put('watched', 'value');
  const watcher = start('watch', `--rev=${revision}`, 'watched', '--', 'sh', '-c', `${JOB}; echo done`);
  await says(watcher, /job \d+\n/);
  watcher.process.kill('SIGKILL');
  await until(() => !runs(/job (\d+)/.exec(watcher.output)?.[1] as string));
});

stressTest('waiters keep their places, and leave no second key, when every endpoint is down', async () => {
  const keys = async () => (await muster.kv.list('turn/')).items.map(({ key }) => key);
  const first = await muster.lock('turn', { ttl: '60s' });
  const waiter = start('lock', '--ttl=60', 'turn', '--', 'echo', 'mine');
  await waiter.ready(async () => assert.equal((await keys()).length, 2));
  const candidate = start('elect', 'turn', 'me');
  await candidate.ready(async () => assert.equal((await keys()).length, 3));
  const queued = await keys();
  await cluster.members[0]?.stop('SIGKILL');
  await cluster.members[0]?.start();
  await first.release();
  assert.equal(await waiter.exited, 'exit code 0');
  await says(candidate, /\nme\n/);
  assert.ok(queued.includes(candidate.output.split('\n')[0] as string), candidate.output);
});

test('a leader whose key is deleted stops leading', async () => {
  const leader = start('elect', 'chair', 'me');
  await says(leader, /\nme\n/);
  await deleteKeyOf('chair');
  assert.equal(await leader.exited, 'exit code 1');
});

test("after SIGTERM the lock is held until a script's foreground job has ended", async () => {
  const slow = `sh -c 'trap "echo ending" TERM; echo job $$; for i in $(seq 600); do sleep 0.1; done'`;
  const { holder, job } = await hold('slow', `${slow}; echo done`);
  holder.process.kill('SIGTERM');
  await says(holder, /ending/);
  assert.equal((await muster.kv.list('slow/')).items.length, 1);
  process.kill(Number(job), 'SIGKILL');
  await holder.exited;
  assert.equal((await muster.kv.list('slow/')).items.length, 0);
});

test('without a terminal every signal is passed on, and none ends musterctl before its job', async () => {
  const names = ['HUP', 'INT', 'QUIT', 'USR1', 'USR2', 'ALRM'] as const;
  const traps = names.map((name) => `trap 'echo got ${name}' ${name}`).join('; ');
  const { holder, job } = await hold(
    'kept',
    `${traps}; echo job $$; for i in $(seq 600); do sleep 0.1; done`,
  );
  for (const name of names) {
    holder.process.kill(`SIG${name}`);
    await says(holder, new RegExp(`got ${name}`));
  }
  await holder.stop('SIGTERM');
  assert.ok(!runs(job));
});

test('the signals that etcdctl ignores neither end a leader nor open a debugger', async () => {
  const leader = start('elect', 'calm', 'me');
  await says(leader, /\nme\n/);
  for (const signal of ['SIGUSR1', 'SIGUSR2', 'SIGALRM'] as const) leader.process.kill(signal);
  assert.equal(await leader.stop('SIGTERM'), 'exit code 143');
  assert.doesNotMatch(leader.output, /Debugger|inspector/);
});

test('a job that ends by itself may leave a process behind', async () => {
  const { holder, job } = await hold('starter', 'sleep 60 & echo job $!');
  assert.equal(await holder.exited, 'exit code 0');
  assert.ok(runs(job));
  process.kill(Number(job));
});

test('a job reads the terminal, and may take Ctrl-C more than once', async (t) => {
  const job = `process.on('SIGINT', () => console.log('ready'));
    fs.createReadStream('/dev/tty').once('data', (line) => console.log('got ' + line));
    console.log('ready');`;
  const line = `exec '${MUSTERCTL}' --endpoints=${cluster.endpoints} lock asks -- '${process.execPath}' -e "$JOB"`;
  const env = { ...process.env, SHELL: '/bin/sh', JOB: job };
  const terminal = spawn('script', ['-qec', line, '/dev/null'], { env });
  t.after(() => terminal.kill('SIGKILL'));
  let output = '';
  terminal.stdout.on('data', (text) => {
    output += text;
  });
  const shows = async (text: RegExp) => {
    while (!text.test(output)) await once(terminal.stdout, 'data');
  };
  for (const times of [1, 2]) {
    await shows(new RegExp(`(ready.*){${times}}`, 's'));
    terminal.stdin.write('\x03');
  }
  await shows(/(ready.*){3}/s);
  assert.equal((await muster.kv.list('asks/')).items.length, 1);
  terminal.stdin.write('an answer\n');
  await shows(/got an answer/);
});

test("the command's exit code is that of the job", async () => {
  assert.equal(await start('lock', 'failing', '--', 'sh', '-c', 'exit 7').exited, 'exit code 7');
});
