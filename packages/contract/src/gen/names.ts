// Generated from openapi/gateway.v1.yaml by `npm run generate`.
export const CHECK_MEMBERS = ["http","tcp","grpc","port","tls","headers","interval","timeout","failures","passes"] as const;
export const INSTANCE_FIELD_NAMES = ["url","address","port","version","zone","lane","weight","tags","metadata","status","health","healthReason","load","loadProbes","warmup","ttl","leaseId","permanent","check"] as const;
export const INSTANCE_HEALTHS = ["passing","warning","critical","unknown"] as const;
export const INSTANCE_STATUSES = ["starting","up","draining","down","maintenance"] as const;
export const ORIGIN_SOURCES = ["kubernetes","cluster"] as const;
