export {
  areValuesEqual,
  hideValues,
  listDifferences,
  summarizeFields,
  toCanonicalJson,
} from './differences.ts';
export { listOrigins, mergeLayers } from './layers.ts';
export { CONFIG_BYTES_MAX } from './limits.ts';
export { ConfigMistake } from './mistake.ts';
export { parseConfig } from './parse.ts';
export { extendPath } from './paths.ts';
export { writeConfig } from './write.ts';
