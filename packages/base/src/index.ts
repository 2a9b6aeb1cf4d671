export { AssertionFailed, assert, assertNever } from './assert.ts';
export { backoffDelayMs, conflictPauseMs } from './backoff.ts';
export { ByteReader, ByteWriter } from './byte-codec.ts';
export {
  binaryString,
  compareBytes,
  concatBytes,
  EMPTY_BYTES,
  equalBytes,
  fromBinaryString,
  hex,
  idText,
  keyAfter,
  prefixEnd,
  toSpan,
  utf8,
  utf8Text,
  utf8TextOrUndefined,
} from './bytes.ts';
export { type Clock, longTimers, type Timer } from './clock.ts';
export { binarySearch } from './collections/binary-search.ts';
export { InFlightMap } from './collections/in-flight-map.ts';
export { InFlightSet } from './collections/in-flight-set.ts';
export { IntegerMap } from './collections/integer-map.ts';
export { addRecent, setRecent } from './collections/recent.ts';
export { createObject, isObject, setMember } from './collections/safe-object.ts';
export { SizedCache } from './collections/sized-cache.ts';
export { HASHED_CHARS_MAX, TextMap } from './collections/text-map.ts';
export { ByteCollector, readAtMost } from './collector.ts';
export { listenToMarks, mark } from './coverage-marks.ts';
export { crc32c } from './crc32c.ts';
export { nearest } from './did-you-mean.ts';
export { goDurationMs, readDurationMs } from './duration.ts';
export { isLoopbackHost, withBrackets, withDefaultHost, withoutBrackets } from './hosts.ts';
export { type Log, LogThrottle, throttleWarnings } from './log.ts';
export { orElse } from './or-else.ts';
export {
  credentialsFrom,
  type Environment,
  PASSWORD_BYTES_MAX,
  readPassword,
  reloading,
} from './password.ts';
export { notedPayloadBytes, notePayloadBytes } from './payload-sizes.ts';
export { abridged, goString, printable, printableLines } from './printable.ts';
export { type Chance, Prng } from './prng.ts';
export { BYTES_FROM, rawBytes, rawText } from './raw-text.ts';
export { SAME_SIGNAL_MS } from './signals.ts';
export { Sorter, sortInSteps } from './sorter.ts';
export { runSteps, type Steps } from './steps.ts';
export { trustListed } from './tls/trust.ts';
export { drainedOrClosed, onAbort, repeat, sleep, Waiters, waitAtMost } from './waiting.ts';
export { pickByWeight } from './weighted-pick.ts';
