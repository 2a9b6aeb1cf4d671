import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseFieldTexts, REGISTRATION_FIELDS } from './instance-flags.ts';

test("a check's switch may follow its path, and any other word after a comma belongs to the value", () => {
  const parse = (name: 'check' | 'metadata', text: string) => ({
    ...(parseFieldTexts(REGISTRATION_FIELDS[name], [text]) as object),
  });
  assert.deepEqual(parse('check', 'http=/healthz,tls'), { http: '/healthz', tls: true });
  assert.deepEqual(parse('check', 'grpc,tls,port=1'), { grpc: true, tls: true, port: 1 });
  assert.deepEqual(parse('check', 'http=/up/db,tlsv1'), { http: '/up/db,tlsv1' });
  assert.deepEqual(parse('check', 'grpc,headers.Host=a:1,headers.X-Key=007,headers.Accept=a,b,tls'), {
    grpc: true,
    tls: true,
    headers: Object.assign(parseFieldTexts(REGISTRATION_FIELDS.metadata, []) as object, {
      Host: 'a:1',
      'X-Key': '007',
      Accept: 'a,b',
    }),
  });
  assert.deepEqual(parse('metadata', 'speaks=tcp,tls'), { speaks: 'tcp,tls' });
});
