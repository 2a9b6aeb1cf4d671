/** The parts of undici that serve the web's standards. They take as long to load as the dispatchers, and a plain request needs none. */
import './dispatchers.ts';

export { default as Dispatcher1Wrapper } from 'undici/lib/dispatcher/dispatcher1-wrapper.js';
export { getGlobalDispatcher, setGlobalDispatcher } from 'undici/lib/global.js';
export { extractBody } from 'undici/lib/web/fetch/body.js';
export { FormData } from 'undici/lib/web/fetch/formdata.js';
export { fetch } from 'undici/lib/web/fetch/index.js';
export { WebSocket } from 'undici/lib/web/websocket/websocket.js';
