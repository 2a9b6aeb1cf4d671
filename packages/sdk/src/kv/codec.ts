import { MusterError } from '../core/errors.ts';
import { noteRead, roundingCodecs } from './rounded-reads.ts';

/** A stored value: a string if its bytes are valid UTF-8, and the bytes otherwise. */
export type RawValue = string | Uint8Array;

/** Converts values to and from their stored form. `decode` throws on invalid input. */
export type Codec<T> = {
  /** Returns the text or the bytes to store. */
  encode(value: T): RawValue;
  /** Returns the value of what is stored, or throws if that is invalid. `key` is for the error's message. */
  decode(raw: RawValue, key: string): T;
};

/** A validator as libraries such as zod, valibot and arktype expose it (standardschema.dev). */
export type StandardSchema<T> = {
  /** The property that every Standard Schema has. */
  readonly '~standard': {
    /** Returns the valid value, or the issues that it has found. */
    validate(value: unknown): StandardResult<T> | Promise<StandardResult<T>>;
  };
};
type StandardResult<T> =
  | {
      /** The value, after the schema's transformations. */
      readonly value: T;
      readonly issues?: undefined;
    }
  | {
      /** Why the value is invalid. */
      readonly issues: readonly StandardIssue[];
    };
export type StandardIssue = {
  /** What is wrong. */
  readonly message: string;
  /** The way to the invalid field. Default: the whole value. */
  readonly path?:
    | readonly (
        | PropertyKey
        | {
            /** The name of a property, or the index in an array. */
            readonly key: PropertyKey;
          }
      )[]
    | undefined;
};

const encoder = /* @__PURE__ */ new TextEncoder();

/** The default codec, for UTF-8 text. It throws on other bytes instead of corrupting them. */
export const textCodec: Codec<string> = {
  encode: (value) => value,
  decode(raw, key) {
    if (typeof raw === 'string') return raw;
    throw new MusterError(
      'BAD_RESPONSE',
      `the value of ${key} is not UTF-8 text: read it with bytesCodec or rawCodec`,
    );
  },
};

/** Returns the given codec, or the default, for which `T` is `string`. */
export const chooseCodec = <T>(codec: Codec<T> | undefined) =>
  codec ?? (textCodec as Codec<unknown> as Codec<T>);

/** Reads every value as bytes. */
export const bytesCodec: Codec<Uint8Array> = {
  encode: (value) => value,
  decode: (raw) => (typeof raw === 'string' ? encoder.encode(raw) : raw),
};

/** Reads valid UTF-8 as a string and anything else as bytes. It never throws. */
export const rawCodec: Codec<RawValue> = { encode: (value) => value, decode: (raw) => raw };

/** A JSON implementation: `JSON` itself, or a library such as lossless-json. */
export type JsonFormat = {
  /** Takes the place of `JSON.parse`. */
  parse(text: string): unknown;
  /** Takes the place of `JSON.stringify`. */
  stringify(value: unknown): string | undefined;
};

/**
 * Returns a JSON codec that validates with `schema`, which must be synchronous. Numbers with more than 15 digits are
 * rounded when read. `update`, and a `put` of the key that was read, store their original digits, or fail if they cannot.
 * A write of a rounded integer to another key fails. To copy such numbers or compute with them, pass a lossless `format`.
 */
export function jsonCodec<T>(schema?: StandardSchema<T>, format: JsonFormat = JSON): Codec<T> {
  const codec: Codec<T> = {
    encode(value) {
      const text = format.stringify(value);
      if (text !== undefined) return text;
      throw new MusterError('BAD_REQUEST', `jsonCodec: expected a JSON value, got ${typeof value}`);
    },
    decode(raw, key) {
      const parsed = parseJson(raw, key, format);
      if (format === JSON) noteRead(key, raw as string);
      return schema ? validated(schema, parsed, key) : (parsed as T);
    },
  };
  if (format === JSON) roundingCodecs.add(codec);
  return codec;
}

function parseJson(raw: RawValue, key: string, format: JsonFormat): unknown {
  try {
    if (typeof raw === 'string') return format.parse(raw);
  } catch {
    // The error below covers this case as well as values that are not text.
  }
  throw new MusterError('BAD_RESPONSE', `the value of ${key} is not JSON`);
}

function validated<T>(schema: StandardSchema<T>, value: unknown, key: string): T {
  const result = schema['~standard'].validate(value);
  if (result instanceof Promise) {
    throw new MusterError('BAD_REQUEST', 'jsonCodec: expected a schema that validates synchronously');
  }
  if (result.issues) {
    const issues = result.issues.map((issue) => issue.message).join('; ');
    throw new MusterError('BAD_RESPONSE', `the value of ${key} does not match its schema: ${issues}`);
  }
  return result.value;
}
