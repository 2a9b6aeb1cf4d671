import { signal } from '@preact/signals';

/** The server that served this page, including any path prefix of a proxy. */
export const baseUrl: string = new URL('..', document.baseURI).href.replace(/\/$/, '');

/** The server that requests go to. It changes when the page moves to another member. */
export const endpoint = signal(baseUrl);
