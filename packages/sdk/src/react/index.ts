'use client';

export {
  type KeyOptions,
  type KeyResult,
  MusterProvider,
  type MusterProviderProps,
  type ServiceOptions,
  type ServiceResult,
  useKey,
  useService,
} from './hooks.ts';
export type { LiveResult } from './live-store.ts';
export { type ConfigResult, useConfig } from './use-config.ts';
