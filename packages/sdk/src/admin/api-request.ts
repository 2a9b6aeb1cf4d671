/** A request to the API, and its response, as data. */
import type { HttpRequest, HttpResponse } from '../transport/transport.ts';

/** Parameters that are `undefined` are left out, and a list repeats its parameter. */
export type Query = Readonly<Record<string, string | number | boolean | readonly string[] | undefined>>;

/** A request as data, so that it can be both sent and shown. `T` is the body of its response. */
export type ApiRequest<T = unknown> = {
  /** Default: `GET`. */
  readonly method?: HttpRequest['method'];
  /** It is already encoded, such as `/v1/services`. */
  readonly path: string;
  /** The parameters of the URL. Default: none. */
  readonly query?: Query;
  /** Headers to send besides the client's own. Default: none. */
  readonly headers?: Readonly<Record<string, string>>;
  /** An object is sent as JSON, a string as plain text, and a `Uint8Array` as it is. Default: no body. */
  readonly body?: object | string;
  /** Leaves the body of the response as text, even if it is JSON. Default: false. */
  readonly isText?: boolean;
  /** Leaves the body of the response as bytes. Default: false. */
  readonly isBytes?: boolean;
  /** The milliseconds that `send` allows a request which waits at the server. Default: the client's `timeout`. */
  readonly timeout?: number;
  /** The server holds the request until something changes, so a late response is no reason to ask another member. Default: false. */
  readonly isLongPoll?: boolean;
  /**
   * The response is a change of a configuration, and `send` rejects unless every reader has it. With `follow` it first waits for the
   * change's end. By default the response is returned as it is.
   */
  readonly outcome?: 'check' | 'follow';
  /** Only carries the type. It is never set, and has no default. */
  readonly returns?: T;
};

/** `body` is parsed if it is JSON, is `undefined` if it is empty, and is otherwise text. */
export type ApiResponse<T> = Omit<HttpResponse, 'body'> & { readonly body: T };
