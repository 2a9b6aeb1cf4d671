import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from 'yaml';
import { files, ROOT, read } from '../../../apps/dev/src/repository.ts';
import { generate } from '../../../openapi/generate.ts';

test('the committed files are what the document generates', async () => {
  for (const { target, text } of await generate()) {
    assert.equal(readFileSync(target, 'utf8'), text, 'run: npm run generate');
  }
});

test('the schema of muster.yaml takes the examples, and refuses a misspelt field', () => {
  const { Ajv } = createRequire(join(ROOT, 'packages/gateway/'))('ajv');
  const isValid = new Ajv({ allowUnionTypes: true }).compile(
    JSON.parse(read('apps/musterd/src/gen/muster.schema.json')),
  );
  const examples = files.filter((file) => file.endsWith('/muster.yaml'));
  assert.ok(examples.length >= 3);
  for (const file of examples) assert.ok(isValid(parse(read(file), { merge: true })), file);
  assert.equal(isValid({ services: { cart: { command: 'serve', replica: 2 } } }), false);
});

/** 421 and 431 are sent before the request reaches the API, and are no problem documents. */
const OTHER_ERRORS: Readonly<Record<string, string>> = {
  401: 'Unauthenticated',
  421: 'Misdirected',
  431: 'HeadTooLarge',
};

test('every operation has an id, a summary, its tag, and problems only as problem+json', () => {
  const document = parse(readFileSync(new URL('../../../openapi/gateway.v1.yaml', import.meta.url), 'utf8'));
  const tags = new Set(document.tags.map((tag: { name: string }) => tag.name));
  const ids = new Set<string>();
  for (const [path, item] of Object.entries<Record<string, Operation>>(document.paths)) {
    for (const [method, operation] of Object.entries(item)) {
      if (method === 'parameters') continue;
      const where = `${method} ${path}`;
      assert.ok(operation.operationId && !ids.has(operation.operationId), `${where}: an id of its own`);
      ids.add(operation.operationId);
      assert.ok(operation.summary, `${where}: a summary`);
      assert.ok(
        operation.tags.every((tag) => tags.has(tag)),
        `${where}: known tags`,
      );
      for (const [status, response] of Object.entries(operation.responses)) {
        if (Number(status) < 400) continue;
        const name = OTHER_ERRORS[status] ?? 'Problem';
        assert.equal(response.$ref, `#/components/responses/${name}`, `${where} ${status}`);
      }
    }
  }
});

type Operation = {
  readonly operationId: string;
  readonly summary: string;
  readonly tags: readonly string[];
  readonly responses: Readonly<Record<string, { readonly $ref?: string }>>;
};
