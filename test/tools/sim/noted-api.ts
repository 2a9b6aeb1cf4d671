import { utf8Text } from '@muster/base';
import type { EtcdApi } from '@muster/kv';

const TEXT_MAX = 160;

/** Wraps an API so that every call and response is passed to `note`. */
export function notedApi(api: EtcdApi, note: (text: string) => void): EtcdApi {
  return new Proxy(api, {
    get(target, name) {
      const method: unknown = Reflect.get(target, name);
      if (typeof method !== 'function') return method;
      return (...args: unknown[]) => {
        const call = `${String(name)} ${shown(args[0])}`;
        note(call);
        const answer: unknown = method.apply(target, args);
        if (answer instanceof Promise) {
          answer.then(
            (value) => note(`${call} -> ${shown(value)}`),
            (error: Error) => note(`${call} -> ${error.message}`),
          );
        }
        return answer;
      };
    },
  });
}

/** Formats a value briefly: keys and values as text, and a header as its revision. */
function shown(value: unknown): string {
  // A `Buffer` turns itself into an object before a replacer is handed it: the holder still has the bytes.
  const text = JSON.stringify(value, function (this: Record<string, unknown>, name, part: unknown) {
    const bytes = this[name];
    if (bytes instanceof Uint8Array) return textOf(bytes);
    if (typeof part === 'bigint') return String(part);
    return name === 'header' ? (part as { readonly revision?: number }).revision : part;
  });
  const plain = (text ?? '').replaceAll('"', '');
  return plain.length > TEXT_MAX ? `${plain.slice(0, TEXT_MAX)}...` : plain;
}

/** Shows text as it is, and binary filler by its size. */
function textOf(bytes: Uint8Array): string {
  const isText = bytes.every((byte) => byte >= 0x20);
  return isText ? utf8Text(bytes.subarray(0, 40)) : `${bytes.length} bytes`;
}
