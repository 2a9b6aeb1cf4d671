export { type ClusterInfo, fetchClusterInfo, speaksWith } from './cluster-info.ts';
export { parsePeerAddress } from './peer-url.ts';
export { TcpPeerTransport } from './transport.ts';
