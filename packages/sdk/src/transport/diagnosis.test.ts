import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import { type Answer, FakeTransport, settle } from '../../test/fake-transport.ts';
import { explainTo } from '../browser/network-errors.ts';
import { MusterError } from '../core/errors.ts';
import { explainFailure } from '../node/transport/network-errors.ts';
import type { SocketFailure } from './connection.ts';
import { diagnose } from './diagnosis.ts';
import { type HttpResponse, TransportError } from './transport.ts';

const MEMBER = '{"etcdserver":"3.7.4"}';
const UNOPENED: SocketFailure = {
  endpoint: 'x',
  cause: 'closed with 1006',
  opened: false,
  problem: undefined,
};

type Case = {
  readonly endpoint?: string;
  /** An error code, or the status and body of a response. */
  readonly answer?: string | readonly [number, string];
  /** The responses of a reachable member, by path. */
  readonly also?: Readonly<Record<string, readonly [number, string]>>;
  readonly lastFailure?: SocketFailure;
  readonly error?: MusterError;
  readonly page?: string;
};

const WELL = { '/health': [200, '{"health":"true","reason":""}'], '/v1/status': [200, '{}'] } as const;
const ill = (reason: string) => ({ '/health': [503, `{"health":"false","reason":"${reason}"}`] }) as const;

async function ask(given: Case): Promise<string> {
  const { endpoint = 'http://a:1', answer = [200, MEMBER], also, page, ...rest } = given;
  const transport = new FakeTransport();
  transport.request = async ({ url }): Promise<HttpResponse> => {
    const path = url.slice(endpoint.length);
    if (path !== '/version') {
      const [status, text] = { ...WELL, ...also }[path] ?? assert.fail(path);
      return { status, body: utf8(text), header: () => undefined };
    }
    if (typeof answer === 'string') {
      const error = Object.assign(new Error('broken'), answer === '' ? {} : { code: answer });
      throw new TransportError('broken', true, error);
    }
    return { status: answer[0], body: utf8(answer[1]), header: () => undefined };
  };
  const explain = page === undefined ? explainFailure : explainTo(page);
  const symptoms = { endpoint, lastFailure: undefined, error: undefined, ...rest };
  const { cause, remedy } = await diagnose(symptoms, transport, new ManualClock(), explain);
  return `${cause}. ${remedy}`;
}

test('what keeps a call waiting is told in words, with its code and what mends it', async () => {
  const page = 'http://page';
  const problem = (code: string, status: number) => ({
    type: 'x',
    title: 'no',
    status,
    code,
    grpcCode: 2,
    retryable: true,
  });
  const cases: readonly [Case, RegExp][] = [
    [{ answer: 'ECONNREFUSED' }, /^refuses connections.*\(ECONNREFUSED\)\. Start a registry/],
    [{ answer: 'ENOTFOUND' }, /^has an unknown host name \(ENOTFOUND\)/],
    [{ answer: 'UND_ERR_SOCKET' }, /^hangs up on plain HTTP.*begin the endpoint with https:/],
    [{ endpoint: 'https://a:1', answer: 'ERR_SSL_WRONG_VERSION_NUMBER' }, /^does not speak TLS .*with http:/],
    [{ endpoint: 'https://a:1', answer: 'SELF_SIGNED_CERT_IN_CHAIN' }, /not trusted.*NODE_EXTRA_CA_CERTS/],
    [{ answer: 'EODD' }, /^cannot be used: broken \(EODD\)/],
    [{ answer: '', page }, /^cannot be reached, or does not allow this origin.*--cors=http:\/\/page/],
    [{ answer: [403, '--cors=http://b allows them\n'] }, /^refuses this client \(403\)\. --cors=http:\/\/b/],
    [{ answer: [502, '<html>'] }, /^is not ready to serve \(502\)\./],
    [{ answer: [200, '<html>'] }, /^answers, but is not a member \(200\)/],
    [{ lastFailure: UNOPENED }, /^is reachable again\./],
    [{ lastFailure: UNOPENED, also: ill('RAFT NO LEADER') }, /has no leader\. A majority/],
    [{ lastFailure: UNOPENED, also: { '/v1/status': [404, ''] } }, /^is etcd.*Put Muster's gateway/],
    [{ also: ill('ALARM CORRUPT') }, /not healthy: ALARM CORRUPT\./],
    [{ lastFailure: { ...UNOPENED, problem: problem('USER_EMPTY', 401) } }, /\(USER_EMPTY\).*auth/],
    [{ lastFailure: { ...UNOPENED, problem: problem('AUTH_FAILED', 401) } }, /\(AUTH_FAILED\)\. Check name/],
    [{ error: MusterError.fromProblem(problem('NO_LEADER', 503), 503) }, /no \(NO_LEADER\)\. A majority/],
    [{}, /^is reachable, but has not answered yet/],
  ];
  for (const [given, expected] of cases) assert.match(await ask(given), expected);
});

test('a member that stands still is told from one that is away', async () => {
  const transport = new FakeTransport();
  transport.respond = () => Promise.withResolvers<Answer>().promise;
  const clock = new ManualClock();
  const symptoms = { endpoint: 'http://a:1', lastFailure: undefined, error: undefined };
  const told = diagnose(symptoms, transport, clock, explainFailure);
  await settle();
  clock.advance(1_000);
  assert.match((await told).cause, /^does not answer within 1 s \(ETIMEDOUT\)$/);

  transport.respond = ({ url }) =>
    url.endsWith('/version')
      ? { status: 200, body: { etcdserver: '3.7.4' } }
      : Promise.withResolvers<Answer>().promise;
  const toldOfStore = diagnose(symptoms, transport, clock, explainFailure);
  await settle();
  clock.advance(1_000);
  assert.match((await toldOfStore).cause, /^is reachable, but cannot read its store within 1 s/);
});
