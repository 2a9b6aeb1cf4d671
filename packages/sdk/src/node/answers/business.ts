/** Tells a server's business from the requests that only look at the server, such as health checks and scrapes. */

/** The checkers of Muster, Kubernetes, the large clouds, Envoy and Consul, and Prometheus, say who they are. */
const CHECKER =
  /^(?:muster-(?:health-check|probe)|kube-probe|ELB-HealthChecker|Amazon-Route53-Health|GoogleHC|Edge Health Probe|Envoy\/HC|Consul Health Check|Prometheus\/)/;

/** Muster's load probes and confirmations use `OPTIONS`, and so do HAProxy's checks. */
export const isFromChecker = (method: string, userAgent: string | undefined): boolean =>
  method === 'OPTIONS' || (userAgent !== undefined && CHECKER.test(userAgent));
