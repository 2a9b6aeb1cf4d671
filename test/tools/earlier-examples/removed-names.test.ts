import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listRemovedNames, mayUse } from './removed-names.ts';

const CASES = [
  {
    record: 'musterd-ctl.txt',
    earlier: 'musterd ctl del --all <bool>\nmusterd ctl get --all <bool>',
    present: 'musterd ctl get --all <bool>',
    broken: 'npx musterd ctl del / --all=true',
    sound: 'npx musterd ctl get / --all=true',
  },
  {
    record: 'musterd-server.txt',
    earlier: 'musterd server --name <value> ETCD_NAME',
    present: 'musterd server --name <value> MUSTER_NAME',
    broken: 'ETCD_NAME=m1',
    sound: 'musterd server --name m1',
  },
  {
    record: 'sdk.txt',
    earlier: 'type Options = {\n    readonly ttl?: string;\n};\n\nfunction connect(): Client;',
    present: 'type Options = {\n};\n\nfunction connect(): Client;',
    broken: "connect({ ttl: '5s' });",
    sound: 'connect(); // It has no ttl.',
  },
  {
    record: 'muster.schema.json',
    earlier: '{ "properties": { "port": {}, "check": { "properties": { "port": {} } } } }',
    present: '{ "properties": { "check": { "properties": { "port": {} } } } }',
    broken: 'port: 80',
    sound: 'check: {}',
  },
  {
    record: 'gateway.v1.yaml',
    earlier: 'paths: { "/v1/locks/{name}": {}, /v1/kv: {} }',
    present: 'paths: { /v1/kv: {} }',
    broken: 'curl localhost:2379/v1/locks/nightly',
    sound: 'curl localhost:2379/v1/kv',
  },
];

for (const { record, earlier, present, broken, sound } of CASES)
  test(`an example is found if it uses what ${record} has lost`, () => {
    const readOnly = (text: string) => (path: string) => (path.endsWith(`/${record}`) ? text : '');
    const removed = listRemovedNames(readOnly(earlier), readOnly(present));
    const isFound = (code: string) => removed.some((name) => mayUse(code, name));
    assert.deepEqual([isFound(broken), isFound(sound)], [true, false]);
  });
