export { extendPath } from '@muster/contract';
export {
  type DeliveryFormat,
  deliver,
  hasDocuments,
  type LayerSource,
  SEVERAL_DOCUMENTS,
} from './deliver.ts';
export {
  areValuesEqual,
  hideValues,
  listDifferences,
  listOverrides,
  summarizeFields,
  toCanonicalJson,
} from './differences.ts';
export { parseEnvFile, parseRawEnvFile } from './formats/env-file.ts';
export { toVariables } from './formats/variables.ts';
export { writeConfig } from './formats/write.ts';
export { listOrigins, mergeLayers } from './layers.ts';
export { checkPlainJson, parseConfig } from './parse.ts';
export { type FieldEdit, patchText } from './patch.ts';
export { checkStacks, type StackedLayer } from './stacks.ts';
export { CONFIG_BYTES_MAX } from './syntax/limits.ts';
export { ConfigTextError, HIDDEN_NAME, hideNames } from './syntax/mistake.ts';
