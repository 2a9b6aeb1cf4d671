/** Parses clients' watch frames strictly. Anything outside the frame schema is refused, saying what was expected. */
import { isObject, orElse } from '@muster/base';
import type { ClientFrame, FrameResult } from '@muster/contract';
import { checkValues, FieldError, INSTANCE_FILTERS } from '@muster/services';
import type { AnySchemaObject, ErrorObject, ValidateFunction } from 'ajv/dist/2020.js';
import { VALIDATORS } from '../gen/frame-validators.ts';

const SUB_ID = /^[!-~]{1,64}$/;

export function parseClientFrame(source: string): FrameResult<ClientFrame> {
  const value: unknown = orElse(() => JSON.parse(source), undefined);
  if (value === undefined) return { ok: false, pointer: '', expected: 'JSON' };
  if (!isObject(value)) return { ok: false, pointer: '', expected: 'an object' };
  const frame = value as unknown as ClientFrame;
  const violation = frameViolation(frame);
  if (!violation) return { ok: true, frame };
  const hasId = frame.t === 'sub' && typeof frame.id === 'string' && SUB_ID.test(frame.id);
  return { ok: false, ...violation, ...(hasId && { sub: frame.id }) };
}

type Violation = { readonly pointer: string; readonly expected: string };

/** Returns what is wrong with a frame, or `undefined` if it is valid. */
export function frameViolation(frame: ClientFrame): Violation | undefined {
  const validate = VALIDATORS.get(frame.t) as ValidateFunction | undefined;
  if (!validate) return { pointer: '/t', expected: `one of ${[...VALIDATORS.keys()].join(', ')}` };
  try {
    // Filters come first, so that they are refused in the same words as elsewhere. The frame may have any shape so far.
    const { sel } = frame as { sel?: { service?: object } };
    if (isObject(sel?.service)) checkValues(INSTANCE_FILTERS, sel.service);
  } catch (error) {
    if (!(error instanceof FieldError)) throw error;
    return { pointer: `/sel/service/${error.field}`, expected: error.expected };
  }
  return validate(frame) ? undefined : toViolation(validate.errors?.at(-1) as ErrorObject);
}

function toViolation({ keyword, instancePath, params, parentSchema = {} }: ErrorObject): Violation {
  const at = (member: string, expected: string) => ({ pointer: `${instancePath}/${member}`, expected });
  if (keyword === 'required') return at(params.missingProperty, 'this member');
  if (keyword === 'dependentRequired') return at(params.property, `${params.missingProperty} with it`);
  if (keyword !== 'additionalProperties') return { pointer: instancePath, expected: describe(parentSchema) };
  const members = Object.keys(parentSchema.properties ?? {});
  return at(
    params.additionalProperty,
    members.length > 0 ? `one of the members ${members.join(', ')}` : 'no members',
  );
}

/** Says what a schema accepts. A schema has a `title` where its other keywords would not say that well. */
function describe(schema: AnySchemaObject): string {
  if (schema.title) return schema.title;
  if (schema.enum) return `one of ${schema.enum.join(', ')}`;
  if (schema.type === 'integer') return `a whole number from ${schema.minimum} to ${schema.maximum}`;
  if (schema.type === 'string') return `text of ${schema.minLength ?? 0} to ${schema.maxLength} characters`;
  if (schema.type === 'array') return `a list of ${schema.minItems} to ${schema.maxItems} items`;
  return schema.type === 'boolean' ? 'true or false' : 'an object';
}
