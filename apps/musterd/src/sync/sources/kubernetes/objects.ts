/** Reduces the objects of Kubernetes to the little that is kept of them. */

export const KINDS = ['services', 'endpointslices', 'pods'] as const;
export type Kind = (typeof KINDS)[number];

type Port = {
  name?: string;
  port?: number;
  targetPort?: number | string;
  protocol?: string;
  appProtocol?: string;
};

/** The fields that are read of a Service, an EndpointSlice or a pod's metadata. */
export type KubeObject = {
  metadata: {
    name: string;
    namespace: string;
    uid: string;
    resourceVersion?: string;
    creationTimestamp?: string;
    labels?: Record<string, string>;
    annotations?: Record<string, string>;
  };
  spec?: { type?: string; selector?: object; ipFamilies?: string[]; ports?: Port[] };
  addressType?: string;
  ports?: Port[] | null;
  endpoints?:
    | {
        addresses: string[];
        conditions?: { ready?: boolean; serving?: boolean; terminating?: boolean };
        targetRef?: { kind?: string; name?: string; uid?: string };
        zone?: string;
      }[]
    | null;
};

export type Service = ReturnType<typeof parseService>;
export type EndpointSlice = ReturnType<typeof parseSlice>;
export type SliceEndpoint = EndpointSlice['endpoints'][number] & { readonly port: number };

const isTcp = ({ protocol = 'TCP' }: Port) => protocol === 'TCP';

export function parseService({
  metadata: { uid, name, annotations = {}, creationTimestamp = '' },
  spec = {},
}: KubeObject) {
  const { 'muster/sync': sync, 'muster/name': alias, 'muster/port': wantedPort } = annotations;
  return {
    name: alias ?? name,
    /** This changes when the Service asks for its name anew. */
    claim: JSON.stringify([uid, sync, alias]),
    sync,
    wantedPort,
    createdAt: creationTimestamp,
    isExternalName: spec.type === 'ExternalName',
    hasSelector: spec.selector !== undefined,
    family: spec.ipFamilies?.[0],
    ports: (spec.ports ?? []).filter(isTcp),
  };
}

export function parseSlice({ metadata, addressType, ports, endpoints }: KubeObject) {
  return {
    isFromSelector:
      metadata.labels?.['endpointslice.kubernetes.io/managed-by'] === 'endpointslice-controller.k8s.io',
    family: addressType,
    version: Number(metadata.resourceVersion),
    ports: (ports ?? []).filter(isTcp),
    endpoints: (endpoints ?? []).map(({ addresses: [address = ''], conditions, targetRef, zone }) => {
      const { name, uid } = targetRef?.kind === 'Pod' ? targetRef : {};
      // With publishNotReadyAddresses, `ready` is always true. Mirrored Endpoints have nothing else.
      const isServing = conditions?.serving ?? conditions?.ready ?? true;
      return { address, name, uid, zone, isServing, isTerminating: conditions?.terminating === true };
    }),
  };
}

export const parseVersion = ({ metadata: { labels } }: KubeObject): string | undefined =>
  labels?.['app.kubernetes.io/version'] || labels?.version;

/** Without an annotation, the port that was chosen `before` stays while the Service has its name or its number. */
export function choosePort({ ports, wantedPort }: Service, before: Port | undefined): Port | undefined {
  if (wantedPort !== undefined)
    return ports.find(({ name, port }) => name === wantedPort || String(port) === wantedPort);
  return (
    ports.find(({ name }) => name && name === before?.name) ??
    ports.find(({ port }) => port === before?.port) ??
    ports[0]
  );
}

const SCHEMES = new Map(Object.entries({ http2: 'h2c', ws: 'http', wss: 'https' }));

export function chooseScheme({ appProtocol = 'http' }: Port): string {
  const name = appProtocol.toLowerCase().replace(/^kubernetes\.io\//, '');
  return SCHEMES.get(name) ?? (/^[a-z][a-z\d.-]*$/.test(name) ? name : 'tcp');
}

/** The sink may shorten a longer id, and the next importer would not recognise its pod. */
const ID_CHARS_MAX = 64;

/** Merges the slices of a Service into its endpoints by instance id. `onSkip` is called if some lack the port. */
export function mergeSlices(
  service: Service,
  slices: Iterable<EndpointSlice>,
  chosen: Port,
  onSkip: () => void,
): Map<string, SliceEndpoint> {
  const merged = new Map<string, SliceEndpoint>();
  for (const { isFromSelector, family, ports, endpoints } of [...slices].sort(
    (a, b) => a.version - b.version,
  )) {
    // Kubernetes abandons these slices when the selector goes. With dual stack, they list each pod once for each family.
    if (isFromSelector && (!service.hasSelector || family !== service.family)) continue;
    // After a port is renamed, the slices have its old name for a while.
    const { port } =
      ports.find(({ name = '' }) => name === (chosen.name ?? '')) ??
      ports.find((candidate) => candidate.port === chosen.targetPort) ??
      {};
    if (!port) {
      if (endpoints.length > 0) onSkip();
      continue;
    }
    for (const endpoint of endpoints) {
      const { address, name = `${address}:${port}`, uid } = endpoint;
      const id =
        uid && name.length > ID_CHARS_MAX ? `${name.slice(0, ID_CHARS_MAX - 9)}-${uid.slice(0, 8)}` : name;
      const other = merged.get(id);
      // The newer slice wins. But a pod never stops terminating, and yields to a successor with its name.
      if (other && (other.uid === uid ? other.isTerminating : endpoint.isTerminating)) continue;
      merged.set(id, { ...endpoint, port });
    }
  }
  return merged;
}
