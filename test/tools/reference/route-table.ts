/** Writes the operations of the OpenAPI document into docs/reference/rest.md. `npm run generate` calls it. */
import assert from 'node:assert/strict';
import { METHODS } from '../../../packages/gateway/src/v1/openapi/document.ts';

type Paths = Readonly<Record<string, Readonly<Record<string, { readonly summary: string } | undefined>>>>;

const TABLE = /^(\| route \|.*\n\|-.*\n)(?:\|.*\n)*/m;

/** Returns the page with one row for each operation in its table of routes, in the order of the document. */
export function withRouteTable(page: string, paths: Paths): string {
  assert.match(page, TABLE, 'the page has no table of routes');
  const rows = Object.entries(paths).flatMap(([path, operations]) =>
    METHODS.flatMap((method) => {
      const operation = operations[method];
      return operation ? [`| \`${method.toUpperCase()} ${path}\` | ${operation.summary} |\n`] : [];
    }),
  );
  return page.replace(TABLE, (_, head) => head + rows.join(''));
}
