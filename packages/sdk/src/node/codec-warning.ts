import type { Logger } from '../core/events.ts';
import { type Codec, chooseCodec } from '../kv/codec.ts';

/** Returns a codec that also logs what it refuses, because a watch's consumer may ignore changes of the type `invalid`. */
export function withWarning<T>(given: Codec<T> | undefined, logger: Logger): Codec<T> {
  const codec = chooseCodec(given);
  return {
    encode: (value) => codec.encode(value),
    decode(raw, key) {
      try {
        return codec.decode(raw, key);
      } catch (error) {
        logger.warn(`Muster: a watch skips a value of ${key} that its codec refuses: ${error}`, { key });
        throw error;
      }
    },
  };
}
