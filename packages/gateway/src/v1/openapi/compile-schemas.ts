/**
 * Compiles the schemas of requests and frames to the validators in `gen/`. A server that compiled them itself would
 * hold up all its clients for as long as 50 ms at the first request of each kind.
 */
import { Ajv2020, type AnySchemaObject, type Options } from 'ajv/dist/2020.js';
import standalone from 'ajv/dist/standalone/index.js';
import { OpenApiDocument } from './document.ts';

const HEAD = `// @ts-nocheck
// Generated from the schemas in openapi/ by \`npm run generate\`. Do not edit it.
`;
/** Ajv's code loads its helpers with `require`, even in a module. */
const HELPER = /require\("(ajv\/dist\/runtime\/(\w+))"\)/g;

/** Returns a module that exports `VALIDATORS`, a map from the JSON of each schema to its function. */
export function compileSchemas(documentJson: string): string {
  const document = new OpenApiDocument(documentJson);
  const used = [...document.operations.values()].flatMap(({ parameters, bodySchemas }) => [
    ...parameters.map(({ schema }) => schema),
    ...Object.values(bodySchemas),
  ]);
  const root = JSON.parse(JSON.stringify(document.root), checkNamesFirst);
  return compile(root, new Map(used.map((schema) => [JSON.stringify(schema), schema])));
}

/** Ajv stops at the first error and runs `allOf` early, so it would report a guessed member only as a missing one. */
function checkNamesFirst(_: string, schema: AnySchemaObject | null): unknown {
  if (schema?.additionalProperties !== false || !schema.allOf) return schema;

  const properties = Object.fromEntries(Object.keys(schema.properties).map((name) => [name, true]));
  return { ...schema, allOf: [{ additionalProperties: false, properties }, ...schema.allOf] };
}

/** Returns a module whose `VALIDATORS` are keyed by the type of a client's frame. */
export function compileFrameSchemas(schemaJson: string): string {
  const { $defs } = JSON.parse(schemaJson);
  const byType = new Map<string, object>();
  for (const { $ref } of $defs.ClientFrame.oneOf) {
    const frame = $defs[$ref.replace('#/$defs/', '')];
    byType.set(frame.properties.t.const, frame);
  }
  return compile({ $defs }, byType, { inlineRefs: true });
}

function compile(root: object, schemas: ReadonlyMap<string, object>, options?: Options): string {
  const ajv = new Ajv2020({
    strict: false,
    strictNumbers: true,
    allErrors: false,
    // Errors include the failed schema and value, from which messages name what is allowed.
    verbose: true,
    validateFormats: false,
    validateSchema: false,
    inlineRefs: false,
    code: { source: true, esm: true },
    ...options,
  });
  ajv.addSchema(root, 'gateway');
  const names = [...schemas.values()].map((schema, i) => {
    // References have to resolve from outside the document.
    ajv.addSchema(
      JSON.parse(JSON.stringify(schema).replaceAll('"$ref":"#/', '"$ref":"gateway#/')),
      `check${i}`,
    );
    return `check${i}`;
  });
  const imports = new Set<string>();
  const code = standalone
    .default(ajv, Object.fromEntries(names.map((name) => [name, name])))
    .replaceAll(HELPER, (_, path, name) => {
      imports.add(`import ${name} from '${path}.js';\n`);
      return name;
    })
    .replaceAll('export const ', '\nconst ');
  const entries = [...schemas.keys()].map((key, i) => `  [${JSON.stringify(key)}, ${names[i]}],\n`);
  const map = `export const VALIDATORS: ReadonlyMap<string, unknown> = new Map([\n${entries.join('')}]);\n`;
  return `${HEAD}${[...imports].join('')}${code}\n${map}`;
}
