export { confirm } from './confirm.ts';
export { formatConfirmation, formatQuestion, QUESTION_HEADER } from './confirmation-exchange.ts';
export { sharedLookup } from './dns-lookup.ts';
export {
  fetchPage,
  type HealthVerdict,
  hangUp,
  type ProbeTarget,
  probeGrpc,
  probeGrpcAnswer,
  probeHttp,
  probeHttpAnswer,
  probeTcp,
} from './health-probes.ts';
export { ServerConfirmation } from './server-confirmation.ts';
export { createTcpProbe } from './tcp-probe.ts';
