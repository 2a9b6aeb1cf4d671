/** What a learner answers: etcdctl of Debian on a learner of the real etcd and of Muster, and every call of the protocol. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { Client, credentials, makeGenericClientConstructor } from '@grpc/grpc-js';
import { PERMISSIONS } from '../../suites/conformance/permissions-table.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { debianProgram } from '../../support/debian.ts';
import { post } from '../../support/etcd-json.ts';
import { goProgram } from '../../support/go.ts';
import { firstAnswer } from '../../support/grpc-call.ts';
import { freePorts } from '../../support/ports.ts';
import { SERVER } from '../../support/programs.ts';
import { canRun, KINDS, SERVING } from '../store/clients/servers.ts';

const etcdctl = debianProgram('etcdctl');
const NOT_FOR_LEARNERS = /etcdserver: rpc not supported for learner/;

type Result = { readonly code: number; readonly out: string };

function run(endpoint: string, line: string): Promise<Result> {
  const args = [`--endpoints=${endpoint}`, '--command-timeout=5s', ...line.split(' ')];
  const env = { PATH: process.env.PATH, ETCDCTL_API: '3' };
  return new Promise((resolve) => {
    execFile(etcdctl as string, args, { env }, (error, stdout, stderr) =>
      resolve({ code: error ? 1 : 0, out: `${stdout}${stderr}` }),
    );
  });
}

const Health = makeGenericClientConstructor(
  {
    check: {
      path: '/grpc.health.v1.Health/Check',
      requestStream: false,
      responseStream: false,
      requestSerialize: (bytes: Buffer) => bytes,
      requestDeserialize: (bytes: Buffer) => bytes,
      responseSerialize: (bytes: Buffer) => bytes,
      responseDeserialize: (bytes: Buffer) => bytes,
    },
  },
  'Health',
);

/** The answer's bytes in hexadecimal (`0801` is serving), or the error's text. */
function health(address: string): Promise<string> {
  const client = new Health(address, credentials.createInsecure());
  return new Promise((resolve) => {
    const done = (error: { details: string } | null, answer: Buffer) => {
      client.close();
      resolve(error === null ? answer.toString('hex') : error.details);
    };
    (client as unknown as { check(request: Buffer, done: unknown): void }).check(Buffer.alloc(0), done);
  });
}

type Pair = {
  /** Of the voter and of the learner, `host:port`. */
  readonly addresses: readonly [string, string];
  stop(): Promise<void>;
};

/** One voter with the key `a`, and a learner that has it. `program` takes etcd's flags. */
async function startWithLearner([program, ...first]: readonly [string, ...string[]]): Promise<Pair> {
  const dir = temporaryDirectory('learner');
  const ports = await freePorts(4);
  const url = (at: number) => `http://127.0.0.1:${ports[at]}`;
  const children: Child[] = [];
  const start = async (name: string, at: number, cluster: string, ...flags: readonly string[]) => {
    const child = new Child(program, [
      ...first,
      `--name=${name}`,
      `--data-dir=${join(dir, name)}`,
      `--listen-client-urls=${url(at)}`,
      `--advertise-client-urls=${url(at)}`,
      `--listen-peer-urls=${url(at + 1)}`,
      `--initial-advertise-peer-urls=${url(at + 1)}`,
      `--initial-cluster=${cluster}`,
      ...flags,
    ]);
    children.push(child);
    await child.ready(async () => assert.ok(SERVING.test(child.output)), 30_000);
  };
  const stop = async () => {
    await Promise.all(children.map((child) => child.stop('SIGKILL')));
    rmSync(dir, { recursive: true, force: true });
  };
  try {
    await start('m0', 0, `m0=${url(1)}`);
    await post(url(0), '/v3/kv/put', { key: 'YQ==', value: 'MQ==' });
    await post(url(0), '/v3/cluster/member/add', { peerURLs: [url(3)], isLearner: true });
    await start('m1', 2, `m0=${url(1)},m1=${url(3)}`, '--initial-cluster-state=existing');
  } catch (error) {
    await stop();
    throw error;
  }
  return { addresses: [`127.0.0.1:${ports[0]}`, `127.0.0.1:${ports[2]}`], stop };
}

const newest = goProgram('etcd-3.7.5');
const MUSTER = [process.execPath, SERVER] as const;

describe('learners of Muster and of etcd 3.7.5', { skip: newest === undefined }, () => {
  test('refuse the same calls with the same code', async () => {
    const pairs = await Promise.all([startWithLearner([newest as string]), startWithLearner(MUSTER)]);
    try {
      const [theirs, ours] = await Promise.all(
        pairs.map(async ({ addresses }) => {
          const client = new Client(addresses[1], credentials.createInsecure());
          const answers = await Promise.all(
            PERMISSIONS.map(async ({ method, request }) => {
              const answer = await firstAnswer(client, method, request);
              if ('code' in answer) return `${method.name}: ${answer.code} ${answer.text}`;
              const { canceled, cancelReason } = answer.message as {
                canceled?: boolean;
                cancelReason?: string;
              };
              return `${method.name}: ${canceled ? cancelReason : 'ok'}`;
            }),
          );
          client.close();
          return answers;
        }),
      );
      assert.deepEqual(ours, theirs);
      const answered = ours?.filter((answer) => !NOT_FOR_LEARNERS.test(answer));
      assert.deepEqual(answered, ['Status: ok', 'Snapshot: ok']);
    } finally {
      await Promise.all(pairs.map((pair) => pair.stop()));
    }
  });
});

for (const kind of KINDS) {
  const skip = etcdctl === undefined || !canRun(kind);
  describe(`a learner of ${kind}`, { skip }, () => {
    test('answers its status and serializable ranges, and refuses the rest', async () => {
      const program =
        kind === 'muster' ? MUSTER : ([debianProgram('etcd') as string, '--logger=zap'] as const);
      const pair = await startWithLearner(program);
      const [voter, learner] = pair.addresses;
      try {
        assert.equal((await run(learner, 'get a --consistency=s')).out, 'a\n1\n');
        assert.match((await run(learner, 'endpoint status')).out, /, false, true, \d+, \d+, \d+, \n$/);
        for (const line of ['get a', 'put a 2', 'del a', 'lease list', 'member list', 'alarm list']) {
          const { code, out } = await run(learner, line);
          assert.equal(code, 1, line);
          assert.match(out, NOT_FOR_LEARNERS, line);
        }
        const unhealthy = await run(learner, 'endpoint health');
        assert.equal(unhealthy.code, 1);
        assert.match(
          unhealthy.out,
          /is unhealthy: failed to commit proposal: .*rpc not supported for learner/,
        );
        assert.match(await health(learner), NOT_FOR_LEARNERS);
        assert.equal(await health(voter), '0801');
        assert.match((await run(voter, 'endpoint health')).out, /is healthy/);
      } finally {
        await pair.stop();
      }
    });
  });
}
