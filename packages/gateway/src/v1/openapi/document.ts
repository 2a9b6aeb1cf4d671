/** The OpenAPI document as the gateway uses it: one operation per path and method. */
import { readFileSync } from 'node:fs';
import { assert } from '@muster/base';

export type JsonSchema = { readonly [name: string]: unknown };
export type Parameter = {
  readonly name: string;
  readonly in: 'path' | 'query' | 'header';
  readonly required?: boolean;
  readonly schema: JsonSchema;
};
export type ApiOperation = {
  readonly id: string;
  /** As in the document: `/v1/leases/{id}`. */
  readonly path: string;
  readonly method: string;
  readonly parameters: readonly Parameter[];
  readonly bodyRequired: boolean;
  /** Keyed by media type. Empty if the operation takes no body. */
  readonly bodySchemas: Readonly<Record<string, JsonSchema>>;
};

type Raw = { readonly [name: string]: unknown };

export const METHODS = ['get', 'put', 'post', 'delete', 'patch'] as const;
/** The extension that lists the parameters of an operation that the server accepts and generators must not see. */
export const SHORTHANDS = 'x-shorthand-parameters';
/** Generated from `openapi/gateway.v1.yaml`, because parsing YAML would slow down startup. */
const SOURCE = new URL('../gen/openapi.json', import.meta.url);

export class OpenApiDocument {
  readonly root: Raw;
  readonly operations = new Map<string, ApiOperation>();
  readonly json: string;

  constructor(json: string) {
    this.root = JSON.parse(json) as Raw;
    this.json = json;
    for (const [path, item] of Object.entries(this.root.paths as Record<string, Raw>))
      for (const method of METHODS) if (item[method]) this.#addOperation(path, method, item);
  }

  listMethods(path: string): string[] {
    return [...this.operations.values()].filter((o) => o.path === path).map((o) => o.method.toUpperCase());
  }

  resolve(value: unknown): Raw {
    let at = value as Raw;
    while (typeof at.$ref === 'string') {
      const steps = at.$ref.slice(2).split('/');
      at = steps.reduce<Raw>((node, step) => node[step] as Raw, this.root);
      assert(at !== undefined, `the document has nothing at ${steps.join('/')}`);
    }
    return at;
  }

  #addOperation(path: string, method: string, item: Raw): void {
    const raw = item[method] as Raw;
    const id = raw.operationId as string;
    const listed = [item.parameters, raw[SHORTHANDS], raw.parameters].flatMap(
      (list) => (list as Raw[]) ?? [],
    );
    const body = raw.requestBody === undefined ? undefined : this.resolve(raw.requestBody);
    const content = (body?.content ?? {}) as Record<string, { readonly schema: JsonSchema }>;
    this.operations.set(id, {
      id,
      path,
      method,
      parameters: listed.map((parameter) => this.resolve(parameter) as unknown as Parameter),
      bodyRequired: body?.required === true,
      bodySchemas: Object.fromEntries(Object.entries(content).map(([type, { schema }]) => [type, schema])),
    });
  }
}

export function loadDocument(): OpenApiDocument {
  return new OpenApiDocument(readFileSync(SOURCE, 'utf8'));
}
