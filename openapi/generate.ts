/** Writes what is made from the document: `npm run generate`. */
import { readFileSync, writeFileSync } from 'node:fs';
import openapiTS, { astToString, COMMENT_HEADER } from 'openapi-typescript';
import { parse } from 'yaml';
import { compileFrameSchemas, compileSchemas } from '../packages/gateway/src/v1/openapi/compile-schemas.ts';
import { METHODS, SHORTHANDS } from '../packages/gateway/src/v1/openapi/document.ts';
import { withRouteTable } from '../test/tools/reference/route-table.ts';
import { formatApplicationSchema } from './application-schema.ts';
import { formatErrorsPage } from './errors-page.ts';
import { withFieldTables } from './fields-tables.ts';
import { formatFlagsPage } from './flags-page.ts';
import { withLimitTable } from './limits-table.ts';

const SOURCE = new URL('./gateway.v1.yaml', import.meta.url);
const FRAMES = new URL('./ws-frames.v1.schema.json', import.meta.url);
const LIMITS = new URL('../docs/reference/limits.md', import.meta.url);
const FIELDS = new URL('../docs/reference/fields.md', import.meta.url);
const REST = new URL('../docs/reference/rest.md', import.meta.url);

type Generated = { readonly target: URL; readonly text: string };

/** The gateway's own types have all the parameters that it accepts. */
function withShorthands(yaml: string): string {
  const document = parse(yaml);
  for (const path of Object.keys(document.paths)) {
    for (const method of METHODS) {
      const operation = document.paths[path][method];
      operation?.parameters?.push(...(operation[SHORTHANDS] ?? []));
    }
  }
  return JSON.stringify(document);
}

/** Returns the names that programs need at runtime, where types are gone and the whole document is too large. */
function formatNames(yaml: string): string {
  const { schemas } = parse(yaml).components;
  const lists = {
    CHECK_MEMBERS: Object.keys(schemas.HealthCheck.properties),
    INSTANCE_FIELD_NAMES: Object.keys(schemas.InstancePut.properties),
    INSTANCE_HEALTHS: schemas.InstanceHealth.enum,
    INSTANCE_STATUSES: schemas.InstanceStatus.enum,
    ORIGIN_SOURCES: schemas.Origin.properties.source.enum,
  };
  const lines = Object.entries(lists).map(
    ([name, list]) => `export const ${name} = ${JSON.stringify(list)} as const;\n`,
  );
  return `// Generated from openapi/gateway.v1.yaml by \`npm run generate\`.\n${lines.join('')}`;
}

/** The generated files: types and names for both sides of the wire, the document as the gateway serves it, its validators, and the references of routes, fields, limiters, errors and flags. */
export async function generate(): Promise<Generated[]> {
  const yaml = readFileSync(SOURCE, 'utf8');
  const types = await openapiTS(withShorthands(yaml), { silent: true, defaultNonNullable: false });
  const json = `${JSON.stringify(parse(yaml), null, 1)}\n`;
  return [
    { target: REST, text: withRouteTable(readFileSync(REST, 'utf8'), parse(yaml).paths) },
    { target: FIELDS, text: withFieldTables(readFileSync(FIELDS, 'utf8')) },
    {
      target: new URL('../apps/musterd/src/gen/muster.schema.json', import.meta.url),
      text: formatApplicationSchema(),
    },
    { target: LIMITS, text: withLimitTable(readFileSync(LIMITS, 'utf8')) },
    { target: new URL('../docs/reference/errors.md', import.meta.url), text: formatErrorsPage() },
    { target: new URL('../docs/reference/flags.md', import.meta.url), text: formatFlagsPage() },
    {
      target: new URL('../packages/contract/src/gen/openapi.ts', import.meta.url),
      text: COMMENT_HEADER + astToString(types),
    },
    { target: new URL('../packages/contract/src/gen/names.ts', import.meta.url), text: formatNames(yaml) },
    {
      target: new URL('../packages/gateway/src/v1/gen/openapi.json', import.meta.url),
      text: json,
    },
    {
      target: new URL('../packages/gateway/src/v1/gen/validators.ts', import.meta.url),
      text: compileSchemas(json),
    },
    {
      target: new URL('../packages/gateway/src/v1/gen/frame-validators.ts', import.meta.url),
      text: compileFrameSchemas(readFileSync(FRAMES, 'utf8')),
    },
  ];
}

if (import.meta.main) {
  for (const { target, text } of await generate()) writeFileSync(target, text);
}
