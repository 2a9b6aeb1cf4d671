/**
 * Import undici's values from here. Bun replaces the bare name `undici` with a module of its own, whose dispatchers
 * lack their methods. A path into the package reaches the real one on every runtime.
 */
export {
  Agent,
  buildConnector,
  Client,
  Dispatcher,
  Dispatcher1Wrapper,
  errors,
  FormData,
  fetch,
  getGlobalDispatcher,
  Pool,
  request,
  setGlobalDispatcher,
  WebSocket,
} from 'undici/index.js';
