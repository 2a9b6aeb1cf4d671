/** Tells a server's business from the requests that only look at the server, such as health checks and scrapes. */

/** The checkers of Muster, Kubernetes, the large clouds, Envoy and Consul, and Prometheus, say who they are. */
const CHECKER =
  /^(?:muster-(?:health-check|probe)|kube-probe|ELB-HealthChecker|Amazon-Route53-Health|GoogleHC|Edge Health Probe|Envoy\/HC|Consul Health Check|Prometheus\/)/;
/** Other checkers are known by their usual paths. `/status` and `/ping` are not among those, because they are often business. */
const CHECK =
  /^(?:(?:GET|HEAD) (?:\/api|\/actuator|\/-)?(?:\/v\d+)?\/_*(?:health(?:z|y|[-_]?check)?|livez|liveness|readyz?|readiness|metrics|prometheus)(?:\/(?:live|ready|liveness|readiness))?\/?$|\/grpc\.health\.v1\.Health\/)/;

/** Muster's load probes and confirmations use `OPTIONS`, and so do HAProxy's checks. */
export const isFromChecker = (method: string, userAgent: string | undefined): boolean =>
  method === 'OPTIONS' || (userAgent !== undefined && CHECKER.test(userAgent));

/** Whether an operation is a check, whoever asks for it. */
export const isCheck = (operation: string): boolean => CHECK.test(operation);
