export { type ClusterInfo, fetchClusterInfo, speaksWith } from './cluster-info.ts';
export { PEER_LIMITS, type PeerLimits } from './limits.ts';
export type { PeerStats } from './outbound.ts';
export { type PeerAddress, peerAddressOf } from './peer-url.ts';
export { TcpPeerTransport, type TcpPeerTransportOptions } from './transport.ts';
