/** A segment of a path that has a digit is taken for an id, unless it names a version, as `v2` does. */
const ID = /\/(?!v\d+(?:\/|$))[^/\d]*\d[^/]*/g;

/** Names what a request does: a gRPC method such as `/shop.Cart/Add`, or an HTTP method with a path's template, such as `GET /orders/{id}`. */
export const nameOperation = (method: string, path: string, isGrpc: boolean): string =>
  isGrpc ? path : `${method} ${path.split('?', 1)[0]?.replace(ID, '/{id}')}`;

/** Describes some requests by what they have in common. `path` includes the query. An empty kind stands for all requests. */
export type RequestKind = { readonly operation?: string | undefined; readonly path?: string | undefined };

/** Returns the narrowest kind that includes both kinds. */
export const mergeKinds = (a: RequestKind, { operation, path }: RequestKind): RequestKind =>
  a.operation !== operation ? {} : a.path !== path ? { operation } : a;

/** Whether a request can be of both kinds. */
export const mayOverlap = (a: RequestKind, b: RequestKind = {}): boolean =>
  (a.operation ?? b.operation) === (b.operation ?? a.operation) && (a.path ?? b.path) === (b.path ?? a.path);
