import type { ConfigLayer } from '@muster/contract';
import { useEffect, useInsertionEffect, useMemo, useRef, useState } from 'react';
import { checkValue } from '../config/check-value.ts';
import type { ConfigValue } from '../config/config-feed.ts';
import { describeInvalid } from '../config/live-config.ts';
import { MusterError } from '../core/errors.ts';
import type { StandardSchema } from '../kv/codec.ts';
import { useLive } from './hooks.ts';
import type { LiveResult } from './live-store.ts';
import { configSource } from './sources.ts';

/** `data` is the latest value that the schema has accepted. While the stored one is invalid, `error` has the code `INVALID_CONFIG`. */
export type ConfigResult<T> = LiveResult<T> & {
  /** The version of the topmost layer of `data`. */
  readonly version: number | undefined;
  /** The layers that `data` was merged from, with the lowest first. */
  readonly layers: readonly ConfigLayer[] | undefined;
};

/** What the schema has made of the values of the configurations with this `id`. */
type Outcome<T> = {
  readonly id: string | undefined;
  readonly valid: { readonly value: T; readonly source: ConfigValue } | undefined;
  readonly error: MusterError | undefined;
};

/**
 * Follows a configuration, or several of which the later one wins. With `null` or `undefined` it does nothing. Each new value is
 * checked with the `schema` of the latest render, so a schema may be written inline.
 */
export function useConfig<T = unknown>(
  given: string | readonly string[] | null | undefined,
  schema?: StandardSchema<T>,
): ConfigResult<T> {
  const names = [given ?? []].flat();
  const id = given === null || given === undefined ? undefined : JSON.stringify({ config: names });
  const live = useLive(id, configSource(names));
  const source = live.data;
  const [outcome, setOutcome] = useState<Outcome<T>>();
  const latest = useRef(schema);
  useInsertionEffect(() => {
    latest.current = schema;
  });

  // biome-ignore lint/correctness/useExhaustiveDependencies: `id` stands for `names`.
  useEffect(() => {
    if (!source) return setOutcome(undefined);
    let isCurrent = true;
    void checkValue(source.text && JSON.parse(source.text), latest.current).then((checked) => {
      if (!isCurrent) return;
      setOutcome((earlier) => {
        const valid = earlier?.id === id ? earlier?.valid : undefined;
        if ('reason' in checked)
          return {
            id,
            valid,
            error: new MusterError('INVALID_CONFIG', describeInvalid(names, source, checked.reason)),
          };
        // A new version with the same value keeps the identity of `data`.
        const { value } = valid && valid.source.text === source.text ? valid : checked;
        return { id, valid: { value, source }, error: undefined };
      });
    });
    return () => {
      isCurrent = false;
    };
  }, [id, source]);

  const own = source && outcome?.id === id ? outcome : undefined;
  return useMemo(() => {
    const error = live.error ?? own?.error;
    const isLoading = id !== undefined && !own && !error;
    const { value: data, source: used } = own?.valid ?? {};
    return { data, version: used?.version, layers: used?.layers, isLoading, isStale: live.isStale, error };
  }, [id, live, own]);
}
