/** Writes what is made from the document: `npm run generate`. */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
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
  const patterns = Object.entries({
    INSTANCE_ID: schemas.InstanceId,
    LANE_NAME: schemas.LaneName,
    NAMESPACE: schemas.Namespace,
    SERVICE_NAME: schemas.ServiceName,
  }).map(([name, { pattern }]) => `export const ${name}_PATTERN = ${new RegExp(pattern)};\n`);
  return `// Generated from openapi/gateway.v1.yaml by \`npm run generate\`.\n${[...lines, ...patterns].join('')}`;
}

/** Returns the schemas from which the fields of a registration and the filters of a lookup take their types and bounds. */
function formatInstanceSchemas(yaml: string, frames: string): string {
  const { schemas } = parse(yaml).components;
  const { $defs } = JSON.parse(frames);
  // A query cannot spell every filter as one parameter, and a frame can.
  const { name, ns, calls, ...filters } = $defs.ServiceSelection.properties;
  const { check, ...fields } = schemas.InstancePut.properties;
  const tables = {
    CHECK_SCHEMAS: schemas.HealthCheck.properties,
    FIELD_SCHEMAS: fields,
    FILTER_SCHEMAS: filters,
  };

  const formatRow = ([member, schema]: [string, unknown]) =>
    `  ${member}: ${JSON.stringify(schema, (key, value) => inlineRules(key, value, { ...$defs, ...schemas }))},\n`;
  const lines = Object.entries(tables).map(
    ([table, members]) =>
      `export const ${table} = {\n${Object.entries(members).map(formatRow).join('')}} as const;\n`,
  );
  return `// Generated from the documents in openapi/ by \`npm run generate\`.\n${lines.join('')}`;
}

const ANNOTATIONS = ['title', 'description', 'example', 'examples', 'default'];

/** A replacer for `JSON.stringify`, which resolves references and leaves out what is only for readers. */
function inlineRules(key: string, value: { readonly $ref?: string }, named: Record<string, object>): unknown {
  if (ANNOTATIONS.includes(key)) return undefined;
  if (!value?.$ref) return value;
  const { $ref, ...own } = value;
  return { ...named[basename($ref)], ...own };
}

/** The generated files: types and names for both sides of the wire, the document as the gateway serves it, its validators, and the references of routes, fields, limiters, errors and flags. */
export async function generate(): Promise<Generated[]> {
  const yaml = readFileSync(SOURCE, 'utf8');
  const frames = readFileSync(FRAMES, 'utf8');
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
      target: new URL('../packages/contract/src/gen/instance-schemas.ts', import.meta.url),
      text: formatInstanceSchemas(yaml, frames),
    },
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
      text: compileFrameSchemas(frames),
    },
  ];
}

if (import.meta.main) {
  for (const { target, text } of await generate()) writeFileSync(target, text);
}
