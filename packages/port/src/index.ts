export { bindRefusal, tcpAddress } from './bind.ts';
export { ClientPort, type GrpcHandler, type HttpHandler } from './client-port.ts';
export { connectionsThatFit, descriptorLimit } from './descriptors.ts';
export { Places } from './places.ts';
export { tlsReason } from './tls/alerts.ts';
export { guardTls } from './tls/guard.ts';
export { TlsIdentity, type TlsIdentityOptions } from './tls/identity.ts';
export { selfSigned } from './tls/self-signed.ts';
