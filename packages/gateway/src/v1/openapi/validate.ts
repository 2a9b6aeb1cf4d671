/** Validates requests against the OpenAPI document. */
import { assert, isObject, type Steps } from '@muster/base';
import { type JsonBody, KvError, parseJsonBody } from '@muster/contract';
import { checkValue, INSTANCE_FILTERS, NAME_FIELDS } from '@muster/services';
import type { ErrorObject, ValidateFunction } from 'ajv/dist/2020.js';
import { badRequest, type Violation } from '../../http/problem-details.ts';
import { VALIDATORS } from '../gen/validators.ts';
import { parseQuery } from '../params/query-string.ts';
import type { ApiOperation, JsonSchema, OpenApiDocument, Parameter } from './document.ts';

/** Returns an empty list for a valid value. */
type Check = (value: unknown) => readonly ErrorObject[];
/** `array` is a list of fixed words, `texts` a list whose items may contain escaped commas, and `numbers` a list of numbers. */
type Coerce = 'integer' | 'number' | 'boolean' | 'array' | 'texts' | 'numbers' | 'string';
type CheckedParameter = {
  readonly name: string;
  /** The name to look up. A header's is in lower case. */
  readonly key: string;
  readonly coerce: Coerce;
  readonly check: Check;
};

type QueryValues = Readonly<Record<string, unknown>>;

const NO_VALUES: QueryValues = Object.freeze({});

/** An error names this many violations, so that a short request cannot ask for a long response. */
const VIOLATIONS_MAX = 10;

export class OperationValidator {
  readonly operation: ApiOperation;
  readonly #query: ReadonlyMap<string, CheckedParameter>;
  /** Parameters named by pattern: `meta.*`. */
  readonly #queryPatterns: readonly CheckedParameter[];
  readonly #headers: readonly CheckedParameter[];
  readonly #path: readonly CheckedParameter[];
  readonly #body: ReadonlyMap<string, Check>;

  constructor(operation: ApiOperation, document: OpenApiDocument) {
    this.operation = operation;
    const checked = (where: Parameter['in']): CheckedParameter[] =>
      operation.parameters
        .filter((p) => p.in === where)
        .map((p) => ({
          name: p.name,
          key: where === 'header' ? p.name.toLowerCase() : p.name,
          coerce: coercion(document.resolve(p.schema)),
          check: getParameterCheck(p),
        }));
    const query = checked('query');
    this.#query = new Map(query.filter((p) => !p.name.endsWith('*')).map((p) => [p.name, p]));
    this.#queryPatterns = query.filter((p) => p.name.endsWith('*'));
    this.#headers = checked('header');
    this.#path = checked('path');
    this.#body = new Map(
      Object.entries(operation.bodySchemas).map(([type, schema]) => [
        type,
        schema.$ref === `${SCHEMAS}InstancePut` ? CHECKED_LATER : getCheck(schema),
      ]),
    );
  }

  /** Returns the typed values, or throws BAD_REQUEST with the violations. */
  query(raw: string): QueryValues {
    if (raw === '') return NO_VALUES;
    const values: Record<string, unknown> = Object.create(null);
    const wrong: Violation[] = [];
    for (const [name, parts] of parseQuery(raw)) {
      const text = parts.join(',');
      const parameter = this.#query.get(name) ?? this.#patternFor(name);
      if (!parameter) {
        wrong.push(describeUnknownField('query', '', name, `one of ${this.#knownNames()}`));
      } else if (parameter.coerce === 'array' || parameter.coerce === 'texts') {
        const list = (values[name] ??= []) as string[];
        list.push(...(parameter.coerce === 'texts' && parts.length > 0 ? parts : text.split(',')));
      } else if (parameter.coerce === 'numbers') {
        const list = (values[name] ??= []) as unknown[];
        list.push(...text.split(',').map((item) => coerce({ ...parameter, coerce: 'number' }, item)));
      } else if (name in values) {
        wrong.push({ in: 'query', pointer: `/${name}`, expected: 'it once' });
      } else {
        // `?all` is true, but `?all=` is what a script with an unset variable sends.
        values[name] = parameter.coerce === 'boolean' && parts.length === 0 ? true : coerce(parameter, text);
      }
    }
    for (const name of Object.keys(values)) {
      const parameter = this.#query.get(name) ?? this.#patternFor(name);
      if (parameter) collect(wrong, 'query', `/${name}`, parameter.check, values[name]);
    }
    refuse(wrong);
    return values;
  }

  parameters(where: 'header' | 'path', get: (name: string) => string | undefined): void {
    const wrong: Violation[] = [];
    for (const { name, key, check } of where === 'header' ? this.#headers : this.#path) {
      const value = get(key);
      if (value !== undefined) collect(wrong, where, `/${name}`, check, value);
    }
    refuse(wrong);
  }

  /** Parses and validates a body, each in a step of its own. `value` is `undefined` if an optional body is absent. */
  *jsonBody(bytes: Uint8Array, contentType: string | undefined): Steps<JsonBody> {
    if (bytes.length === 0 && !this.operation.bodyRequired) return { value: undefined, parts: 0 };
    const validate = this.findBodyValidator(contentType);
    const body = yield* parseJsonBody(bytes);
    yield;
    validate(body.value);
    return body;
  }

  /** Returns a function that throws for an invalid body. Throws UNSUPPORTED_MEDIA_TYPE. */
  findBodyValidator(contentType: string | undefined): (value: unknown) => void {
    const type = mediaType(contentType);
    const check = this.#body.get(type);
    if (!check) {
      const known = [...this.#body.keys()].join(' or ');
      throw new KvError('UNSUPPORTED_MEDIA_TYPE', {
        detail: `the body is sent as ${type || 'nothing'}; content-type: ${known} expected`,
      });
    }
    return (value) => {
      const wrong: Violation[] = [];
      collect(wrong, 'body', '', check, value);
      refuse(wrong);
    };
  }

  #patternFor(name: string): CheckedParameter | undefined {
    return this.#queryPatterns.find(
      (p) => name.length >= p.name.length && name.startsWith(p.name.slice(0, -1)),
    );
  }

  #knownNames(): string {
    return [...this.#query.keys(), ...this.#queryPatterns.map((p) => p.name)].join(', ') || 'none';
  }
}

const NO_ERRORS: readonly ErrorObject[] = [];
/** `parseFilter` and `parseRegistration` check these values. */
const CHECKED_LATER: Check = () => NO_ERRORS;
const SCHEMAS = '#/components/schemas/';
const NAME_SCHEMAS: Readonly<Record<string, keyof typeof NAME_FIELDS>> = {
  ServiceName: 'name',
  InstanceId: 'id',
  Namespace: 'namespace',
};
/** The query parameters that filter instances. */
export const FILTER_PARAMETERS = [
  ...Object.keys(INSTANCE_FILTERS).filter((name) => name !== 'metadata'),
  'meta',
  'meta.*',
];

/** The `version` of a configuration shares its name with a filter. */
export const isFilter = ({ name, in: where, schema }: Parameter): boolean =>
  where === 'query' && FILTER_PARAMETERS.includes(name) && schema.$ref !== `${SCHEMAS}ConfigVersionNumber`;

function getCheck(schema: JsonSchema): Check {
  const validate = VALIDATORS.get(JSON.stringify(schema)) as ValidateFunction | undefined;
  assert(validate !== undefined, 'a schema has no validator: run npm run generate');
  return (value) => (validate(value) ? NO_ERRORS : (validate.errors ?? NO_ERRORS));
}

/** The contract's schema checks what it defines, so that REST refuses it in the same words as the SDK and the commands. */
function getParameterCheck(parameter: Parameter): Check {
  if (isFilter(parameter)) return CHECKED_LATER;

  const { in: where, schema } = parameter;
  const field = NAME_SCHEMAS[String(schema.$ref).replace(SCHEMAS, '')];
  if (field === undefined) return getCheck(schema);
  return (value) => {
    checkValue(field, NAME_FIELDS[field], value, where);
    return NO_ERRORS;
  };
}

export function mediaType(contentType = ''): string {
  const end = contentType.indexOf(';');
  return (end < 0 ? contentType : contentType.slice(0, end)).trim().toLowerCase();
}

function coercion(schema: { readonly [name: string]: unknown }): Coerce {
  const { type } = schema;
  const items = schema.items as { readonly type?: unknown; readonly enum?: unknown } | undefined;
  if (items?.type === 'string' && !items.enum) return 'texts';
  if (items?.type === 'number') return 'numbers';
  return type === 'integer' || type === 'number' || type === 'boolean' || type === 'array' ? type : 'string';
}

/** A value that does not parse stays a string, which the schema then refuses. */
function coerce({ coerce: to, name }: CheckedParameter, text: string): unknown {
  if (to === 'integer') return /^-?[0-9]{1,15}$/.test(text) ? Number(text) : text;
  if (to === 'number') return /^-?[0-9]{1,15}(\.[0-9]{1,15})?$/.test(text) ? Number(text) : text;
  if (to === 'boolean') {
    if (text === '1' || text === 'true') return true;
    return text === '0' || text === 'false' ? false : text;
  }
  // Query decoding has turned base64's `+` into a space.
  return name.endsWith('B64') ? text.replaceAll(' ', '+') : text;
}

function collect(
  into: Violation[],
  where: Violation['in'],
  pointer: string,
  check: Check,
  value: unknown,
): void {
  const errors = check(value);
  const causes = errors.filter((e) => e.keyword !== 'oneOf' && e.keyword !== 'allOf');
  // The alternative that has the value's type is the one that was meant.
  const error = causes.find((e) => e.keyword !== 'type') ?? causes[0] ?? errors[0];
  if (!error) return;

  const place = pointer + error.instancePath;
  // A guessed name is often the reason why a member is missing, which the validator reports first.
  const unknown = errors
    .filter((e) => e.instancePath === error.instancePath)
    .map(findUnknownMember)
    .find(Boolean);
  if (unknown) into.push(describeUnknownField(where, place, unknown.name, unknown.expected));
  else into.push({ in: where, pointer: place, expected: expected(error, errors) });
}

function findUnknownMember({
  parentSchema,
  data,
}: ErrorObject): { name: string; expected: string } | undefined {
  if (parentSchema?.additionalProperties !== false || !isObject(data)) return undefined;

  const allowed = Object.keys(parentSchema.properties ?? {});
  const name = Object.keys(data).find((given) => !allowed.includes(given));
  return name === undefined ? undefined : { name, expected: `one of the members ${allowed.join(', ')}` };
}

function describeUnknownField(where: string, parent: string, name: string, expected: string): Violation {
  const escaped = name.replaceAll('~', '~0').replaceAll('/', '~1');
  return { in: where, pointer: `${parent}/${escaped}`, expected, code: 'UNKNOWN_FIELD' };
}

/** What the keywords `minLength`, `maxItems` and the like count. */
const UNITS: Record<string, string> = { Length: 'character', Items: 'item', Properties: 'member' };

const BOUNDS: Record<string, string> = { '>': 'more than', '<': 'less than' };
/** The patterns of durations have these units. */
const TIME_UNITS = '(ms|s|m|h)';

/** Describes what the schema expected, for the error message. */
function expected(error: ErrorObject, all: readonly ErrorObject[]): string {
  const params = error.params as Record<string, unknown>;
  if (params.limit !== undefined) {
    const bound = `${BOUNDS[String(params.comparison)] ?? (error.keyword.startsWith('min') ? 'at least' : 'at most')} ${params.limit}`;
    const unit = UNITS[error.keyword.slice('min'.length)];
    return unit === undefined ? bound : `${bound} ${unit}${params.limit === 1 ? '' : 's'}`;
  }
  switch (error.keyword) {
    case 'enum':
      return `one of ${(params.allowedValues as unknown[]).join(', ')}`;
    case 'type':
      return `${String(params.type)}`;
    case 'pattern':
      if (String(params.pattern).includes(TIME_UNITS)) return 'a duration such as 30s, 10m or 2h';
      return `text that matches ${String(params.pattern)}`;
    case 'dependentRequired':
      return `the member ${params.missingProperty} with ${params.property}`;
    case 'required': {
      const names = all.filter((e) => e.keyword === 'required').map((e) => String(e.params.missingProperty));
      return names.length > 1 ? `exactly one of the members ${names.join(', ')}` : `the member ${names[0]}`;
    }
    case 'oneOf':
      return 'exactly one of the alternatives';
    default:
      return (error.message ?? 'something else').replace(/^must /, '');
  }
}

function refuse(wrong: readonly Violation[]): void {
  if (wrong.length === 0) return;
  const told = wrong.slice(0, VIOLATIONS_MAX);
  throw badRequest(told.map((v) => `${v.in} ${v.pointer || '/'}: expected ${v.expected}`).join('; '), told);
}
