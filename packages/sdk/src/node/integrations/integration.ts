import type { ServiceCall } from '@muster/calls';
import type { Dispatcher } from 'undici';
import type { Logger, Off } from '../../core/events.ts';
import type { RegisterOptions } from '../registration/register.ts';

export type Dispatch = Dispatcher['dispatch'];
export type SendFetch = (
  input: string | URL | Request,
  init: RequestInit & { affinity?: string },
) => Promise<Response>;
/** Starts a call as soon as the instances of the service are known. */
export type StartCall = (service: string, call: ServiceCall) => void;

/** Adapts the client to a runtime, a framework or a library. Only `connect()` knows which integrations there are. */
export type Integration = {
  /** Runs at `connect()`, and again at `install()`, because the application may have replaced globals meanwhile. */
  setUp?(): void;
  /** Runs at `install()`. The result undoes it. */
  install?(calls: { readonly dispatch: Dispatch; readonly start: StartCall }): Off;
  /** Wraps the global `fetch`, as `muster.fetch` calls it. Besides the URL, `scope` and `affinity` choose the instances. */
  wrapFetch?(next: SendFetch, scope: object): SendFetch;
  /** Wraps the dispatch of requests that name a service. */
  wrapDispatch?(next: Dispatch): Dispatch;
  /** Sees each call in the caller's context, before anything is awaited. */
  readonly onCall?: StartCall;
  prepareRegistration?(options: RegisterOptions, logger: Logger): RegisterOptions;
  /** Returns a remedy to append to the error of a call whose instances the registry has not listed, or nothing. */
  advise?(): string;
};
