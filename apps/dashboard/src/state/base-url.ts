/** The base URL of the server that served this page, including any path prefix of a proxy. */
export const baseUrl: string = new URL('..', document.baseURI).href.replace(/\/$/, '');
