/** What decides about a request besides the request itself: the listener at which it has arrived, and the names of the proxy. */

/** The settings of a port of the proxy, or of a CONNECT tunnel through such a port. */
export type ProxyListener = {
  /** The number of the port. */
  readonly port: number;
  /** Whether the port is bound to a loopback address, so that only this machine reaches it. */
  readonly isLoopback: boolean;
  /** Whether a request may choose its lane. */
  readonly allowsLanes: boolean;
  /** The service that gets all traffic of an upstream port or a tunnel. Without it, each request names its service. */
  readonly service?: string | undefined;
  /** The lane that the host of a tunnel names. */
  readonly lane?: string | undefined;
  /** The service whose calls come through this port, if several services share the proxy. The proxy itself is ''. */
  readonly caller?: string | undefined;
};

/** What all listeners of one proxy share. */
export type ProxyIdentity = {
  /** The namespace whose services the proxy calls. */
  readonly namespace: string;
  /** The DNS names of `--allow-host`, in lowercase. */
  readonly hosts: ReadonlySet<string>;
  /** The origins of `--allowed-origins`, as browsers spell them. */
  readonly origins: ReadonlySet<string>;
  /** The name of the proxy in the `Via` header, by which it recognises a request that has come back. */
  readonly pseudonym: string;
  /** Whether the proxy listens on a port. */
  readonly hasPort: (port: number) => boolean;
};
