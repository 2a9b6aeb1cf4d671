export { Configs } from './configs.ts';
export { guardPlainKeys } from './plain-keys/write-guard.ts';
export type { WriteOptions } from './store/commands.ts';
export { type LayerId, listLayers, type Selection, toLayerKey } from './store/layer-id.ts';
export type { Value } from './store/merged-values.ts';
export type { Change, Version } from './store/records.ts';
export { ConfigMistake } from './values/mistake.ts';
