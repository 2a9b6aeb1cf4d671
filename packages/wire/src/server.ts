/** What a member needs of this package. It leaves out the gRPC client, whose loading would slow down the start. */
export { ENVELOPE_BYTES, GRPC_LIMITS } from './grpc/grpc-limits.ts';
export { GrpcServer } from './grpc/grpc-server.ts';
export { fetchClusterInfo, speaksWith } from './peer/cluster-info.ts';
export { peerAddressOf } from './peer/peer-url.ts';
export { TcpPeerTransport } from './peer/transport.ts';
