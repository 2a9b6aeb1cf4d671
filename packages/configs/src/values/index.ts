export { extendPath } from '@muster/contract';
export {
  areValuesEqual,
  hideValues,
  listDifferences,
  listOverrides,
  summarizeFields,
  toCanonicalJson,
} from './differences.ts';
export { parseEnvFile, parseRawEnvFile } from './env-file.ts';
export { listOrigins, mergeLayers } from './layers.ts';
export { CONFIG_BYTES_MAX } from './limits.ts';
export { ConfigMistake } from './mistake.ts';
export { checkPlainJson, parseConfig } from './parse.ts';
export { toVariables } from './variables.ts';
export { writeAsSpelled, writeConfig } from './write.ts';
