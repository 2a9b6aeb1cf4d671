/**
 * Import undici's values from this folder. Its main file would also load mocks, caches and proxies, which takes twice as long as
 * Node's own start. And Bun replaces the bare name `undici` with a module of its own, whose dispatchers lack their methods.
 * The paths of these files are no public interface, so the manifests name one exact version of undici.
 */
import methods from 'undici/lib/api/index.js';
import Dispatcher from 'undici/lib/dispatcher/dispatcher.js';

// The main file gives every dispatcher `request` and its kin in the same way.
Object.assign(Dispatcher.prototype, methods);

export { default as buildConnector } from 'undici/lib/core/connect.js';
export { default as errors } from 'undici/lib/core/errors.js';
export { default as util } from 'undici/lib/core/util.js';
export { default as Agent } from 'undici/lib/dispatcher/agent.js';
export { default as Client } from 'undici/lib/dispatcher/client.js';
export { default as Pool } from 'undici/lib/dispatcher/pool.js';
export { Dispatcher };
