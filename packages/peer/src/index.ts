export { type ClusterInfo, fetchClusterInfo, speaksWith } from './cluster-info.ts';
export { peerAddressOf } from './peer-url.ts';
export { TcpPeerTransport } from './transport.ts';
