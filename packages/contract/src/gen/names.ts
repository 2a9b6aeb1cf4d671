// Generated from openapi/gateway.v1.yaml by `npm run generate`.
export const CHECK_MEMBERS = ["http","tcp","grpc","port","tls","headers","interval","timeout","failures","passes"] as const;
export const INSTANCE_FIELD_NAMES = ["url","address","port","version","zone","lane","weight","tags","metadata","status","health","healthReason","load","loadProbes","warmup","ttl","leaseId","permanent","check"] as const;
export const INSTANCE_HEALTHS = ["passing","warning","critical","unknown"] as const;
export const INSTANCE_STATUSES = ["starting","up","draining","down","maintenance"] as const;
export const ORIGIN_SOURCES = ["kubernetes","cluster"] as const;
export const INSTANCE_ID_PATTERN = /^[A-Za-z0-9][A-Za-z0-9._:@-]{0,127}$/;
export const LANE_NAME_PATTERN = /^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/;
export const NAMESPACE_PATTERN = /^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$/;
export const SERVICE_NAME_PATTERN = /^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$/;
