import { closedError, MusterError } from '../core/errors.ts';
import type { StandardSchema } from '../kv/codec.ts';
import { CONSOLE } from '../transport/slow-call-warnings.ts';
import type { SocketContext } from '../watch/socket-context.ts';
import { checkValue } from './check-value.ts';
import { ConfigFeed, type ConfigStep } from './config-feed.ts';
import { ConfigInUse, describeInvalid, type LiveConfig, parseConfigArguments } from './live-config.ts';

/** Follows the promoted value, and never answers, so that no page can hold a change up. */
export async function followInPage<T>(
  { connection, namespace: ns, slowCalls, warnings = CONSOLE }: SocketContext,
  given: string | readonly string[],
  schema?: StandardSchema<T>,
): Promise<LiveConfig<T>> {
  const names = parseConfigArguments(given, schema);
  const started = Promise.withResolvers<LiveConfig<T>>();
  /** A check whose step is no longer the latest has no effect. */
  let latest: ConfigStep | undefined;
  let refusal: string | undefined;
  const stop = (error = closedError('the configuration')) => {
    latest = undefined;
    feed.close();
    started.reject(error);
  };
  const config = new ConfigInUse<T>(names, warnings, stop);

  const onStep = async (step: ConfigStep) => {
    latest = step;
    if (step.step === 'keep') return config.setInvalid(step, step.reason);
    const checked = await checkValue(step.text && JSON.parse(step.text), schema);
    if (latest !== step) return;

    if ('value' in checked) config.set(step, checked.value);
    else if (!config.source)
      return stop(new MusterError('INVALID_CONFIG', describeInvalid(names, step, checked.reason)));
    config.setInvalid(step, 'reason' in checked ? checked.reason : step.reason);
    started.resolve(config);
  };
  const onFailed = (error: MusterError) => {
    if (!config.source || error.code === 'CLOSED') stop(error);
    else if (refusal !== error.message)
      warnings.warn(`Muster: config/${names} cannot be followed: ${error.message}`);
    refusal = error.message;
  };
  const feed = new ConfigFeed(
    connection,
    { names, ...(ns && { ns }) },
    { getValue: () => config.source, onStep, onFailed },
  );
  return slowCalls?.track(`config(${names})`, started.promise) ?? started.promise;
}
