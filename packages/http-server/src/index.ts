export { ClientPort, type GrpcHandler, type HttpHandler } from './client-port.ts';
export { bind, bindRefusal, tcpAddress } from './connections/bind.ts';
export { ConnectionLimiter } from './connections/connection-limiter.ts';
export { acceptTls } from './tls/acceptor.ts';
export { tlsReason } from './tls/alerts.ts';
export { getCommonName, readPem, TlsIdentity, type TlsIdentityOptions } from './tls/identity.ts';
export { fingerprintKey } from './tls/revocations.ts';
