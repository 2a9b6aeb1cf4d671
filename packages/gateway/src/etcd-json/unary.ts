import type { JsonValue, TextParts } from '@muster/etcd';
import type { CallOptions } from '@muster/kv';

export type UnaryRoute = {
  readonly type: 'unary';
  /** The answer's JSON, a long one in parts. Throws or rejects with what `StatusError.from` takes. */
  readonly call: (value: JsonValue | undefined, options: CallOptions) => Promise<string | TextParts>;
  /** The call may wait for others without end: it hears of its client's leaving and of its deadline by a signal. */
  readonly blocks?: true;
  /** Where the call comes from counts: its options want the client's address. */
  readonly wantsSource?: true;
};

export function unary(call: UnaryRoute['call']): UnaryRoute {
  return { type: 'unary', call };
}
