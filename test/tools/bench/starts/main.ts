/**
 * `node test/tools/bench/starts/main.ts [--quick]`
 *
 * Measures short commands and a short program as whole processes, beside a Node that does nothing. They run from the packed tarballs,
 * in a project of their own, against one member.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { NAMES } from '../../../../apps/dev/src/release/published.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import { startMuster } from '../../../support/muster.ts';
import { installed, packed, plainEnv } from '../../../support/packed.ts';
import { median } from '../median.ts';
import { formatTable } from '../page.ts';
import { formatRatio } from '../report.ts';

const ROUNDS = process.argv.includes('--quick') ? 1 : 9;
const MUSTERD = 'node_modules/.bin/musterd';
const PROGRAM = `import { connect } from '${NAMES.sdk}';
await using muster = connect();
console.log((await muster.services.discover('orders')).instances[0].url);`;

const runMusterd = (line: string) => ({ title: `\`musterd ${line}\``, args: [MUSTERD, ...line.split(' ')] });

const PROCESSES = [
  { title: '`node -e 0`', args: ['-e', '0'] },
  ...['--version', 'ctl get greeting', 'ctl service list', 'ctl config get orders', 'url orders'].map(
    runMusterd,
  ),
  { title: 'A program that imports the SDK, discovers a service and ends', args: ['discover.mjs'] },
];

const project = await installed(await packed(NAMES.musterd), await packed(NAMES.sdk));
writeFileSync(join(project, 'discover.mjs'), PROGRAM);
const cluster = await startMuster(1);
const env = {
  ...plainEnv(),
  MUSTER_ENDPOINTS: cluster.endpoints.join(),
  XDG_CACHE_HOME: temporaryDirectory('caches'),
  // Reading these certificates would slow every process alike, and so flatter the ratios.
  NODE_EXTRA_CA_CERTS: undefined,
};

async function put(path: string, value: object): Promise<void> {
  const request = {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(value),
  };
  const response = await fetch(cluster.endpoints[0] + path, request);
  assert.ok(response.ok, await response.text());
}

/** Returns the milliseconds from the process's start to its end. A shell takes the time, because a fork of this large process is slow. */
function measure({ args }: (typeof PROCESSES)[number]): number {
  const script = 'TIMEFORMAT=%3R; time "$@"';
  const options = {
    cwd: project,
    env: { ...env, LC_NUMERIC: 'C' },
    encoding: 'utf8',
    timeout: 60_000,
  } as const;
  const { status, stderr } = spawnSync('bash', ['-c', script, 'bash', process.execPath, ...args], options);
  assert.equal(status, 0, stderr);
  return 1000 * Number(stderr);
}

try {
  await put('/v1/kv/greeting', { text: 'hello' });
  await put('/v1/services/orders/instances/a', { url: 'http://127.0.0.1:1', permanent: true });
  await put('/v1/configs/orders', { retries: 3 });

  // The first round fills the compile cache.
  const [, ...rounds] = Array.from({ length: 1 + ROUNDS }, () => PROCESSES.map(measure));
  const findMedian = (index: number) => median(rounds.map((round) => round[index] as number));
  const rows = PROCESSES.map(({ title }, i) => [
    title,
    `${findMedian(i).toFixed(0)} ms`,
    formatRatio(findMedian(i), findMedian(0)),
  ]);
  console.log(formatTable([['process', 'time', 'ratio'], ...rows]));
} finally {
  await cluster.close();
}
