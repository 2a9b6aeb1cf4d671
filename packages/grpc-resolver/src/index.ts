export type { MusterEndpoint } from './endpoints.ts';
export { type ResolverClient, registerResolver } from './register-resolver.ts';
