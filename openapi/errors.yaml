# The cause and the remedy of every error code, in Markdown. `npm run generate` writes docs/reference/errors.md from this
# file and from the table in packages/contract/src/errors.ts. Links are relative to that page.

Requests:
  BAD_REQUEST:
    cause: A parameter, header, field or option is unknown or has a bad value. The SDK also raises it before it sends anything.
    remedy: Correct what the message names. Under `/v1`, `errors` lists each place as a JSON `pointer`, with what was expected there. An entry with the `code` `UNKNOWN_FIELD` names a parameter or field that the server does not know.
  NOT_FOUND:
    cause: There is no such path, instance, override or configuration.
    remedy: Check the path, the namespace, the service's name and the id. If the server does not know the path at all, `errors` has an entry with the `code` `UNKNOWN_PATH`.
  METHOD_NOT_ALLOWED:
    cause: The path exists, but not with this HTTP method.
    remedy: Use one of the methods in the `Allow` header.
  UNSUPPORTED_MEDIA_TYPE:
    cause: The body is compressed, or has a content type that the operation does not take.
    remedy: Send it uncompressed, with the content type that the message names.
  PAYLOAD_TOO_LARGE:
    cause: The HTTP body, or the value in it, is larger than the server accepts.
    remedy: Send less, or raise `--max-body-bytes` and, for values, `--max-request-bytes`.
  REQUEST_TOO_LARGE:
    cause: The write is larger than `--max-request-bytes`.
    remedy: Split it, store the large value elsewhere, or raise that flag on every member.
  UNPROCESSABLE:
    cause: The request is valid, but covers too much. A prefix has too many keys, or the instances do not fit into the server's memory.
    remedy: Use a longer prefix. For instances, remove some or shorten their metadata, or give the server a larger heap.
  UNIMPLEMENTED:
    cause: The server does not have this call. It may be an older Muster, or etcd behind a gateway.
    remedy: Upgrade the server. [Compatibility](compatibility.md) lists what differs from etcd.
  INTERNAL:
    cause: The server failed unexpectedly.
    remedy: Read the log of the server or the proxy. A write may have been applied. If the fault is Muster's, report it with that log.

Services:
  NO_INSTANCE:
    cause: No instance of the service can be called. None is registered, none passes the filters, or all are draining, unhealthy or without an address.
    remedy: Check the name, the namespace and the filters, and start an instance. The SDK's message says why each instance was left out.
  INSTANCE_EXPIRED:
    cause: A heartbeat or a change names an instance that is no longer registered, usually because its lease ran out.
    remedy: Register it again with `PUT`, as the SDK does by itself. If it happens often, send heartbeats sooner or raise the `ttl`.
  CONFLICT:
    cause: The instance is registered under another lease, is permanent and so takes no heartbeats, has a stored value that is no instance, or changes faster than it can be written. Or a key under `config/` is the copy of a configuration.
    remedy: Give every process an id of its own, or deregister the instance first. If it only changed meanwhile, try again. Change a configuration with `musterd ctl config`.

Configuration:
  CONFIG_REFUSED:
    cause: A reader refused the change, its trial did harm or lacked evidence, or a later change replaced it. Readers keep the promoted value.
    remedy: Correct what the message names. The member `rollout` has their answers. To overrule a refusal, send `force`.
  CONFIG_UNCONFIRMED:
    cause: The change stands or is still under way, but not every reader has it. A reader has not confirmed it, or a higher layer hides a change with `now`.
    remedy: The member `rollout` names those readers in `attention`, and those layers in `hidden`. Make the change in those layers too, or look at the readers.
  INVALID_CONFIG:
    cause: A reader can get no value, because the name is only a plain key. The SDK also gives this code if the configuration is missing or does not match its schema, and no earlier version does.
    remedy: Publish a valid value with `musterd ctl config`, as the message says. For a missing one, you can also give the schema a default.

Keys and transactions:
  EMPTY_KEY:
    cause: The request has no key.
    remedy: Name a key of at least one byte. To read all keys with `musterd ctl`, use `get "" --prefix`.
  KEY_NOT_FOUND:
    cause: The key that is read under `/v1`, or put with `ignore_value` or `ignore_lease`, does not exist.
    remedy: Check the key, or create it with a plain put. The SDK's `kv.get` returns `null` instead.
  PRECONDITION_FAILED:
    cause: The condition of a write did not hold (`If-Match`, `If-None-Match`, or the SDK's `ifRevision` and `ifAbsent`), because the key has changed, exists or is gone.
    remedy: Read the key again and decide anew. If the SDK marks the error `ambiguous`, the change may be your own first attempt.
  VALUE_PROVIDED:
    cause: A put has both a value and `ignore_value`.
    remedy: Leave one of them out.
  LEASE_PROVIDED:
    cause: A put has both a lease and `ignore_lease`.
    remedy: Leave one of them out.
  INVALID_SORT_OPTION:
    cause: A range has an unknown sort order or sort target.
    remedy: Use the order `NONE`, `ASCEND` or `DESCEND`, and the target `KEY`, `VERSION`, `CREATE`, `MOD` or `VALUE`.
  TOO_MANY_OPS:
    cause: A transaction has more operations than `--max-txn-ops` allows, is nested too deeply, or its compares and puts read too much.
    remedy: Split it, and compare revisions instead of values. For the number of operations, raise that flag.
  DUPLICATE_KEY:
    cause: One branch of a transaction puts a key twice, or both puts and deletes it.
    remedy: Write each key once in a branch.
  DELETE_TOO_LARGE:
    cause: One request would delete too many keys. Nothing was deleted.
    remedy: Delete the range in parts, or as root.

History and watches:
  COMPACTED:
    cause: The request needs a revision that compaction has discarded, or asks to compact up to one.
    remedy: Read the current state, and watch from its revision. To keep more history, raise `--auto-compaction-retention`.
  FUTURE_REVISION:
    cause: The request names a revision that the store has not reached.
    remedy: Use a revision from a response of this cluster. After a restore, read the current state again.
  FOREIGN_EPOCH:
    cause: The cursor, ETag or revision comes from another store. This one was wiped or restored since, or is another cluster.
    remedy: Discard what you kept, and read again from the beginning. The SDK's views do so by themselves.
  READ_OVERTAKEN:
    cause: Compactions kept discarding the revision of a long listing before it ended.
    remedy: Try again, list a longer prefix, or keep more history.
  WATCH_CANCELED:
    cause: The store ended the watch behind a stream, a long poll or a wait for a lock. The detail gives the reason.
    remedy: Watch again from your last cursor.
  WATCH_DUPLICATE_ID:
    cause: A watch on this gRPC stream already has the chosen `watch_id`. The text arrives as the `cancel_reason`.
    remedy: Choose another id, or send 0 to let the server choose.
  WATCH_EMPTY_RANGE:
    cause: The watch's `range_end` is not above its key. The text arrives as the `cancel_reason`.
    remedy: Give a range end above the key, or none to watch one key.

Leases, locks and elections:
  LEASE_NOT_FOUND:
    cause: The lease has expired, was revoked or never existed. Its keys are gone.
    remedy: Grant a new lease and write the keys again. Renew it well within its TTL.
  LEASE_EXISTS:
    cause: A lease with the chosen id exists. For a registration, it exists with a longer TTL than was asked for.
    remedy: Choose another id, or leave it out. If the lease is yours, send its TTL.
  LEASE_TTL_TOO_LARGE:
    cause: The TTL is above 9,000,000,000 seconds.
    remedy: Give the TTL in seconds, or use no lease for a key that is to stay.
  LEASE_FULL:
    cause: The lease would hold too many keys.
    remedy: Spread the keys over several leases.
  SESSION_EXPIRED:
    cause: The key of a waiting lock or campaign vanished, usually because its lease ended.
    remedy: Grant a new lease, keep it alive while you wait, and ask again.
  ELECTION_NO_LEADER:
    cause: Nobody campaigns in this election.
    remedy: Start a candidate, or wait for one with `Observe`.
  ELECTION_NOT_LEADER:
    cause: The caller of `Proclaim` no longer leads. It has resigned, or its lease has ended.
    remedy: Stop acting as the leader, and campaign again.
  ELECTION_LEADER_MISSING:
    cause: "`Proclaim` or `Resign` was called without `leader`."
    remedy: Pass the leader key that `Campaign` returned.

Availability:
  NO_LEADER:
    cause: This member knows no leader. An election is under way, or no majority is up or reachable.
    remedy: Try again, or try another member. If it lasts, start the missing members and check their peer ports.
  NOT_LEADER:
    cause: A request that only the leader serves, such as `move-leader`, reached another member.
    remedy: Send it to the leader. `musterd ctl` finds it if you pass all endpoints.
  LEADER_CHANGED:
    cause: The leader lost its role while the request was under way.
    remedy: Try again. If leaders change often, look for slow disks or links, or raise `--election-timeout`.
  TIMEOUT:
    cause: No majority answered in time (7 s at default timings), or the request waited too long in an overloaded server. A write may still take effect.
    remedy: Read before you repeat a write. Check that a majority is up, and the latency of its disks.
  TIMEOUT_LEADER_FAILURE:
    cause: The request timed out, and the leader was lost meanwhile. A write may still take effect.
    remedy: Read before you repeat a write. Check that a majority is up.
  TIMEOUT_CONNECTION_LOST:
    cause: Only etcd raises it, behind a gateway. The request timed out while its member was cut off from the leader. A write may still take effect.
    remedy: Read before you repeat a write. Check the network between etcd's members.
  DEADLINE:
    cause: The call's own deadline passed, in the SDK, in a gateway or as gRPC's timeout. A write may still take effect.
    remedy: Check that the registry is reachable and has a leader, or allow more time, as with the SDK's `timeout`.
  CANCELED:
    cause: The client cancelled the request or closed its connection. A write may still take effect.
    remedy: If that was not meant, raise the timeout of the client, or of a proxy on the way.
  STOPPED:
    cause: The server is shutting down, or the member was removed. A write in progress may have been applied.
    remedy: Use another endpoint. Give clients all endpoints, and they move by themselves.
  UNAVAILABLE:
    cause: A gateway or a command cannot reach the cluster, or the member cannot serve yet, as while authentication is being enabled.
    remedy: Try again. If it lasts, check the endpoints, the certificates and the members' logs.
  DUPLICATE_ATTEMPT:
    cause: A browser sent a write a second time by itself, after its connection broke. The first attempt may have been applied.
    remedy: Read before you repeat the write; see [web pages](access.md#web-pages).

Overload:
  TOO_MANY_REQUESTS:
    cause: A queue or a memory budget of the server is full. The request had no effect.
    remedy: Try again after a pause, and send fewer requests at a time. Look at the disk's latency and at the [limits](limits.md).
  RATE_LIMITED:
    cause: The client has passed the [rate limit](limits.md#the-rate-limit), or has too many streams, subscriptions or waiting requests. In the SDK, too many calls wait for locks, or a watch is read too slowly.
    remedy: Wait as long as `Retry-After` says, share watches and close unused ones, or raise the limit that the message names.
  RESPONSE_DROPPED:
    cause: There was no room for the response of a write, which may have been applied.
    remedy: Read before you repeat it. Ask for less, such as no previous values, or raise `--max-client-bytes`.
  TOO_MANY_OPEN_FILES:
    cause: The server has run out of file descriptors.
    remedy: Raise the limit (`ulimit -n`, or `LimitNOFILE` in the unit), or close connections.

Storage:
  NO_SPACE:
    cause: The store has reached `--quota-backend-bytes`, and the NOSPACE alarm refuses writes that add data. The write that reached the quota is stored although it fails, so the SDK marks the error `ambiguous`.
    remedy: Delete what is not needed, compact, and then [disarm the alarm](../operating/alarms.md#nospace).
  DISK_FULL:
    cause: The member's disk has no room for a write or a backup.
    remedy: Make room on it. The member takes writes again by itself.
  DISK_FAILED:
    cause: The member got [an I/O error](cluster.md#full-and-failing-disks) from its disk.
    remedy: Read its log, and check the disk for faults and free space. Use another member meanwhile.
  CORRUPT:
    cause: A member's data is damaged or differs from the others', so the CORRUPT alarm is raised.
    remedy: "[Find that member](../operating/alarms.md#corrupt), replace it, and disarm the alarm."
  SNAPSHOT_TOO_SLOW:
    cause: A backup was downloaded too slowly.
    remedy: Save it on or near the member, and copy the file from there.

Logins and permissions:
  USER_EMPTY:
    cause: Authentication is on, and the request has no login. Adding a user with an empty name gets it too.
    remedy: Send a token, a name and password, or a client certificate; see [users and permissions](../operating/access.md).
  AUTH_FAILED:
    cause: The user or the password is wrong, the `Basic` header is malformed, or this member has no private key to sign tokens.
    remedy: Check the login. Root sets a new password with `musterd ctl user passwd`. For the key, check `--auth-token`.
  AUTH_NO_PASSWORD_USER:
    cause: The user was added without a password, and so cannot log in with one.
    remedy: Use a client certificate whose common name is the user's name.
  AUTH_NOT_ENABLED:
    cause: A client logs in while authentication is off.
    remedy: Leave the login out, or run `musterd ctl auth enable`.
  TOO_MANY_LOGINS:
    cause: Too many logins wait for their password check.
    remedy: Try again in a moment, and reuse tokens. Look for a client that [guesses passwords](access.md#guessing).
  INVALID_AUTH_TOKEN:
    cause: The token is malformed, has expired, was revoked, or is unknown to this server.
    remedy: Log in again, or get a new token. Give the SDK a password, or a function as `auth.token`, and it does so by itself.
  AUTH_OLD_REVISION:
    cause: Users, roles or permissions changed after the token was issued, or while the request was under way.
    remedy: Log in again, and repeat the request.
  PERMISSION_DENIED:
    cause: The user's roles or the token's scope do not cover the key, lease or service, or the call needs root. A gRPC call from a [web page](access.md#web-pages) whose origin is not allowed gets it too.
    remedy: Grant the permission with `musterd ctl role grant-permission`, or issue a wider token. For a page, add its origin to `--cors`.
  NOT_CAPABLE:
    cause: A server lacks the secret that signs scoped tokens, or a gateway lacks the root login with which it checks them and certificates. A logout gets it if the token stays valid. etcd itself raises it if its cluster's version is too old for a call.
    remedy: Start the server with the flag that the detail names, `--token-secret-file` or `--token-user`, or upgrade etcd. To end a token that a logout cannot end, give its user a new password.

Managing users and roles:
  ROOT_USER_MISSING:
    cause: Authentication cannot be enabled, because there is no user root.
    remedy: Run `musterd ctl user add root` first.
  ROOT_ROLE_MISSING:
    cause: Authentication cannot be enabled, because the user root lacks the role root.
    remedy: Run `musterd ctl user grant-role root root` first.
  USER_EXISTS:
    cause: A user of this name exists.
    remedy: Choose another name, or change that user's password with `musterd ctl user passwd`.
  USER_NOT_FOUND:
    cause: There is no user of this name.
    remedy: Check the name with `musterd ctl user list`, or add the user.
  ROLE_EXISTS:
    cause: A role of this name exists.
    remedy: Choose another name, or use that role.
  ROLE_NOT_FOUND:
    cause: There is no role of this name.
    remedy: Check the name with `musterd ctl role list`, or add the role.
  ROLE_EMPTY:
    cause: The new role has an empty name.
    remedy: Give it a name.
  ROLE_NOT_GRANTED:
    cause: The user does not have the role that is to be revoked.
    remedy: List the user's roles with `musterd ctl user get`.
  PERMISSION_NOT_GIVEN:
    cause: A request to grant a permission contains none.
    remedy: Send `perm` with a type and a key.
  PERMISSION_NOT_GRANTED:
    cause: The role has no permission with exactly this key and range end.
    remedy: Revoke it as `musterd ctl role get` shows it, with `--prefix` if it was granted so.
  INVALID_AUTH_MANAGEMENT:
    cause: The change would remove root or its role while authentication is on, a name or password is too long, a hash is not bcrypt's, a user who was created without a password is to get one, or a permission covers no key.
    remedy: Keep root, or disable authentication first. Use a password of at most 72 bytes, and a range end above the key. Add such a user anew, with a password.

Managing members:
  MEMBER_NOT_FOUND:
    cause: No member has this id, or it was removed.
    remedy: Take the hexadecimal id from `musterd ctl member list`.
  MEMBER_EXISTS:
    cause: The id that was derived for the new member is in use.
    remedy: See in `musterd ctl member list` whether the member was added. If not, add it again.
  PEER_URL_EXISTS:
    cause: Another member has one of these peer URLs.
    remedy: Use another URL, or first remove the member that is being replaced.
  MEMBER_BAD_URLS:
    cause: A peer URL is not `http://host:port` or `https://host:port`, there are none or too many, or one is `http` where peers must show certificates.
    remedy: Correct `--peer-urls`; see [what is refused](cluster.md#what-is-refused).
  MEMBER_NOT_ENOUGH_STARTED:
    cause: After this change too few voters would have started to form a majority, or none would be left.
    remedy: Start or remove the members that were added before. Add new ones as learners.
  UNHEALTHY_CLUSTER:
    cause: A change of members [would risk the majority](cluster.md#what-is-refused), because too few have been connected for five seconds, or another change came first.
    remedy: Wait five seconds and try again. Start the members that are down, or remove those first.
  TOO_MANY_LEARNERS:
    cause: The cluster already has as many learners as `--max-learners` allows.
    remedy: Promote or remove a learner, or raise that flag.
  MEMBER_NOT_LEARNER:
    cause: The member that is to be promoted is a voter already.
    remedy: Check whether you meant another id.
  LEARNER_NOT_READY:
    cause: The learner has not started, does not answer, or has less than 90 % of the leader's log.
    remedy: Start it, let it catch up, and promote it again.
  LEARNER_UNSUPPORTED:
    cause: The request reached a learner, which serves only status, health and serializable reads.
    remedy: Leave the learner out of the endpoints until it is promoted.
  BAD_LEADER_TRANSFEREE:
    cause: The target of `move-leader` is not a voter, or its disk is full or failing.
    remedy: Choose a healthy voter from `musterd ctl member list`.
  TIMEOUT_LEADER_TRANSFER:
    cause: The target of `move-leader` did not become the leader in time.
    remedy: Check that it runs and has caught up, and try again.
  CLUSTER_ID_MISMATCH:
    cause: Only etcd raises it, when one of its members is asked by a member of another cluster.
    remedy: Check the peer URLs, the data directories and `--initial-cluster-token` of etcd's members.
  DOWNGRADE_BAD_FORMAT:
    cause: The target of `downgrade` is not a version number.
    remedy: Do not use this command, because Muster refuses every target.
  DOWNGRADE_BAD_VERSION:
    cause: Muster refuses every target of `downgrade`.
    remedy: To go back, [install the earlier release](../operating/upgrading.md#the-order) on one member at a time. If it refuses the data directory, replace the members one at a time. Only a single member needs a backup, which lacks the later writes.
  DOWNGRADE_NONE:
    cause: There is no downgrade to cancel.
    remedy: Nothing needs to be done.
  DOWNGRADE_IN_PROGRESS:
    cause: Only etcd raises it, when a downgrade is enabled a second time.
    remedy: Finish that downgrade, or cancel it.

Only in the SDK:
  CONNECT_FAILED:
    cause: The connection failed before a server received the request, so the call had no effect.
    remedy: Check `endpoints` or `MUSTER_ENDPOINTS`, that the registry runs, and that its certificate is trusted. For a page, check `--cors`. The [proxy](proxy.md#errors) uses this code and the next for instances.
  CONNECTION_LOST:
    cause: The connection broke after the request was sent, so a write may have been applied.
    remedy: If the error is `ambiguous`, read before you repeat the write. The SDK retries by itself with `ifRevision` or `idempotent`.
  ABORTED:
    cause: Your `signal` fired. Its reason is the error's `cause`.
    remedy: If the error is `ambiguous`, read before you repeat the write.
  CLOSED:
    cause: The client or the watch was closed, or the process is shutting down.
    remedy: Await your calls before `close()`. A closed client stays closed, so call `connect()` for another.
  TOKEN_FAILED:
    cause: The function in `auth.token` threw, returned no token, or has not answered in time.
    remedy: Look at the error's `cause`, and at the server that issues your tokens. The SDK calls the function again by itself.
  BAD_RESPONSE:
    cause: The response is not one of Muster's API, or a value is not UTF-8, not JSON, or refused by your `codec`.
    remedy: Check that the endpoint is a registry. Correct the value, or read it with `bytesCodec` or `rawCodec`.
  LOCKED:
    cause: The lock was not free within `wait`.
    remedy: Try again later, or wait longer. The lock of a holder that died is free once its lease has ended.
  LOCK_LOST:
    cause: The lock was released, its key or lease was removed, or it could not be renewed in time. This is the reason of the lock's `signal`. `lock` and `semaphore` also reject with it if the lock was lost before their function returned.
    remedy: Stop the work that it guards, and take the lock again; see [locks](../guide/locks.md).
