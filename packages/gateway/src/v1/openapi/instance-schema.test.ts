/** The fields and filters are derived from the published documents, and must judge a value as ajv does. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { INSTANCE_FIELDS, INSTANCE_FILTERS, type InstanceField, NAME_FIELDS } from '@muster/services';
import { Ajv2020 } from 'ajv/dist/2020.js';
import { type JsonSchema, loadDocument } from './document.ts';
import { FILTER_PARAMETERS, isFilter } from './validate.ts';

const document = loadDocument();
const FRAMES = new URL('../../../../../openapi/ws-frames.v1.schema.json', import.meta.url);
const ajv = new Ajv2020({ strict: false, validateFormats: false });
const named = (name: string) => document.resolve({ $ref: `#/components/schemas/${name}` });

const around = (...bounds: number[]) => bounds.flatMap((bound) => [bound - 1, bound, bound + 1]);
const LENGTHS = around(1, 16, 64, 128, 255, 2048, 4096);
const TEXTS = LENGTHS.flatMap((length) => ['a'.repeat(length), '😀'.repeat(length)]);
const WORDS = [
  'starting',
  'up',
  'draining',
  'down',
  'maintenance',
  'passing',
  'warning',
  'critical',
  'unknown',
];
/** Values of every type, on both sides of every bound. */
const SAMPLES: readonly unknown[] = [
  ...[null, true, 0.5, '15s', 'a:b@c', '-a', 'A', { tcp: true }, { tcp: true, every: '1s' }, [1], { a: 1 }],
  ...around(0, 2, 65_535, 86_400, 1_000_000),
  ...LENGTHS.map((length) => 'http://a/'.padEnd(length, 'a')),
  ...[...TEXTS, ...WORDS].flatMap((text) => [text, [text], { http: '/', name: text }]),
  ...around(1, 8, 16, 64).flatMap((count) => [
    Array(count).fill('up'),
    Array(count).fill('passing'),
    Object.fromEntries(Array.from({ length: count }, (_, i) => [`name${i}`, 'a'])),
  ]),
];
/** JSON Schema cannot say all that these demand, so the document allows more. */
const STRICTER = ['url', 'address', 'ttl', 'warmup'];

function assertAgrees(name: string, field: InstanceField, schema: JsonSchema): void {
  const isDocumented = ajv.compile({ ...schema, components: document.root.components });
  const allowed = SAMPLES.filter((value) => isDocumented(value));
  const accepted = SAMPLES.filter((value) => field.accepts(value));
  assert.notEqual(accepted.length, 0, name);
  const expected = STRICTER.includes(name) ? allowed.filter((value) => accepted.includes(value)) : allowed;
  assert.deepEqual(accepted, expected, name);
}

test('the OpenAPI document has the fields of the schema, with the same bounds', () => {
  const properties = named('InstancePut').properties as Record<string, JsonSchema>;
  assert.deepEqual(Object.keys(properties), Object.keys(INSTANCE_FIELDS));
  for (const [name, field] of Object.entries(INSTANCE_FIELDS))
    assertAgrees(name, field, properties[name] as JsonSchema);
  for (const member of Object.keys(named('HealthCheck').properties as object))
    assert.ok(INSTANCE_FIELDS.check.accepts({ [member]: 1 }), member);
  assertAgrees('name', NAME_FIELDS.name, named('ServiceName'));
  assertAgrees('id', NAME_FIELDS.id, named('InstanceId'));
  assertAgrees('namespace', NAME_FIELDS.namespace, named('Namespace'));
});

test('lists and watches have every filter of the schema, with the same bounds', () => {
  const { name, ns, calls, ...frame } = JSON.parse(readFileSync(FRAMES, 'utf8')).$defs.ServiceSelection
    .properties;
  assert.deepEqual(Object.keys(frame).sort(), Object.keys(INSTANCE_FILTERS).sort());
  for (const [name, filter] of Object.entries(INSTANCE_FILTERS)) assertAgrees(name, filter, frame[name]);
  const filtering = [...document.operations.values()]
    .map(({ path, parameters }) => ({
      path,
      filters: parameters.filter(isFilter),
    }))
    .filter(({ filters }) => filters.length > 0);
  // Nothing but `parseFilter` checks parameters with these names, so a further route must call it too.
  assert.deepEqual(
    filtering.map(({ path, filters }) => [path, FILTER_PARAMETERS.length - filters.length]),
    [
      ['/v1/services/{name}/instances', 0],
      ['/v1/instances', 0],
      ['/v1/services/{name}/pick', ['status', 'health'].length],
      ['/v1/sd/prometheus', 0],
      ['/v1/watch', 0],
    ],
  );
  for (const { name, schema } of filtering[0]?.filters ?? []) {
    const filter = INSTANCE_FILTERS[name as keyof typeof INSTANCE_FILTERS];
    // A query cannot spell an empty list.
    if (filter) assertAgrees(name, filter, { minItems: 1, ...schema });
  }
});
