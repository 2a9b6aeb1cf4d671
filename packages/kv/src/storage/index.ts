/** The layout of the tables, for an engine that stores them and for backups, which convert them. */
export {
  AUTH_META_KEY,
  authKey,
  decodeAuthMeta,
  decodeAuthRole,
  decodeAuthUser,
  encodeAuthMeta,
  encodeAuthRole,
  encodeAuthUser,
  PERMISSION_TYPES,
  roleKey,
  userKey,
} from './auth-records.ts';
export { TABLES } from './engine.ts';
export { etcdKeyValue, etcdRevisionKey } from './etcd-key-value.ts';
export { decodeChange, decodeHead, encodeChange, encodeHead, nextHead } from './key-records.ts';
export { type Revision, revisionKey, revisionMain, revisionSub } from './revision.ts';
export {
  ALARM_TYPES,
  alarmKey,
  alarmOfKey,
  attachmentKey,
  decodeLease,
  decodeMember,
  EPOCH_KEY,
  encodeEpochs,
  encodeLease,
  encodeMember,
  encodeStoreMeta,
  FIRST_REVISION,
  idKey,
  idOfKey,
  leaseOfAttachment,
  NEVER_COMPACTED,
  readStoreMeta,
  SKIP_REVISIONS_KEY,
  STORE_META_KEY,
} from './state-records.ts';
