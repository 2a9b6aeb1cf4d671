export type { MusterEndpoint } from './endpoints.ts';
export { type Registry, registerResolver } from './register-resolver.ts';
