openapi: 3.1.0
info:
  title: Muster gateway
  version: 1.0.0-rc.4
  summary: Keys, leases, services and watches over plain HTTP.
  description: |
    Each key has one value, the store's revision increases with every change, and services register under leases. etcd
    v3 clients see the same data: a service instance is an ordinary key with a lease.

    - Revisions, versions and counts are numbers. Lease, member and cluster ids are 16 lowercase hex digits.
    - A value is returned as `value` if it is valid UTF-8, and as `valueBase64` otherwise.
    - A cursor identifies a point in the store's history. It is opaque and safe in a URL. It is refused with 410 if
      that history is compacted or the cursor comes from another store.
    - A wiped or restored store reuses revisions, so each store has an epoch. Cursors and ETags are tied to it. A
      plain revision number applies to whichever store answers, unless you send `X-Store-Epoch`.
    - Errors are `application/problem+json`, with a stable name in `code`. Only the refusal of a `Host` (421) or of a
      page's origin (403) is plain text, and 431 has no `code`.
    - Generated clients read and write values with `/v1/entry`, which is always JSON. `/v1/kv/{key}` carries raw bytes.
    - `x-shorthand-parameters` lists further query parameters that the server accepts. They are for URLs that are
      written by hand, because OpenAPI cannot describe them in a form that generated clients would use correctly.
    - A query parameter or body field that is unknown, or has no effect in combination with the others, is refused
      with 400. That includes additions such as `_=1` or `utm_source`; responses carry their own caching headers.
      Unknown headers are ignored.
    - A write never ignores a precondition. If the operation lists `If-Match` or `If-None-Match`, the header is
      evaluated atomically with the write, requires read permission, and fails with 412. Otherwise it is refused with
      400, as `If-Unmodified-Since` always is. `GET` and `HEAD` ignore the preconditions that they do not list.
  license: { name: Apache-2.0, identifier: Apache-2.0 }
servers: [{ url: / }]
security: [{}, { token: [] }]
tags:
  - { name: auth, description: Authentication }
  - { name: kv, description: Keys and values }
  - { name: leases, description: Leases that make keys expire }
  - { name: services, description: The service registry }
  - { name: configs, description: Shared configuration }
  - { name: watch, description: Streams of changes }
  - { name: cluster, description: Members and state }

paths:
  /v1/kv:
    get:
      operationId: listKeys
      tags: [kv]
      summary: Read a selection of keys, page by page, all pages at one revision
      description: |
        Select keys by `prefix`, or by `start` and an optional exclusive `end`. Without either, all keys are selected.
        With the shorthand `key` or `keyB64` the request works like `GET /v1/kv/{key}` instead, and returns no page.

        `nextCursor` (also in `Link: rel="next"`) continues at the same revision. Paging requires `sort=key`. With
        `delimiter`, keys that are equal up to the next delimiter are returned as one entry of `prefixes`, or of
        `prefixesBase64` if that prefix is not valid UTF-8. Such a listing is always ascending. It may have
        `start` and `end` beside `prefix`, to list a part of that prefix as it is now.

        The `ETag` is weak and covers the whole selection, also beyond the first page. To long-poll until the selection
        changes, send `If-None-Match` with `Prefer: wait=30`, or `wait` with `since`.
      x-shorthand-parameters:
        - $ref: "#/components/parameters/key"
        - $ref: "#/components/parameters/keyB64"
      parameters:
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/prefixB64"
        - $ref: "#/components/parameters/start"
        - $ref: "#/components/parameters/startB64"
        - $ref: "#/components/parameters/end"
        - $ref: "#/components/parameters/endB64"
        - $ref: "#/components/parameters/limit"
        - {
            name: cursor,
            in: query,
            description: "The previous page's `nextCursor`. The selection must be the same.",
            schema: { $ref: "#/components/schemas/Cursor" },
          }
        - { name: keysOnly, in: query, description: Leave the values out., schema: { type: boolean } }
        - { name: countOnly, in: query, description: Return only `count`., schema: { type: boolean } }
        - {
            name: delimiter,
            in: query,
            description: Usually `/`.,
            schema: { type: string, minLength: 1, maxLength: 16 },
          }
        - {
            name: sort,
            in: query,
            schema: { type: string, enum: [key, version, create, mod, value], default: key },
          }
        - { name: order, in: query, schema: { type: string, enum: [asc, desc], default: asc } }
        - {
            name: minModRevision,
            in: query,
            description: Only keys changed at this revision or later.,
            schema: { $ref: "#/components/schemas/Revision" },
          }
        - {
            name: minCreateRevision,
            in: query,
            description: "Only keys created at this revision or later. Requires `sort=create`.",
            schema: { $ref: "#/components/schemas/Revision" },
          }
        - {
            name: maxCreateRevision,
            in: query,
            description: "Only keys created at this revision or earlier. Requires `sort=create`.",
            schema: { $ref: "#/components/schemas/Revision" },
          }
        - $ref: "#/components/parameters/at"
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/since"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: One page
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            Link: { description: 'The next page, `rel="next"`.', schema: { type: string } }
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
            X-Store-Epoch: { $ref: "#/components/headers/X-Store-Epoch" }
            X-Store-Cursor: { $ref: "#/components/headers/X-Store-Cursor" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/KeyPage" } }
        "304": { $ref: "#/components/responses/NotModified" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
    put:
      operationId: putKeyByQuery
      tags: [kv]
      summary: Set a key named in the query
      description: The same as `PUT /v1/kv/{key}`, for keys that a URL path cannot carry.
      parameters:
        - $ref: "#/components/parameters/key"
        - $ref: "#/components/parameters/keyB64"
        - $ref: "#/components/parameters/lease"
        - $ref: "#/components/parameters/ttl"
        - $ref: "#/components/parameters/prev"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/storeEpoch"
      requestBody: { $ref: "#/components/requestBodies/Value" }
      responses:
        "200": { $ref: "#/components/responses/PutDone" }
        "201": { $ref: "#/components/responses/PutDone" }
        "204": { description: "Done, with `Prefer: return=minimal`." }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
    delete:
      operationId: deleteKeys
      tags: [kv]
      summary: Delete a selection of keys in one revision
      description: |
        Keys are selected as for `GET /v1/kv`. A selection that covers all of `/muster/`, such as an empty prefix or `/`, requires
        `all=true`. `dryRun=true` only counts the keys. With `key` or `keyB64` the request works like `DELETE
        /v1/kv/{key}`. Only that form accepts `If-Match` and `If-None-Match`, and not with `dryRun`.
      parameters:
        - $ref: "#/components/parameters/key"
        - $ref: "#/components/parameters/keyB64"
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/prefixB64"
        - $ref: "#/components/parameters/start"
        - $ref: "#/components/parameters/startB64"
        - $ref: "#/components/parameters/end"
        - $ref: "#/components/parameters/endB64"
        - {
            name: all,
            in: query,
            description: Confirms deleting the whole registry.,
            schema: { type: boolean },
          }
        - { name: dryRun, in: query, description: Count without deleting., schema: { type: boolean } }
        - $ref: "#/components/parameters/prev"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/storeEpoch"
      responses:
        "200": { $ref: "#/components/responses/DeleteDone" }
        "204": { description: "Done, with `Prefer: return=minimal`." }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }

  /v1/kv/{key}:
    parameters:
      - name: key
        in: path
        required: true
        description: |
          Everything after `/v1/kv/`, percent-decoded; slashes belong to it. `.` and `..` segments do not survive URL
          normalisation: use `/v1/kv?key=` for those, and `?keyB64=` for bytes that are not UTF-8 text.
        schema: { type: string, minLength: 1 }
    get:
      operationId: getKey
      tags: [kv]
      summary: Read the raw value of one key (HEAD works too)
      description: |
        Returns the stored bytes. The content type is inferred from them: `application/json` for a JSON object or array
        of at most 256 levels, `text/plain; charset=utf-8` for other UTF-8, and otherwise `application/octet-stream`.
        For an `Entry`, use `GET /v1/entry`, or send `Accept: application/json` without other types, which `encoding` requires.
        The `ETag` is strong; `X-Mod-Revision` has the plain revision.
      parameters:
        - $ref: "#/components/parameters/at"
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/since"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The value
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
            X-Store-Epoch: { $ref: "#/components/headers/X-Store-Epoch" }
            X-Store-Cursor: { $ref: "#/components/headers/X-Store-Cursor" }
            X-Mod-Revision: { $ref: "#/components/headers/X-Mod-Revision" }
            X-Create-Revision: { $ref: "#/components/headers/X-Create-Revision" }
            X-Key-Version: { $ref: "#/components/headers/X-Key-Version" }
            X-Lease-Id: { $ref: "#/components/headers/X-Lease-Id" }
          content:
            # Some generators decode every response as the first type, and only this one fits every value.
            application/octet-stream: { schema: { type: string, format: binary } }
            text/plain: { schema: { type: string } }
            application/json:
              schema: { description: "The stored JSON itself, or an `Entry` if `Accept` has asked for one." }
        "304": { $ref: "#/components/responses/NotModified" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
    put:
      operationId: putKey
      tags: [kv]
      summary: Set one key to the raw body
      description: |
        The body is stored byte for byte, whatever its content type, so `curl -d world` works. A body sent as
        `application/json` must be valid JSON of at most 256 levels. Clients that encode every body as JSON store a
        text with its quotes, so they should use `PUT /v1/entry`.

        `If-Match` with an `ETag` writes only if the key is unchanged. `If-Match: "42"` requires modRevision 42,
        without checking the store's epoch. `If-Match: *` requires that the key exists, and `If-None-Match: *` that it
        does not.
      parameters:
        - $ref: "#/components/parameters/lease"
        - $ref: "#/components/parameters/ttl"
        - $ref: "#/components/parameters/prev"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/storeEpoch"
      requestBody: { $ref: "#/components/requestBodies/Value" }
      responses:
        "200": { $ref: "#/components/responses/PutDone" }
        "201": { $ref: "#/components/responses/PutDone" }
        "204": { description: "Done, with `Prefer: return=minimal`." }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
    delete:
      operationId: deleteKey
      tags: [kv]
      summary: Delete one key
      parameters:
        - $ref: "#/components/parameters/prev"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/storeEpoch"
      responses:
        "200": { $ref: "#/components/responses/DeleteDone" }
        "204": { description: "Done, with `Prefer: return=minimal`." }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }

  /v1/entry:
    get:
      operationId: getEntry
      tags: [kv]
      summary: Read one key with its value and revisions, as JSON
      description: |
        Name the key with `key` or `keyB64`. The response is an `Entry`, whatever the value and `Accept` are. Supports
        long polling like `GET /v1/kv`.
      parameters:
        - $ref: "#/components/parameters/key"
        - $ref: "#/components/parameters/keyB64"
        - $ref: "#/components/parameters/at"
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/since"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The entry
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
            X-Store-Epoch: { $ref: "#/components/headers/X-Store-Epoch" }
            X-Store-Cursor: { $ref: "#/components/headers/X-Store-Cursor" }
            X-Mod-Revision: { $ref: "#/components/headers/X-Mod-Revision" }
            X-Create-Revision: { $ref: "#/components/headers/X-Create-Revision" }
            X-Key-Version: { $ref: "#/components/headers/X-Key-Version" }
            X-Lease-Id: { $ref: "#/components/headers/X-Lease-Id" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Entry" } }
        "304": { $ref: "#/components/responses/NotModified" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
    put:
      operationId: putEntry
      tags: [kv]
      summary: Set one key to a text, JSON or binary value that is given in JSON
      description: Name the key with `key` or `keyB64`. Leases and preconditions work as for `PUT /v1/kv/{key}`.
      parameters:
        - $ref: "#/components/parameters/key"
        - $ref: "#/components/parameters/keyB64"
        - $ref: "#/components/parameters/lease"
        - $ref: "#/components/parameters/ttl"
        - $ref: "#/components/parameters/prev"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/storeEpoch"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/EntryPut" }
            example: { value: hello }
      responses:
        "200": { $ref: "#/components/responses/PutDone" }
        "201": { $ref: "#/components/responses/PutDone" }
        "204": { description: "Done, with `Prefer: return=minimal`." }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }

  /v1/put:
    post:
      operationId: putKeyByPost
      tags: [kv]
      summary: Set a key, in a form that proxies do not repeat
      description: |
        The same as `PUT /v1/kv`. When a member fails, a proxy may send a PUT or DELETE to another one, although the
        first has applied it. The client then gets 412 for a write that succeeded. Proxies do not repeat a POST.
        Browsers do, so send `X-Attempt-Id` from a page.
      parameters:
        - $ref: "#/components/parameters/key"
        - $ref: "#/components/parameters/keyB64"
        - $ref: "#/components/parameters/lease"
        - $ref: "#/components/parameters/ttl"
        - $ref: "#/components/parameters/prev"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/attemptId"
        - $ref: "#/components/parameters/storeEpoch"
      requestBody: { $ref: "#/components/requestBodies/Value" }
      responses:
        "200": { $ref: "#/components/responses/PutDone" }
        "201": { $ref: "#/components/responses/PutDone" }
        "204": { description: "Done, with `Prefer: return=minimal`." }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }

  /v1/delete:
    post:
      operationId: deleteKeyByPost
      tags: [kv]
      summary: Delete one key, in a form that proxies do not repeat
      description: The same as `DELETE /v1/kv/{key}`, with the key in the query. See `POST /v1/put`.
      parameters:
        - $ref: "#/components/parameters/key"
        - $ref: "#/components/parameters/keyB64"
        - $ref: "#/components/parameters/prev"
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/attemptId"
        - $ref: "#/components/parameters/storeEpoch"
      responses:
        "200": { $ref: "#/components/responses/DeleteDone" }
        "204": { description: "Done, with `Prefer: return=minimal`." }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }

  /v1/txn:
    post:
      operationId: txn
      tags: [kv]
      summary: Compare, then run one of two lists of operations in one revision
      parameters:
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/attemptId"
        - $ref: "#/components/parameters/storeEpoch"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/TxnRequest" }
            example:
              if: [{ key: flags/dark, exists: false }]
              then: [{ put: { key: flags/dark, value: "on" } }]
              else: [{ get: { key: flags/dark } }]
      responses:
        "200":
          description: The results of the branch that ran
          content:
            application/json: { schema: { $ref: "#/components/schemas/TxnResult" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
  /v1/batch:
    post:
      operationId: batch
      tags: [kv]
      summary: Run a list of operations in one revision
      parameters:
        - $ref: "#/components/parameters/encoding"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/attemptId"
        - $ref: "#/components/parameters/storeEpoch"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/BatchRequest" }
            example: { ops: [{ put: { key: greeting, value: hello } }, { get: { prefix: flags/ } }] }
      responses:
        "200":
          description: The result of each operation
          content:
            application/json: { schema: { $ref: "#/components/schemas/BatchResult" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }

  /v1/leases:
    get:
      operationId: listLeases
      tags: [leases]
      summary: List the ids of all leases
      parameters:
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The ids in ascending order
          content:
            application/json: { schema: { $ref: "#/components/schemas/LeaseList" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
    post:
      operationId: grantLease
      tags: [leases]
      summary: Grant a lease
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/attemptId"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/LeaseGrant" }
            example: { ttl: 60 }
      responses:
        "201":
          description: Granted
          headers:
            Location: { description: The lease's path, schema: { type: string } }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Lease" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
  /v1/leases/keepalive:
    post:
      operationId: keepAliveLeases
      tags: [leases]
      summary: Renew several leases
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/attemptId"
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/KeepAliveRequest" } }
      responses:
        "200":
          description: |
            One result per lease, in request order. A `ttl` of 0 without a `problem` means that the lease is gone.
          content:
            application/json: { schema: { $ref: "#/components/schemas/KeepAliveResult" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/leases/{id}:
    parameters:
      - $ref: "#/components/parameters/leaseId"
    get:
      operationId: getLease
      tags: [leases]
      summary: Read a lease's remaining time
      parameters:
        - { name: keys, in: query, description: Include the attached keys., schema: { type: boolean } }
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The lease
          content:
            application/json: { schema: { $ref: "#/components/schemas/Lease" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
    delete:
      operationId: revokeLease
      tags: [leases]
      summary: Revoke a lease and delete the keys attached to it
      parameters:
        - $ref: "#/components/parameters/timeout"
      responses:
        "204": { description: Revoked }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/leases/{id}/keepalive:
    parameters:
      - $ref: "#/components/parameters/leaseId"
    post:
      operationId: keepAliveLease
      tags: [leases]
      summary: Renew one lease
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/attemptId"
      responses:
        "200":
          description: Renewed
          content:
            application/json: { schema: { $ref: "#/components/schemas/KeptAlive" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }

  /v1/namespaces:
    get:
      operationId: listNamespaces
      tags: [services]
      summary: List the namespaces that have instances or overrides
      description: It lists at most 256, and needs the permission to read the prefix `/muster/`.
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The names, sorted
          content:
            application/json: { schema: { $ref: "#/components/schemas/NamespaceList" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/services:
    get:
      operationId: listServices
      tags: [services]
      summary: List the services with their instance counts
      description: Supports long polling like `GET /v1/kv`.
      parameters:
        - name: prefix
          in: query
          description: Lists only the services whose names begin so, which needs the right to read only those.
          schema: { type: string, pattern: "^([A-Za-z0-9][A-Za-z0-9._-]{0,127})?$" }
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/since"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The services, sorted by name
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
            X-Store-Cursor: { $ref: "#/components/headers/X-Store-Cursor" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/ServiceList" } }
        "304": { $ref: "#/components/responses/NotModified" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/services/{name}/instances:
    parameters:
      - $ref: "#/components/parameters/serviceName"
    get:
      operationId: listInstances
      tags: [services]
      summary: List the instances of a service
      description: |
        An unknown service yields an empty list, not an error. The `ETag` covers all instances that match the filters, also beyond `limit`.
        Supports long polling like `GET /v1/kv`.
      x-shorthand-parameters:
        - $ref: "#/components/parameters/filterMetaByName"
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/lane"
        - $ref: "#/components/parameters/filterStatus"
        - $ref: "#/components/parameters/filterHealth"
        - $ref: "#/components/parameters/filterZone"
        - $ref: "#/components/parameters/filterCluster"
        - $ref: "#/components/parameters/filterVersion"
        - $ref: "#/components/parameters/filterTag"
        - $ref: "#/components/parameters/filterMeta"
        - $ref: "#/components/parameters/limit"
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/since"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The instances, sorted by id
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
            X-Store-Cursor: { $ref: "#/components/headers/X-Store-Cursor" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/InstanceList" } }
        "304": { $ref: "#/components/responses/NotModified" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/services/{name}/instances/{id}:
    parameters:
      - $ref: "#/components/parameters/serviceName"
      - $ref: "#/components/parameters/instanceId"
    get:
      operationId: getInstance
      tags: [services]
      summary: Read one instance
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/lane"
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The instance
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Instance" } }
        "304": { $ref: "#/components/responses/NotModified" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
    put:
      operationId: putInstance
      tags: [services]
      summary: Register an instance, or renew its registration
      description: |
        Grants a lease and stores the instance under it. Repeating the request renews that lease and writes only if
        something changed, so it can serve as a heartbeat. Choose your own `leaseId` to retry safely after a lost
        response. If that lease exists already, its TTL may not be longer than `ttl` or its default, or the response
        is 409. To put instances on a lease that you granted, send that lease's TTL as `ttl`.

        A different `leaseId` takes the registration over. So does a request without one, if it changes `url`,
        `address` or `port`, or if the present owner chose its lease id. The new owner gets another lease and does not
        inherit `health`. Overrides set with PATCH are kept, even if the instance was unregistered in between.

        With `permanent` there is no lease, and the instance stays until it is deregistered. It takes a leased registration
        over, whereas a leased registration with the id of a permanent instance gets 409.

        `If-None-Match: *` registers only if the id is free, and `If-Match` writes only if the instance is unchanged.
        A request whose precondition fails does not renew the lease.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/lane"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/InstancePut" }
            example: { url: "http://127.0.0.1:8080", version: 1.0.0, ttl: 60 }
      responses:
        "200":
          description: Renewed
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/RegistrationResult" } }
        "201":
          description: Registered
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/RegistrationResult" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
    post:
      operationId: putInstanceByPost
      tags: [services]
      summary: Register an instance, in a form that proxies do not repeat
      description: The same as PUT. See `POST /v1/put`.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/lane"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/attemptId"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/InstancePut" }
            example: { url: "http://127.0.0.1:8080", version: 1.0.0, ttl: 60 }
      responses:
        "200":
          description: Renewed
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/RegistrationResult" } }
        "201":
          description: Registered
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/RegistrationResult" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
    patch:
      operationId: patchInstance
      tags: [services]
      summary: Override an instance's fields, for example to drain it
      description: |
        Sets fields of `override`, which is stored separately from the owner's fields and takes precedence. `null`
        clears a field. The override outlives the registration and applies again when the instance registers again.
        One exception lets instances shut down: an override `up` does not hide the owner's `draining`.
        A `reason` goes into the event, and stays with the override until its `status` changes.
        An instance that is `malformed` cannot be changed, and the response is 409.
        `If-Match` and `If-None-Match` make the change conditional.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/lane"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/InstancePatch" }
            example: { status: draining, reason: its disk is failing }
          application/merge-patch+json: { schema: { $ref: "#/components/schemas/InstancePatch" } }
      responses:
        "200":
          description: The updated instance
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Instance" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
    delete:
      operationId: deleteInstance
      tags: [services]
      summary: Deregister an instance
      description: |
        Deletes the instance's key, and revokes its lease unless other keys are attached.
        An instance that is `up` is set to `draining` first, so that callers do not take its removal for an expiry.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/lane"
        - name: leaseId
          in: query
          description: Deregister only if the instance still has this lease. Otherwise the response is 409.
          schema: { $ref: "#/components/schemas/LeaseId" }
        - name: force
          in: query
          description: Succeed even if the instance is not listed, and end the calls of callers that have kept it since it expired.
          schema: { type: boolean, default: false }
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "204": { description: Deregistered }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/services/{name}/instances/{id}/override:
    parameters:
      - $ref: "#/components/parameters/serviceName"
      - $ref: "#/components/parameters/instanceId"
    delete:
      operationId: deleteOverride
      tags: [services]
      summary: Clear an instance's override, whether or not it is registered
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/lane"
        - name: field
          in: query
          description: Clears only this field with its reason, and keeps the rest of the override.
          schema: { type: string, enum: [status] }
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "204": { description: The owner's values apply again }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
  /v1/instances:
    get:
      operationId: findInstances
      tags: [services]
      summary: Find the instances of several services, by a prefix of their names, by their addresses or by words
      description: |
        Takes either `service`, `url` or `q`. With `service` it answers as `GET /v1/services/{name}/instances` does, with its filters
        and its long polling. `url` and `q` need the permission to read all services of the namespace.
      x-shorthand-parameters:
        - $ref: "#/components/parameters/filterMetaByName"
      parameters:
        - $ref: "#/components/parameters/ns"
        - name: service
          in: query
          description: A service, or a prefix such as `payments-*`. It needs the right to read only those services.
          schema: { $ref: "#/components/schemas/ServicePattern" }
        - name: url
          in: query
          description: |
            A URL such as `http://10.0.0.7:8080`. The parameter may be repeated. Only hosts and ports are compared, and
            `localhost`, 127.0.0.1 and ::1 are taken for one.
          schema: { type: array, items: { type: string, minLength: 1, maxLength: 2048 }, maxItems: 64 }
        - name: q
          in: query
          description: |
            Words that must all occur, in any case, in an instance's service, id, address, version, zone, tags, metadata, status
            or health. A word such as `zone=a` or `zone="eu west"` compares one field exactly, `zone!=a` finds the others, and `zone=` finds
            the instances without it. The fields are `service`, `id`, `version`, `zone`, `origin`, `lane`, `host`, `tag`, `status` and `health`, and any
            other name is one of the metadata. Instances in lanes are found too, and come last.
          schema: { type: string, minLength: 1, maxLength: 256 }
          example: zone=eu-a
        - $ref: "#/components/parameters/filterStatus"
        - $ref: "#/components/parameters/filterHealth"
        - $ref: "#/components/parameters/filterZone"
        - $ref: "#/components/parameters/filterCluster"
        - $ref: "#/components/parameters/filterVersion"
        - $ref: "#/components/parameters/filterTag"
        - $ref: "#/components/parameters/filterMeta"
        - $ref: "#/components/parameters/limit"
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/since"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The instances of `service`, sorted by service and id. Otherwise at most 16 for each address, or 1,000 for a search.
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
            X-Store-Cursor: { $ref: "#/components/headers/X-Store-Cursor" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/InstancesAtUrls" } }
        "304": { $ref: "#/components/responses/NotModified" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/overrides:
    get:
      operationId: listOverrides
      tags: [services]
      summary: List overrides, including those of unregistered instances
      description: |
        An override stays until it is cleared. For unregistered instances, the newest 100 per service are kept, and
        each new override deletes up to 16 older ones.
      parameters:
        - name: service
          in: query
          description: Lists this service alone, which needs the right to read only its keys.
          schema: { $ref: "#/components/schemas/ServiceName" }
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The overrides, sorted by service and instance
          content:
            application/json: { schema: { $ref: "#/components/schemas/OverrideList" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/services/{name}/instances/{id}/heartbeat:
    parameters:
      - $ref: "#/components/parameters/serviceName"
      - $ref: "#/components/parameters/instanceId"
    post:
      operationId: heartbeatInstance
      tags: [services]
      summary: Renew a registration
      description: |
        A permanent instance takes no heartbeats, and the response is 409.
        The body is optional. A changed `health` is stored, with its `healthReason`. A changed `load` alone is stored at most once a minute, and only
        if it differs by more than a tenth, because every write stays in the history. If the instance has expired, the response is 404
        `INSTANCE_EXPIRED`; register again with PUT.

        Send the `leaseId` that PUT returned. If another client has taken the registration over, you then get 409 and
        that client's lease is not renewed. Without `leaseId`, a replaced owner would keep its successor registered even
        after that one has died. If the instance cannot be read in time, the lease that you name is renewed unchecked.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/lane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/attemptId"
      requestBody:
        required: false
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Heartbeat" }
            example: { health: passing }
      responses:
        "200":
          description: Renewed
          content:
            application/json: { schema: { $ref: "#/components/schemas/RegistrationResult" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
  /v1/services/{name}/observers:
    parameters:
      - $ref: "#/components/parameters/serviceName"
    get:
      operationId: listObservers
      tags: [services]
      summary: List a service's callers and whether they have seen its latest change
      description: |
        Observers are clients that subscribe to the service with `calls`. They acknowledge each change, so a
        `draining` instance can wait until none of them sends it requests. With `Prefer: wait=10` or `wait=10s`, the
        response waits until all known observers have seen the change. The request needs read permission on the
        service.

        Callers that acknowledge nothing are listed in `unknown`, and `linger` says how long to give them. These are event
        streams with `calls`, gRPC watches of the service's or the namespace's prefix at a member,
        and whoever has used DNS, Consul's API or a long poll for it in the last 10 s. Plain reads of this API and
        scrapes do not count.
      parameters:
        - $ref: "#/components/parameters/ns"
        - name: revision
          in: query
          description: Check the changes up to this revision instead of all so far.
          schema: { type: integer, minimum: 0 }
        - name: local
          in: query
          description: Leaves out the callers in the clusters that import this one.
          schema: { type: boolean }
        - $ref: "#/components/parameters/wait"
        - $ref: "#/components/parameters/prefer"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The combined reports of all servers
          headers:
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/ObserverList" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/calls:
    get:
      operationId: listCalls
      tags: [services]
      summary: List who calls whom in a namespace
      description: |
        Counts the observers of all services, on all servers, by caller and called service. The registry does not see
        requests: a client counts while it subscribes to a service with `calls`, as the SDK in Node does, or follows it by xDS.

        A client belongs to a service if its socket also subscribes to the `key` of one of that service's instances. The
        SDK does so for each instance that it registers. Other clients are grouped by their name.
      parameters:
        - $ref: "#/components/parameters/ns"
        - name: service
          in: query
          description: |
            Only the calls to and from these services. Calls to services that the user may not read are left out, and such
            callers are not named. The default is all of the namespace, which needs permission to read all.
          schema:
            { type: array, items: { $ref: "#/components/schemas/ServiceName" }, minItems: 1, maxItems: 64 }
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The combined reports of all servers
          headers:
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
            X-Store-Epoch: { $ref: "#/components/headers/X-Store-Epoch" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/CallList" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/services/{name}/traffic:
    parameters:
      - $ref: "#/components/parameters/serviceName"
    get:
      operationId: getTraffic
      tags: [services]
      summary: Count the recent calls to a service, with their errors and latency
      description: |
        Adds up what callers and instances have reported to all servers. Each attempt counts for the instance that it went to. Servers
        keep the reports of five minutes in memory, so one that restarts has lost its part.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/trafficBy"
        - $ref: "#/components/parameters/trafficWindow"
        - $ref: "#/components/parameters/trafficPoints"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The combined reports of all servers
          headers:
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
            X-Store-Epoch: { $ref: "#/components/headers/X-Store-Epoch" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Traffic" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/services/{name}/rules:
    parameters:
      - $ref: "#/components/parameters/serviceName"
    get:
      operationId: getRules
      tags: [services]
      summary: Read a service's traffic rules
      description: |
        A service without rules has no routes. Whoever may read the service may read its rules.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The rules
          headers:
            ETag: { $ref: "#/components/headers/ETag" }
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Rules" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
    put:
      operationId: putRules
      tags: [services]
      summary: Replace a service's traffic rules
      description: |
        An empty list of routes without `affinity` removes the rules. The request needs the permission to read and write the key
        `/muster/~rules/<namespace>/<service>`. While a rollout is running, the response is 409.
        `GET /v1/services/{name}/observers` tells when all callers have the rules.
        `If-Match` with the `ETag` of the rules, or `If-None-Match: *` if they have none, makes the change conditional.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - name: reason
          in: query
          description: Why the operator makes the change, which its event shows.
          schema: { type: string, maxLength: 500 }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Rules" }
            example: { routes: [{ to: [{ weight: 95 }, { version: 2.4.0, weight: 5 }] }] }
      responses:
        "200":
          description: The rules
          headers:
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Rules" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
  /v1/services/{name}/rollout:
    parameters:
      - $ref: "#/components/parameters/serviceName"
    get:
      operationId: getRollout
      tags: [services]
      summary: Read the state of a service's latest rollout
      description: |
        The response is 404 if the service has had none.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The rollout
          headers:
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Rollout" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
    post:
      operationId: startRollout
      tags: [services]
      summary: Move a service's calls to a version in steps, and back if that does worse
      description: |
        The rollout replaces the route without conditions, and needs the same permission as a change of the rules. It may
        begin before the version has instances, but another spelling of a registered version, such as `v2.4` for `2.4.0`, gets
        400. While another one is running, the response is 409.
        `If-Match` with the `ETag` of the rules, or `If-None-Match: *` if they have none, makes the change conditional.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/RolloutStart" }
            example: { version: 2.4.0, steps: [5, 25, 50], every: 1m }
      responses:
        "201":
          description: The rollout is running
          headers:
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Rollout" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
    patch:
      operationId: patchRollout
      tags: [services]
      summary: Promote a version, roll it back, or set its share by hand
      description: |
        Give either `state` or `share`. A rollout that has ended can still be given the other `state`.
        `If-Match` with the `ETag` of the rules, or `If-None-Match: *` if they have none, makes the change conditional.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/RolloutPatch" }
            example: { state: rolled-back, reason: its responses are wrong }
      responses:
        "200":
          description: The rollout
          headers:
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Rollout" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
  /v1/sync:
    get:
      operationId: getSyncStatus
      tags: [services]
      summary: List the origins from which `musterd sync` imports instances
      description: |
        The request needs the permission to read all services of the namespace.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The origins
          headers:
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/SyncStatus" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/lanes:
    get:
      operationId: listLanes
      tags: [services]
      summary: List the instances in lanes, and whether the namespace allows lanes
      description: |
        It lists those of the services that the user may read.
      parameters:
        - name: traffic
          in: query
          description: Adds `calls` and `lastReached`, from the traffic that callers have reported in the last five minutes.
          schema: { type: boolean, default: false }
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The lanes
          headers:
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Lanes" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
    put:
      operationId: putLanes
      tags: [services]
      summary: Allow or forbid lanes in a namespace
      description: |
        The request needs the permission to write the key `/muster/~lanes/<namespace>`.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/LanesPut" }
            example: { allowed: true }
      responses:
        "200":
          description: The new setting
          headers:
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/LanesPut" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
  /v1/traffic:
    get:
      operationId: listTraffic
      tags: [services]
      summary: Count the recent calls to all services of a namespace
      description: Works like the traffic of one service, for all services that the user may read.
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/trafficBy"
        - $ref: "#/components/parameters/trafficWindow"
        - $ref: "#/components/parameters/trafficPoints"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The combined reports of all servers
          headers:
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
            X-Store-Epoch: { $ref: "#/components/headers/X-Store-Epoch" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/Traffic" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/events:
    get:
      operationId: listEvents
      tags: [services]
      summary: List what has happened to services, when, and who did it
      description: |
        Lists the events of the services and configurations that the user may read, newest first. For older ones, pass the
        response's `next` as `before`. To follow, pass its `cursor` as `after`, together with `wait`.
      parameters:
        - $ref: "#/components/parameters/ns"
        - name: service
          in: query
          description: Only this service, and the configurations whose names are or begin with its name and a slash.
          schema: { $ref: "#/components/schemas/ServiceName" }
        - name: instance
          in: query
          description: Only the instances with this id.
          schema: { $ref: "#/components/schemas/InstanceId" }
        - name: type
          in: query
          description: Only these types.
          schema:
            { type: array, items: { $ref: "#/components/schemas/EventType" }, minItems: 1, maxItems: 16 }
        - name: byOperator
          in: query
          description: Only overrides, rules, rollouts, configurations, changes of access, restores, and whatever else a person has done.
          schema: { type: boolean, default: false }
        - name: since
          in: query
          description: Only events of this last period, such as `1h` or `7d`, or from this time on, such as `2026-12-31T20:00:00Z`.
          schema: { type: string, minLength: 2, maxLength: 40 }
        - name: limit
          in: query
          description: The most events in a response. The default is 100.
          schema: { type: integer, minimum: 1, maximum: 1000 }
        - name: before
          in: query
          description: The `next` of an earlier response.
          schema: { $ref: "#/components/schemas/Cursor" }
        - name: after
          in: query
          description: |
            The `cursor` of an earlier response. Only events that were recorded since are listed. If they exceed `limit`,
            the response has the oldest ones, so none is skipped.
          schema: { $ref: "#/components/schemas/Cursor" }
        - name: wait
          in: query
          description: With `after`, wait up to this long (at most 10m) until there is an event.
          schema: { $ref: "#/components/schemas/Duration" }
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: A page of events
          headers:
            X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
            X-Store-Epoch: { $ref: "#/components/headers/X-Store-Epoch" }
          content:
            application/json: { schema: { $ref: "#/components/schemas/EventList" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/services/{name}/pick:
    parameters:
      - $ref: "#/components/parameters/serviceName"
    get:
      operationId: pickInstance
      tags: [services]
      summary: Pick one instance, for shell scripts
      description: |
        Picks at random, by weight, among the instances that are `up`, are not `critical`, have a URL or an address
        with a port, and match the filters. They share the picks as the service's catch-all route says. If there is none,
        the response is 503 `NO_INSTANCE`.
      x-shorthand-parameters:
        - $ref: "#/components/parameters/filterMetaByName"
      parameters:
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/filterZone"
        - $ref: "#/components/parameters/filterCluster"
        - $ref: "#/components/parameters/filterVersion"
        - $ref: "#/components/parameters/filterTag"
        - $ref: "#/components/parameters/filterMeta"
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The instance
          content:
            application/json: { schema: { $ref: "#/components/schemas/Instance" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }

  /v1/configs:
    get:
      operationId: listConfigs
      tags: [configs]
      summary: List the configurations, with their versions and the state of their readers
      description: |
        The list has only the names that the client may read, in ascending order.
      parameters:
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - name: all
          in: query
          description: Lists the layers of all namespaces and lanes, instead of those that a reader in `ns` gets.
          schema: { type: boolean }
        - name: deleted
          in: query
          description: Also lists the deleted layers that have kept their history, and the names that have no others.
          schema: { type: boolean }
        - name: prefix
          in: query
          description: Lists only the names that begin with this text.
          schema: { type: string, maxLength: 1024 }
        - $ref: "#/components/parameters/limit"
        - name: after
          in: query
          description: Continues after this name, which is the `next` of the page before.
          schema: { $ref: "#/components/schemas/ConfigName" }
      responses:
        "200":
          description: One page of configurations
          content:
            application/json: { schema: { $ref: "#/components/schemas/ConfigList" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
    post:
      operationId: applyConfigs
      tags: [configs]
      summary: Write many layers as one change
      description: |
        Readers get all of the change or nothing. The body may have 32 MiB. A 400 lists the mistakes of all files in
        `mistakes`. `ns` and `lane` apply to the files that name no namespace.

        Layers that differ from the files and that somebody else has written are left alone, and the others are written.
        The response is then a 409 that lists them in `layers`, and has the change in `rollout`. With an `owner` and
        `Prefer: respond-async` it is the change itself, with `drift`.
      parameters:
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/changeNote"
        - $ref: "#/components/parameters/changeBy"
        - $ref: "#/components/parameters/changeNow"
        - $ref: "#/components/parameters/changeForce"
        - $ref: "#/components/parameters/changeSteps"
        - $ref: "#/components/parameters/changeEvery"
        - $ref: "#/components/parameters/changeMinCalls"
        - $ref: "#/components/parameters/changeDryRun"
        - $ref: "#/components/parameters/changePrefer"
        - $ref: "#/components/parameters/attemptId"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/ConfigApply" }
            example: { files: [{ name: orders, format: yaml, text: "rate: 20" }] }
      responses:
        "200": { $ref: "#/components/responses/ConfigChangeDone" }
        "202": { $ref: "#/components/responses/ConfigChangeUnderWay" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
  /v1/configs/{name}:
    parameters:
      - $ref: "#/components/parameters/configName"
    get:
      operationId: getConfig
      tags: [configs]
      summary: Read a configuration's merged value, or wait for it to change
      description: |
        The body is the bare value as JSON. With `wait` and the last `ETag` in `If-None-Match`, the request is a long poll.

        With `reader`, the client takes part in changes, and each poll answers for the response before it. A response with
        `Muster-Offer: true` is only to be checked. Sending its `ETag` back accepts it, and adding `refused` refuses it.
        Any other value is to be used, and sending its `ETag` back says that it is in use.
      parameters:
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/configOver"
        - $ref: "#/components/parameters/configWait"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
        - name: version
          in: query
          description: Returns this version of this layer alone.
          schema: { $ref: "#/components/schemas/ConfigVersionNumber" }
        - name: source
          in: query
          description: Returns this layer's text as it was written, in its media type.
          schema: { type: boolean }
        - name: before
          in: query
          description: Returns the value that readers had before the one with this `ETag`.
          schema: { $ref: "#/components/schemas/ConfigTag" }
        - name: reader
          in: query
          description: Names the client, which then takes part in changes. Each process needs an id of its own.
          schema: { $ref: "#/components/schemas/InstanceId" }
        - name: service
          in: query
          description: Says that `reader` is the id of an instance of this service.
          schema: { $ref: "#/components/schemas/ServiceName" }
        - name: refused
          in: query
          description: Refuses the value whose `ETag` is in `If-None-Match`, for this reason. Name the field, and quote no value. The first 500 characters are kept.
          schema: { type: string, maxLength: 8192 }
      responses:
        "200":
          description: The value, or with `source` the text
          headers:
            ETag:
              {
                description: "The value's tag, for `If-None-Match` and `If-Match`.",
                schema: { type: string },
              }
            Muster-Config-Version:
              { description: The version of the topmost layer., schema: { type: integer } }
            Muster-Config-Format:
              { description: "With `source`, the format of the text.", schema: { type: string } }
            Muster-Offer:
              { description: "`true` if the value is only to be checked.", schema: { type: string } }
            Muster-Trial:
              {
                description: "`true` if the value is on trial, and must not be saved.",
                schema: { type: string },
              }
          content:
            # Some generators decode every response as the first type, and only this one fits both values and texts.
            text/plain: { schema: { type: string } }
            application/json: { schema: {} }
            application/jsonc: { schema: { type: string } }
            application/yaml: { schema: { type: string } }
            application/toml: { schema: { type: string } }
            text/x-java-properties: { schema: { type: string } }
            text/x-dotenv: { schema: { type: string } }
            application/octet-stream: { schema: { type: string, format: binary } }
        "304": { $ref: "#/components/responses/NotModified" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
    put:
      operationId: putConfig
      tags: [configs]
      summary: Write a layer of a configuration
      description: |
        The body is the text, which is kept as it is written. Its format is `format`, or else that of `Content-Type`. With
        any other content type, such as curl's default, it is JSON. A JSON object or list that is sent as `text/plain` is
        refused unless `format` is given.

        A mistake in the text gets 400 with `mistakes`. A change that is refused or rolled back gets 422 `CONFIG_REFUSED`
        with `rollout`. `If-Match` takes the `ETag` of the value or of the source.
      parameters:
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - name: format
          in: query
          description: The format of the text. It takes precedence over `Content-Type`.
          schema: { $ref: "#/components/schemas/ConfigFormat" }
        - name: secret
          in: query
          description: Makes the configuration a secret, in all its layers. By default it stays what it is, and `false` makes a deleted secret public.
          schema: { type: boolean }
        - $ref: "#/components/parameters/changeNote"
        - $ref: "#/components/parameters/changeBy"
        - $ref: "#/components/parameters/changeNow"
        - $ref: "#/components/parameters/changeForce"
        - $ref: "#/components/parameters/changeSteps"
        - $ref: "#/components/parameters/changeEvery"
        - $ref: "#/components/parameters/changeMinCalls"
        - $ref: "#/components/parameters/changeDryRun"
        - $ref: "#/components/parameters/changePrefer"
        - $ref: "#/components/parameters/changeIfVersion"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
      requestBody:
        required: true
        description: |
          The text. A generated client sends a file's bytes as `application/octet-stream`, with `format`. These content
          types need no `format`: `application/yaml`, `application/toml`, `text/x-java-properties`, `text/x-dotenv` and
          `text/plain`. Without `format`, a stream of bytes that is no text is `binary`.
        content:
          # Some generators cannot send the types of the formats, and warn if they are listed here.
          application/octet-stream: { schema: { type: string, format: binary } }
          application/json: { schema: { $ref: "#/components/schemas/JsonObject" } }
      responses:
        "200": { $ref: "#/components/responses/ConfigChangeDone" }
        "202": { $ref: "#/components/responses/ConfigChangeUnderWay" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
    patch:
      operationId: patchConfig
      tags: [configs]
      summary: Change fields of a layer, and keep the rest of its text
      description: |
        A missing layer is created, in the format of the one beneath it. While another change of the layer is under way, the
        request waits for its end, and gets 409 after 100 s. With `now` it ends a change that has a trial instead.
      parameters:
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/changeNote"
        - $ref: "#/components/parameters/changeBy"
        - $ref: "#/components/parameters/changeNow"
        - $ref: "#/components/parameters/changeForce"
        - $ref: "#/components/parameters/changeSteps"
        - $ref: "#/components/parameters/changeEvery"
        - $ref: "#/components/parameters/changeMinCalls"
        - $ref: "#/components/parameters/changeDryRun"
        - $ref: "#/components/parameters/changePrefer"
        - $ref: "#/components/parameters/changeIfVersion"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/ConfigPatch" }
            example: { limits: { rate: 30 } }
      responses:
        "200": { $ref: "#/components/responses/ConfigChangeDone" }
        "202": { $ref: "#/components/responses/ConfigChangeUnderWay" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
    delete:
      operationId: deleteConfig
      tags: [configs]
      summary: Delete a layer of a configuration
      description: |
        The deletion is offered to the readers like any other change. During the alarm NOSPACE it cannot be recorded,
        so a layer that nobody reads goes at once, with its history.
      parameters:
        - name: purge
          in: query
          description: The layer's history goes too, so that its room is free. This also works for a layer that is deleted already.
          schema: { type: boolean }
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/changeNote"
        - $ref: "#/components/parameters/changeBy"
        - $ref: "#/components/parameters/changeNow"
        - $ref: "#/components/parameters/changeForce"
        - $ref: "#/components/parameters/changeSteps"
        - $ref: "#/components/parameters/changeEvery"
        - $ref: "#/components/parameters/changeMinCalls"
        - $ref: "#/components/parameters/changeDryRun"
        - $ref: "#/components/parameters/changePrefer"
        - $ref: "#/components/parameters/changeIfVersion"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/ifNoneMatch"
      responses:
        "200": { $ref: "#/components/responses/ConfigChangeDone" }
        "202": { $ref: "#/components/responses/ConfigChangeUnderWay" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
  /v1/configs/{name}/versions:
    parameters:
      - $ref: "#/components/parameters/configName"
    get:
      operationId: listConfigVersions
      tags: [configs]
      summary: List the versions of a layer, newest first
      parameters:
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The versions
          content:
            application/json: { schema: { $ref: "#/components/schemas/ConfigHistory" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/configs/{name}/diff:
    parameters:
      - $ref: "#/components/parameters/configName"
    get:
      operationId: diffConfig
      tags: [configs]
      summary: Compare two versions of a layer, or two namespaces
      parameters:
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - name: from
          in: query
          description: The earlier version, by default the promoted one before `to`, or a namespace. If only `to` is a namespace, the default is the request's.
          schema: { $ref: "#/components/schemas/ConfigSide" }
        - name: to
          in: query
          description: The later version, by default the current one, or a namespace. If only `from` is a namespace, the default is the request's.
          schema: { $ref: "#/components/schemas/ConfigSide" }
      responses:
        "200":
          description: The differences
          content:
            application/json: { schema: { $ref: "#/components/schemas/ConfigDiff" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/configs/{name}/layers:
    parameters:
      - $ref: "#/components/parameters/configName"
    get:
      operationId: getConfigLayers
      tags: [configs]
      summary: Show which layer each value comes from
      parameters:
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/configOver"
      responses:
        "200":
          description: The layers and their values
          content:
            application/json: { schema: { $ref: "#/components/schemas/ConfigOrigins" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/configs/{name}/readers:
    parameters:
      - $ref: "#/components/parameters/configName"
    get:
      operationId: listConfigReaders
      tags: [configs]
      summary: List who reads a layer, and which version each has taken or refused
      description: |
        The default layer has the readers of all namespaces. Those that need attention come first.
      parameters:
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/limit"
      responses:
        "200":
          description: The readers
          content:
            application/json: { schema: { $ref: "#/components/schemas/ConfigReaderList" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/configs/{name}/rollout:
    parameters:
      - $ref: "#/components/parameters/configName"
    get:
      operationId: getConfigRollout
      tags: [configs]
      summary: Read the state of a change, or wait for it to move on
      description: |
        With `wait`, the response comes when the change is done, or differs from the one whose `ETag` is in `If-None-Match`.
      parameters:
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/changeId"
        - $ref: "#/components/parameters/configWait"
        - $ref: "#/components/parameters/ifNoneMatch"
        - $ref: "#/components/parameters/prefer"
      responses:
        "200":
          description: The change
          headers:
            ETag: { description: Identifies this state of the change., schema: { type: string } }
          content:
            application/json: { schema: { $ref: "#/components/schemas/ConfigRollout" } }
        "304": { $ref: "#/components/responses/NotModified" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
    patch:
      operationId: patchConfigRollout
      tags: [configs]
      summary: Promote a change that is under way, or roll it back
      parameters:
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/changeId"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/ConfigRolloutPatch" }
            example: { state: rolled-back, reason: checkout is slow }
      responses:
        "200":
          description: The change
          content:
            application/json: { schema: { $ref: "#/components/schemas/ConfigRollout" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
  /v1/configs/{name}/rollback:
    parameters:
      - $ref: "#/components/parameters/configName"
    post:
      operationId: rollBackConfig
      tags: [configs]
      summary: Return a layer to an earlier version
      description: |
        Without `version`, this ends a change that is under way, or else returns to the promoted version before the current
        one, or deletes a layer that has just been created. The value is offered to the readers, and has no trial. `If-Match` works as for `PUT`, so it fails during a change.
      parameters:
        - $ref: "#/components/parameters/configNs"
        - $ref: "#/components/parameters/configLane"
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - name: version
          in: query
          description: The version to return to.
          schema: { $ref: "#/components/schemas/ConfigVersionNumber" }
        - $ref: "#/components/parameters/changeNote"
        - $ref: "#/components/parameters/changeBy"
        - $ref: "#/components/parameters/changeNow"
        - $ref: "#/components/parameters/changeForce"
        - $ref: "#/components/parameters/changeSteps"
        - $ref: "#/components/parameters/changeEvery"
        - $ref: "#/components/parameters/changeMinCalls"
        - $ref: "#/components/parameters/changeDryRun"
        - $ref: "#/components/parameters/changePrefer"
        - $ref: "#/components/parameters/changeIfVersion"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/attemptId"
      responses:
        "200": { $ref: "#/components/responses/ConfigChangeDone" }
        "202": { $ref: "#/components/responses/ConfigChangeUnderWay" }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "404": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "412": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
        "507": { $ref: "#/components/responses/Problem" }
  /v1/sd/prometheus:
    get:
      operationId: listPrometheusTargets
      tags: [services]
      summary: List instances as targets for Prometheus' `http_sd_configs`
      description: |
        Each instance that has a host and a port is a target, whatever its status and health, unless a filter excludes it.
        `cluster` is `local` by default.
        Without a quorum the response is the last known state, or 503 if none is known. Prometheus cannot log in, so this
        operation also accepts a user's name and password.
      security: [{}, { token: [] }, { password: [] }]
      x-shorthand-parameters:
        - $ref: "#/components/parameters/filterMetaByName"
      parameters:
        - name: service
          in: query
          description: Only these services. The default is all of the namespace that the user may read.
          schema:
            { type: array, items: { $ref: "#/components/schemas/ServiceName" }, minItems: 1, maxItems: 64 }
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/filterStatus"
        - $ref: "#/components/parameters/filterHealth"
        - $ref: "#/components/parameters/filterZone"
        - $ref: "#/components/parameters/filterCluster"
        - $ref: "#/components/parameters/filterVersion"
        - $ref: "#/components/parameters/filterTag"
        - $ref: "#/components/parameters/filterMeta"
        - $ref: "#/components/parameters/namespace"
      responses:
        "200":
          description: One group for each instance
          content:
            application/json:
              schema: { type: array, items: { $ref: "#/components/schemas/PrometheusTargetGroup" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "422": { $ref: "#/components/responses/Problem" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/watch:
    get:
      operationId: watch
      tags: [watch]
      summary: Stream the changes of a selection
      description: |
        There are three transports:

        - A WebSocket (subprotocol `watch.v1+json`) carries many subscriptions and takes no query parameters. See
          `ws-frames.v1.schema.json`.
        - `Accept: text/event-stream` selects Server-Sent Events, named `subscribed`, `snapshot`, `change`,
          `bookmark`, `gap`, `cluster`, `config` and `end`. Resume with `Last-Event-ID`. A client that accepts only this
          type gets a 429, 503 or 504 as a 200 with one `end` event, so that an `EventSource` tries again.
        - The default is newline-delimited JSON: the WebSocket's frames without their `id`.

        An HTTP stream has one selection and sends changes revision by revision. If the client stops reading, the
        server pauses the stream and later continues from history. The response does not end, so a generated client
        that reads whole responses must long-poll `GET /v1/kv` or a list of instances instead.
      x-shorthand-parameters:
        - $ref: "#/components/parameters/filterMetaByName"
      parameters:
        - $ref: "#/components/parameters/key"
        - $ref: "#/components/parameters/keyB64"
        - $ref: "#/components/parameters/prefix"
        - $ref: "#/components/parameters/prefixB64"
        - $ref: "#/components/parameters/start"
        - $ref: "#/components/parameters/startB64"
        - $ref: "#/components/parameters/end"
        - $ref: "#/components/parameters/endB64"
        - name: service
          in: query
          description: Instances of this service, or of those that a prefix such as `payments-*` selects.
          schema: { $ref: "#/components/schemas/ServicePattern" }
        - name: config
          in: query
          description: The merged value of these configurations, of which the later one wins. A comma separates names, and `%2C` is a comma within one.
          schema:
            { type: array, minItems: 1, maxItems: 16, items: { type: string, minLength: 1, maxLength: 512 } }
        - name: lane
          in: query
          description: With `config`, the lane of the reader.
          schema: { $ref: "#/components/schemas/LaneName" }
        - name: format
          in: query
          description: With `config`, the format of the file that the client writes. The value comes as a string with that file's content. With `variables`, it is a list of objects with `name`, `value` and `path`.
          schema: { type: string, enum: [yaml, toml, properties, env, variables] }
        - name: cluster
          in: query
          description: Alone, `true` selects the members and the leader. With `service` it is the filter of a lookup.
          schema: { type: string, pattern: "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$" }
        - $ref: "#/components/parameters/ns"
        - $ref: "#/components/parameters/filterStatus"
        - $ref: "#/components/parameters/filterHealth"
        - $ref: "#/components/parameters/filterZone"
        - $ref: "#/components/parameters/filterVersion"
        - $ref: "#/components/parameters/filterTag"
        - $ref: "#/components/parameters/filterMeta"
        - name: calls
          in: query
          description: |
            With `service`, declares that the client calls these instances. An HTTP stream cannot acknowledge changes,
            so the list of observers reports it under `unknown`.
          schema: { type: boolean }
        - $ref: "#/components/parameters/since"
        - {
            name: snapshot,
            in: query,
            description: "Send the current state first. With `since`, it is sent only if the cursor cannot be resumed.",
            schema: { type: boolean },
          }
        - { name: keysOnly, in: query, schema: { type: boolean } }
        - {
            name: prevKv,
            in: query,
            description: "Include the state before each change.",
            schema: { type: boolean },
          }
        - {
            name: only,
            in: query,
            schema: { type: array, items: { type: string, enum: [put, delete] }, minItems: 1, maxItems: 2 },
          }
        - {
            name: coalesce,
            in: query,
            description: "`key` allows merging several changes of a key when the client is behind.",
            schema: { type: string, enum: [none, key], default: none },
          }
        - $ref: "#/components/parameters/accept"
        - {
            name: Last-Event-ID,
            in: header,
            description: "Takes precedence over `since`.",
            schema: { $ref: "#/components/schemas/Cursor" },
          }
        - $ref: "#/components/parameters/namespace"
      responses:
        "101": { description: WebSocket }
        "200":
          description: The stream
          content:
            application/x-ndjson: { schema: { type: string } }
            text/event-stream: { schema: { type: string } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }

  /v1/members:
    get:
      operationId: listMembers
      tags: [cluster]
      summary: List the cluster's members, its leader and their health
      parameters:
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The members, sorted by name
          content:
            application/json: { schema: { $ref: "#/components/schemas/ClusterState" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/members/status:
    get:
      operationId: getClusterStatus
      tags: [cluster]
      summary: Read the status, lag and chief metrics of all members, and the alarms
      description: |
        The responding server asks the members, so the client need not reach them. All clients share one sample, which
        is taken at most once a second. It also works without a quorum, and then takes up to 2 s.
      parameters:
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The sample
          content:
            application/json: { schema: { $ref: "#/components/schemas/ClusterStatus" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/secrets-keys:
    get:
      operationId: getSecretsKeys
      tags: [cluster]
      summary: Compare the servers' keys with those that the stored secrets need
      description: |
        The responding server asks all members and gateways for the ids of the keys in their `--secrets-key-file`. An id tells
        nothing about its key. The client needs the permission to read `config/`.
      parameters:
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The keys
          content:
            application/json: { schema: { $ref: "#/components/schemas/SecretsKeys" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /v1/status:
    get:
      operationId: getStatus
      tags: [cluster]
      summary: Read the status of the responding member
      parameters:
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The status
          content:
            application/json: { schema: { $ref: "#/components/schemas/Status" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }
  /openapi.json:
    get:
      operationId: getDocument
      tags: [cluster]
      summary: This document
      responses:
        "200":
          description: OpenAPI 3.1
          content:
            application/json: { schema: { $ref: "#/components/schemas/JsonObject" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }

  /v1/auth/login:
    post:
      operationId: login
      tags: [auth]
      summary: Exchange a user name and password for a token
      description: |
        Send the token as `Authorization: Bearer <token>` with every request. A WebSocket can also send it as a second
        subprotocol, `bearer.<token>`, or in an `auth` frame. Its lifetime depends on the server's configuration; log
        in again when you get 401. If authentication is off, the response is 409 `AUTH_NOT_ENABLED`.
      security: []
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/attemptId"
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/Login" } }
      responses:
        "200":
          description: The user's token
          content:
            application/json: { schema: { $ref: "#/components/schemas/LoggedIn" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }

  /v1/auth/logout:
    post:
      operationId: logout
      tags: [auth]
      summary: End the request's token and its watches
      description: |
        Afterwards every member refuses the token, and the user's other logins go on. The response is 401 if the token has
        ended already. It is 409 `NOT_CAPABLE` if the token stays valid: a signed token, a certificate, an OIDC token, any
        token of etcd, and any token while a member runs a release without this call.
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/attemptId"
      responses:
        "204": { description: The token has ended }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }

  /v1/auth/user:
    get:
      operationId: getUser
      tags: [auth]
      summary: Say whom the request's token or certificate stands for
      description: The object is empty if authentication is off, or if a gateway cannot tell.
      parameters:
        - {
            name: permissions,
            in: query,
            description: Add the user's permissions.,
            schema: { type: boolean },
          }
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The client's name and user
          content:
            application/json: { schema: { $ref: "#/components/schemas/CurrentUser" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }

  /v1/auth/issuers:
    get:
      operationId: listIssuers
      tags: [auth]
      summary: List the OIDC issuers at which people can sign in
      description: |
        Sign in with the authorization code flow and PKCE, with `audience` as the client id, and send the ID token as
        `Authorization: Bearer <token>`.
      security: []
      parameters:
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The issuers of the access file that give a role to somebody
          content:
            application/json: { schema: { $ref: "#/components/schemas/IssuerList" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }

  /v1/auth/tokens:
    post:
      operationId: createToken
      tags: [auth]
      summary: Create a token that can only read and watch some services, configurations and keys
      description: |
        A backend calls this and hands the token to its page, which uses it like the token of a login. It never allows
        more than the caller may do at the time of its use. Writes, leases, locks, callers, members and further tokens
        get 403 `PERMISSION_DENIED`. Once it has expired, or its issuer has been deleted, requests get 401
        `INVALID_AUTH_TOKEN` and its watches end. Asking for keys that the caller may not read gets 403. While
        authentication is off, all tokens are ignored, and one that is made then is invalid once it is on.
      parameters:
        - $ref: "#/components/parameters/ns"
        - name: lane
          in: query
          description: The token also reads the layers that this lane lays over its `configs`.
          schema: { $ref: "#/components/schemas/LaneName" }
        - $ref: "#/components/parameters/namespace"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/attemptId"
      requestBody:
        required: true
        content:
          application/json: { schema: { $ref: "#/components/schemas/TokenRequest" } }
      responses:
        "200":
          description: The scoped token
          content:
            application/json: { schema: { $ref: "#/components/schemas/ScopedToken" } }
        "400": { $ref: "#/components/responses/Problem" }
        "401": { $ref: "#/components/responses/Unauthenticated" }
        "403": { $ref: "#/components/responses/Problem" }
        "409": { $ref: "#/components/responses/Problem" }
        "410": { $ref: "#/components/responses/Problem" }
        "413": { $ref: "#/components/responses/Problem" }
        "415": { $ref: "#/components/responses/Problem" }
        "421": { $ref: "#/components/responses/Misdirected" }
        "429": { $ref: "#/components/responses/Problem" }
        "431": { $ref: "#/components/responses/HeadTooLarge" }
        "500": { $ref: "#/components/responses/Problem" }
        "501": { $ref: "#/components/responses/Problem" }
        "503": { $ref: "#/components/responses/Problem" }
        "504": { $ref: "#/components/responses/Problem" }

components:
  securitySchemes:
    token:
      {
        type: http,
        scheme: bearer,
        description: "From `/v1/auth/login`, `/v1/auth/tokens` or an OIDC issuer; needed where authentication is on, unless a client certificate names a user.",
      }
    password: { type: http, scheme: basic, description: Only for `/v1/sd/prometheus`. }

  parameters:
    key: { name: key, in: query, description: One key., schema: { type: string, minLength: 1 } }
    keyB64:
      {
        name: keyB64,
        in: query,
        description: "One key, in base64 (either alphabet).",
        schema: { $ref: "#/components/schemas/Base64" },
      }
    prefix: { name: prefix, in: query, description: Keys that begin with this., schema: { type: string } }
    prefixB64: { name: prefixB64, in: query, schema: { $ref: "#/components/schemas/Base64" } }
    start: { name: start, in: query, description: Keys from this one on., schema: { type: string } }
    startB64: { name: startB64, in: query, schema: { $ref: "#/components/schemas/Base64" } }
    end:
      name: end
      in: query
      description: Keys before this one. As in etcd, a single zero byte means that there is no upper bound.
      schema: { type: string, minLength: 1 }
    endB64: { name: endB64, in: query, schema: { $ref: "#/components/schemas/Base64" } }
    limit: { name: limit, in: query, schema: { type: integer, minimum: 1, maximum: 1000 } }
    at:
      {
        name: at,
        in: query,
        description: Read as of this revision.,
        schema: { $ref: "#/components/schemas/Revision" },
      }
    consistency:
      name: consistency
      in: query
      description: "`serializable` reads the member's local state, which may be stale."
      schema: { type: string, enum: [linearizable, serializable], default: linearizable }
    encoding:
      name: encoding
      in: query
      description: |
        `auto` returns text if possible, otherwise base64. `base64` always returns base64. `json` returns valid JSON
        in the field `json`, and other values like `auto`.
      schema: { type: string, enum: [auto, base64, json], default: auto }
    wait:
      name: wait
      in: query
      description: |
        Wait up to this long (at most 10m) for the selection to change, starting now or after the cursor in `since`.
      schema: { $ref: "#/components/schemas/Duration" }
    storeEpoch:
      {
        name: X-Store-Epoch,
        in: header,
        description: "The epoch from an earlier response. A store with another epoch responds with 410.",
        schema: { type: string, pattern: "^[A-Za-z0-9_-]{1,64}$" },
      }
    since:
      {
        name: since,
        in: query,
        description: Report changes after this cursor.,
        schema: { $ref: "#/components/schemas/Cursor" },
      }
    lease:
      {
        name: lease,
        in: query,
        description: Attach the key to this lease. The id 0 is refused.,
        schema: { $ref: "#/components/schemas/LeaseId" },
      }
    ttl:
      {
        name: ttl,
        in: query,
        description: "Give the key its own lease with this TTL, in whole seconds: `15`, `15s`, `2m`. An unconditional write with the same TTL renews that lease, if the caller may read the key. Replacing or deleting the single key through this API revokes it, unless other keys are attached. In front of etcd the lease is left to expire.",
        schema: { $ref: "#/components/schemas/SecondsText" },
      }
    prev: { name: prev, in: query, description: Return the previous entries., schema: { type: boolean } }
    ns:
      {
        name: ns,
        in: query,
        description: Namespace of services.,
        schema: { $ref: "#/components/schemas/Namespace" },
      }
    lane:
      name: lane
      in: query
      description: The instances in this lane, instead of the ordinary ones.
      schema: { $ref: "#/components/schemas/LaneName" }
    configName:
      name: name
      in: path
      required: true
      description: The configuration's name. A `/` in it is sent as `%2F`.
      schema: { $ref: "#/components/schemas/ConfigName" }
    configNs:
      name: ns
      in: query
      description: The namespace of the layer, or of the reader. The default is `default`.
      schema: { $ref: "#/components/schemas/Namespace" }
    configLane:
      name: lane
      in: query
      description: The lane of the layer, or of the reader. By default there is none.
      schema: { $ref: "#/components/schemas/LaneName" }
    configOver:
      name: over
      in: query
      description: Configurations that lie beneath this one, lowest first. A comma separates names, and `%2C` is a comma within one.
      schema: { type: array, maxItems: 15, items: { type: string, minLength: 1, maxLength: 512 } }
    configWait:
      name: wait
      in: query
      description: Wait up to this long (at most 10m) for something other than what `If-None-Match` names.
      schema: { $ref: "#/components/schemas/Duration" }
    changeId:
      name: id
      in: query
      description: The change's id. The default is the layer's latest change.
      schema: { type: string, pattern: "^[A-Za-z0-9._-]{1,64}$" }
    changeNote:
      name: note
      in: query
      description: Why the change is made. The history shows it.
      schema: { $ref: "#/components/schemas/Reason" }
    changeBy:
      name: by
      in: query
      description: For whom the login acts. The login remains the author.
      schema: { type: string, maxLength: 200 }
    changeNow:
      name: now
      in: query
      description: Skips the trial, as for a kill switch. Readers can still refuse the value. If a higher layer hides it from a running reader, the change stands, but gets 409 `CONFIG_UNCONFIRMED`.
      schema: { type: boolean }
    changeForce:
      name: force
      in: query
      description: Overrules the readers' refusals.
      schema: { type: boolean }
    changeSteps:
      name: steps
      in: query
      description: The rising shares of each service's instances that try the value, in per cent. By default there is one small step.
      schema:
        { type: array, minItems: 1, maxItems: 20, items: { type: number, exclusiveMinimum: 0, maximum: 100 } }
    changeEvery:
      name: every
      in: query
      description: How long a step of the trial lasts. The default is `10s`.
      schema: { $ref: "#/components/schemas/SecondsText" }
    changeMinCalls:
      name: minCalls
      in: query
      description: >-
        The change is promoted only if the instances on trial were seen to get this many calls together. By default an idle service
        holds nothing, and with 0 neither does a busy one whose calls nobody counts.
      schema: { type: integer, minimum: 0, maximum: 1000000000 }
    changeDryRun:
      name: dryRun
      in: query
      description: Changes nothing, and says what readers would get. Unless `force` is set, the response waits for the running readers to check the value, and is a 422 if one refuses it.
      schema: { type: boolean }
    changeIfVersion:
      name: ifVersion
      in: query
      description: The write gets 412 unless the layer is at this version, or with 0 does not exist. During a change of the layer it must be the version of that change, which the write then replaces.
      schema: { type: integer, minimum: 0, maximum: 9007199254740991 }
    changePrefer:
      name: Prefer
      in: header
      description: "By default the response waits until the readers have answered the offer. With `wait`, or `wait=30` (seconds), it waits until the change is done, and with `respond-async` not at all."
      schema: { type: string }
    trafficBy:
      name: by
      in: query
      description: What a row stands for. `service` gives one row for each service.
      schema: { type: string, enum: [service, version, instance, zone, caller, operation], default: version }
    trafficPoints:
      name: points
      in: query
      description: Adds `points` to the first 20 rows.
      schema: { type: boolean }
    trafficWindow:
      name: window
      in: query
      description: How far to look back, up to the default of `5m`. It is rounded up to the start of ten seconds.
      schema: { $ref: "#/components/schemas/Duration" }
    filterStatus:
      {
        name: status,
        in: query,
        schema: { type: array, items: { $ref: "#/components/schemas/InstanceStatus" }, maxItems: 8 },
      }
    filterHealth:
      {
        name: health,
        in: query,
        schema: { type: array, items: { $ref: "#/components/schemas/InstanceHealth" }, maxItems: 8 },
      }
    filterCluster:
      name: cluster
      in: query
      description: Only the instances that were imported from this cluster. `local` selects the cluster's own.
      schema: { type: string, pattern: "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$" }
    filterZone: { name: zone, in: query, schema: { type: string, minLength: 1, maxLength: 128 } }
    filterVersion:
      name: version
      in: query
      description: "An exact version, or a caret range as in npm: `^2.1` matches 2.1.0 and later below 3, and `^0.2` matches 0.2.0 and later below 0.3. A prerelease such as `2.1.0-rc.2` matches only a range such as `^2.1.0-rc.1`. Other ranges, such as `~2.1`, `>=2` or `2.x`, are refused."
      schema: { type: string, minLength: 1, maxLength: 64 }
    filterTag:
      {
        name: tag,
        in: query,
        description: "The instance must have all of these tags. A comma separates tags, and `%2C` is a comma within one.",
        schema: { type: array, items: { type: string, minLength: 1, maxLength: 2048 }, maxItems: 16 },
      }
    filterMeta:
      name: meta
      in: query
      description: |
        The instance must have all of this metadata. Each item is a name, `=` and a value, such as `team=red`. A comma
        separates items, and `%2C` is a comma within one. The shorthand for `meta=team=red` is `meta.team=red`.
      # Generators disagree on how to send an object in a query, but they all repeat the parameter for a list.
      schema: { type: array, items: { type: string, pattern: "^[^=]+=", maxLength: 8192 }, maxItems: 64 }
    filterMetaByName:
      name: meta.*
      in: query
      description: "`meta.team=red` requires the metadata `team` to be `red`. Several such filters can be combined."
      schema: { type: string, maxLength: 4096 }
    leaseId: { name: id, in: path, required: true, schema: { $ref: "#/components/schemas/LeaseId" } }
    serviceName:
      { name: name, in: path, required: true, schema: { $ref: "#/components/schemas/ServiceName" } }
    instanceId: { name: id, in: path, required: true, schema: { $ref: "#/components/schemas/InstanceId" } }
    accept: { name: Accept, in: header, schema: { type: string } }
    ifMatch: { name: If-Match, in: header, description: "ETags, or `*`.", schema: { type: string } }
    ifNoneMatch: { name: If-None-Match, in: header, description: "ETags, or `*`.", schema: { type: string } }
    prefer:
      {
        name: Prefer,
        in: header,
        description: "`wait=30` (seconds), `return=minimal`.",
        schema: { type: string },
      }
    namespace:
      {
        name: X-Namespace,
        in: header,
        description: "The same as `ns`, which takes precedence.",
        schema: { $ref: "#/components/schemas/Namespace" },
      }
    attemptId:
      name: X-Attempt-Id
      in: header
      description: |
        A random id, new for each attempt. Browsers silently send a POST again if its connection breaks. A server that
        has recently seen the id does not run the request, and answers 503 `DUPLICATE_ATTEMPT`: the first copy may have
        been applied. Servers do not share these ids, and forget them when they restart.
      schema: { type: string, minLength: 1, maxLength: 36 }
    timeout:
      {
        name: X-Timeout,
        in: header,
        description: How long the request may take (up to 60s).,
        schema: { $ref: "#/components/schemas/Duration" },
      }

  headers:
    ETag:
      {
        description: Strong for a key and weak for a selection. Valid only in this store.,
        schema: { type: string },
      }
    X-Store-Revision: { description: The revision that the response reflects, schema: { type: integer } }
    X-Store-Epoch:
      { description: Identifies the store; changes on a wipe or restore, schema: { type: string } }
    X-Store-Cursor: { description: The cursor of that revision, schema: { type: string } }
    X-Mod-Revision: { description: The revision of the key's last change, schema: { type: integer } }
    X-Create-Revision: { description: The revision that created the key, schema: { type: integer } }
    X-Key-Version: { description: The number of writes including creation, schema: { type: integer } }
    X-Lease-Id: { description: The key's lease, schema: { type: string } }

  requestBodies:
    Value:
      required: true
      description: The value, byte for byte. Any other content type or JSON value is accepted too.
      content:
        application/octet-stream: { schema: { type: string, format: binary } }
        application/json: { schema: { $ref: "#/components/schemas/JsonObject" } }

  responses:
    Problem:
      description: An error
      content:
        application/problem+json: { schema: { $ref: "#/components/schemas/Problem" } }
    Unauthenticated:
      description: The token is missing, invalid or expired
      headers:
        WWW-Authenticate: { description: "`Bearer`", schema: { type: string } }
      content:
        application/problem+json: { schema: { $ref: "#/components/schemas/Problem" } }
    Misdirected:
      description: The server does not answer to the name in `Host`. The body is plain text, and says how to allow it.
    HeadTooLarge:
      description: The URL and the headers together are too long. The response has no `code`, and may have no body.
    NotModified:
      description: Nothing changed
      headers:
        ETag: { $ref: "#/components/headers/ETag" }
        X-Store-Cursor: { $ref: "#/components/headers/X-Store-Cursor" }
        Preference-Applied: { description: "`wait=<seconds>` after a long poll", schema: { type: string } }
    ConfigChangeDone:
      description: The change is done
      content:
        application/json: { schema: { $ref: "#/components/schemas/ConfigRollout" } }
    ConfigChangeUnderWay:
      description: The change goes on
      headers:
        Location: { description: Where to follow the change, schema: { type: string } }
      content:
        application/json: { schema: { $ref: "#/components/schemas/ConfigRollout" } }
    PutDone:
      description: Set (201 when the key is known to be new)
      headers:
        ETag: { $ref: "#/components/headers/ETag" }
        X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
        X-Lease-Id: { $ref: "#/components/headers/X-Lease-Id" }
      content:
        application/json: { schema: { $ref: "#/components/schemas/PutResult" } }
    DeleteDone:
      description: Deleted
      headers:
        X-Store-Revision: { $ref: "#/components/headers/X-Store-Revision" }
      content:
        application/json: { schema: { $ref: "#/components/schemas/DeleteResult" } }

  schemas:
    Revision: { type: integer, minimum: 1, maximum: 9007199254740991 }
    Base64: { type: string, minLength: 1, pattern: "^[A-Za-z0-9+/_-]+={0,2}$" }
    Cursor: { type: string, minLength: 3, maxLength: 90000, pattern: "^[A-Za-z0-9._-]+$" }
    LeaseId:
      { type: string, pattern: "^[0-9a-f]{1,16}$", description: Hexadecimal. Responses have all 16 digits. }
    MemberId: { type: string, pattern: "^[0-9a-f]{16}$" }
    Namespace: { type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$" }
    LaneName: { type: string, pattern: "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$" }
    ServiceName: { type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,127}$" }
    ServicePattern:
      type: string
      description: The name of a service. A name that ends in a star means all services whose names begin so, and `*` alone means all.
      pattern: '^(\*|[A-Za-z0-9][A-Za-z0-9._-]{0,127}\*?)$'
    InstanceId: { type: string, pattern: "^[A-Za-z0-9][A-Za-z0-9._:@-]{0,127}$" }
    Duration:
      {
        type: string,
        pattern: '^[0-9]{1,12}(\.[0-9]{1,3})?(ms|s|m|h)$',
        description: "`500ms`, `30s`, `10m`, `1h`.",
      }
    SecondsText:
      type: string
      pattern: '^([1-9][0-9]{0,9}|[0-9]{1,12}(\.[0-9]{1,3})?(ms|s|m|h))$'
      description: "Whole seconds: `15`, `15s`, `2m`."
    Seconds:
      description: A duration, or a number of whole seconds.
      oneOf:
        - { type: integer, minimum: 1, maximum: 9000000000 }
        - { $ref: "#/components/schemas/SecondsText" }
    JsonObject: { type: object, additionalProperties: true }

    Login:
      type: object
      additionalProperties: false
      required: [name, password]
      properties:
        name: { type: string, minLength: 1, maxLength: 1000 }
        password: { type: string, maxLength: 1000 }
    CurrentUser:
      type: object
      properties:
        name: { type: string, description: The person or service that events name. }
        user: { type: string, description: The user of the store whose roles apply. }
        permissions:
          type: array
          description: What its roles permit, in the form of `/v3/auth/role/get`, which a certificate cannot call. Keys are in base64.
          items:
            type: object
            required: [permType, key, range_end]
            properties:
              permType: { type: string, enum: [READ, WRITE, READWRITE] }
              key: { type: string }
              range_end: { type: string }
    IssuerList:
      type: object
      required: [issuers]
      properties:
        issuers:
          type: array
          items:
            type: object
            required: [url, audience]
            properties:
              url: { type: string }
              audience: { type: string, description: It is also the OAuth client id. }
              scopes:
                {
                  type: array,
                  items: { type: string },
                  description: "The scopes to ask for, if the access file names them.",
                }
    LoggedIn:
      type: object
      required: [token]
      properties:
        token: { type: string, pattern: "^[A-Za-z0-9._~+/=-]+$" }
    TokenRequest:
      type: object
      description: At least one service, configuration or prefix, and at most 64 services and prefixes together. The token may have up to 4,096 characters.
      additionalProperties: false
      properties:
        services:
          type: array
          description: Services of the request's namespace. A prefix such as `payments-*` also allows listing its services.
          items: { $ref: "#/components/schemas/ServicePattern" }
        configs:
          type: array
          description: Configurations, of which the token reads only the current value in the request's namespace. A secret is never readable.
          maxItems: 64
          items: { $ref: "#/components/schemas/ConfigName" }
        prefixes:
          type: array
          description: The token may read all keys that begin with one of these. The namespace does not apply to them.
          items: { type: string, minLength: 1 }
        ttl:
          { $ref: "#/components/schemas/Seconds", description: "From `1s` to `24h`. The default is `10m`." }
    ScopedToken:
      type: object
      required: [token, expiresAt, ttl]
      properties:
        token:
          { type: string, description: A JWT with the claims `iat` and `exp`., pattern: "^[A-Za-z0-9._-]+$" }
        expiresAt: { type: string, description: "When the token ends, in ISO 8601 and UTC." }
        ttl:
          type: integer
          description: The token's lifetime in seconds. It is shorter than was asked if the caller's login expires sooner.

    Entry:
      type: object
      description: A key with its value. `key` or `keyBase64`; at most one of `value`, `valueBase64`, `json`.
      required: [createRevision, modRevision, version]
      properties:
        key: { type: string }
        keyBase64: { type: string }
        value: { type: string }
        valueBase64: { type: string }
        json: { description: The parsed value }
        createRevision: { type: integer }
        modRevision: { type: integer }
        version: { type: integer }
        lease: { $ref: "#/components/schemas/LeaseId" }
    EntryPut:
      type: object
      description: Exactly one of the three.
      additionalProperties: false
      minProperties: 1
      maxProperties: 1
      properties:
        value: { type: string, description: Stored as UTF-8 }
        valueBase64: { type: string, pattern: "^[A-Za-z0-9+/_-]*={0,2}$", description: Stored decoded }
        json: { description: Stored as its JSON text }
    KeyPage:
      type: object
      required: [revision, cursor, count, items]
      properties:
        revision: { type: integer }
        cursor: { $ref: "#/components/schemas/Cursor" }
        count:
          {
            type: integer,
            description: "The number of selected keys from this page on. With `delimiter`, the number of entries on this page.",
          }
        items: { type: array, items: { $ref: "#/components/schemas/Entry" } }
        prefixes:
          {
            type: array,
            items: { type: string },
            description: "With `delimiter`, the prefixes that are valid UTF-8.",
          }
        prefixesBase64:
          type: array
          items: { type: string }
          description: The other prefixes, in base64; absent if there are none. List the keys of one with `prefixB64`.
        more: { type: boolean, description: More keys follow this page. }
        nextCursor: { $ref: "#/components/schemas/Cursor" }
    PutResult:
      type: object
      description: |
        If the caller may write the key but not read it, `created`, `createRevision` and `version` are omitted and the
        status is 200.
      required: [revision, modRevision]
      properties:
        key: { type: string }
        keyBase64: { type: string }
        created: { type: boolean }
        revision: { type: integer }
        createRevision: { type: integer }
        modRevision: { type: integer }
        version: { type: integer }
        lease: { $ref: "#/components/schemas/LeaseId" }
        prev: { $ref: "#/components/schemas/Entry" }
    DeleteResult:
      type: object
      required: [deleted, revision]
      properties:
        deleted: { type: integer }
        revision: { type: integer }
        dryRun: { type: boolean }
        prev: { type: array, items: { $ref: "#/components/schemas/Entry" } }

    TxnCompare:
      type: object
      description: |
        Compares one attribute of a key, or of every key with a prefix. For a missing key, revisions, version and
        lease are 0.
      additionalProperties: false
      properties:
        key: { type: string, minLength: 1 }
        keyBase64: { $ref: "#/components/schemas/Base64" }
        prefix: { type: string, minLength: 1 }
        op:
          type: string
          enum: ["=", "!=", "<", ">"]
          x-enum-varnames: [equal, notEqual, less, greater]
          # With `default`, openapi-typescript would make the field required.
          description: Defaults to `=`.
        modRevision: { type: integer, minimum: 0, maximum: 9007199254740991 }
        createRevision: { type: integer, minimum: 0, maximum: 9007199254740991 }
        version: { type: integer, minimum: 0, maximum: 9007199254740991 }
        lease: { $ref: "#/components/schemas/LeaseId" }
        value: { type: string }
        valueBase64: { type: string, pattern: "^[A-Za-z0-9+/_-]*={0,2}$" }
        exists: { type: boolean }
      dependentSchemas: { exists: { properties: { op: { enum: ["=", "!="] } } } }
      allOf:
        - oneOf: [{ required: [key] }, { required: [keyBase64] }, { required: [prefix] }]
        - oneOf:
            - { required: [modRevision] }
            - { required: [createRevision] }
            - { required: [version] }
            - { required: [lease] }
            - { required: [value] }
            - { required: [valueBase64] }
            - { required: [exists] }
    TxnPut:
      type: object
      additionalProperties: false
      properties:
        key: { type: string, minLength: 1 }
        keyBase64: { $ref: "#/components/schemas/Base64" }
        value: { type: string }
        valueBase64: { type: string, pattern: "^[A-Za-z0-9+/_-]*={0,2}$" }
        json: { description: Stored as its JSON text }
        lease: { $ref: "#/components/schemas/LeaseId" }
        keepLease: { type: boolean, description: Keep the key's current lease. }
        prev: { type: boolean }
      allOf:
        - oneOf: [{ required: [key] }, { required: [keyBase64] }]
        - oneOf: [{ required: [value] }, { required: [valueBase64] }, { required: [json] }]
    TxnGet:
      type: object
      additionalProperties: false
      properties:
        key: { type: string, minLength: 1 }
        keyBase64: { $ref: "#/components/schemas/Base64" }
        prefix: { type: string }
        start: { type: string, minLength: 1 }
        end: { type: string, minLength: 1 }
        limit: { type: integer, minimum: 1, maximum: 1000 }
        keysOnly: { type: boolean }
        countOnly: { type: boolean }
      dependentRequired: { end: [start] }
      allOf:
        - oneOf:
            [{ required: [key] }, { required: [keyBase64] }, { required: [prefix] }, { required: [start] }]
    TxnDelete:
      type: object
      description: A selection that covers all of `/muster/`, such as the prefix `/`, is refused.
      additionalProperties: false
      properties:
        key: { type: string, minLength: 1 }
        keyBase64: { $ref: "#/components/schemas/Base64" }
        prefix: { type: string, minLength: 1 }
        start: { type: string, minLength: 1 }
        end: { type: string, minLength: 1 }
        prev: { type: boolean }
      dependentRequired: { end: [start] }
      allOf:
        - oneOf:
            [{ required: [key] }, { required: [keyBase64] }, { required: [prefix] }, { required: [start] }]
    TxnOp:
      type: object
      description: Exactly one of the four.
      additionalProperties: false
      minProperties: 1
      maxProperties: 1
      properties:
        put: { $ref: "#/components/schemas/TxnPut" }
        get: { $ref: "#/components/schemas/TxnGet" }
        delete: { $ref: "#/components/schemas/TxnDelete" }
        txn: { $ref: "#/components/schemas/TxnRequest" }
    TxnRequest:
      type: object
      additionalProperties: false
      properties:
        if: { type: array, items: { $ref: "#/components/schemas/TxnCompare" } }
        then: { type: array, items: { $ref: "#/components/schemas/TxnOp" } }
        else: { type: array, items: { $ref: "#/components/schemas/TxnOp" } }
    BatchRequest:
      type: object
      additionalProperties: false
      required: [ops]
      properties:
        ops: { type: array, minItems: 1, items: { $ref: "#/components/schemas/TxnOp" } }
    TxnOpResult:
      type: object
      description: Has one field, named after the operation.
      properties:
        put:
          type: object
          properties:
            prev: { $ref: "#/components/schemas/Entry" }
        get:
          type: object
          required: [count, items]
          properties:
            count: { type: integer }
            more: { type: boolean }
            items: { type: array, items: { $ref: "#/components/schemas/Entry" } }
        delete:
          type: object
          required: [deleted]
          properties:
            deleted: { type: integer }
            prev: { type: array, items: { $ref: "#/components/schemas/Entry" } }
        txn: { $ref: "#/components/schemas/TxnResult" }
    TxnResult:
      type: object
      required: [succeeded, revision, results]
      properties:
        succeeded: { type: boolean }
        revision: { type: integer }
        results: { type: array, items: { $ref: "#/components/schemas/TxnOpResult" } }
    BatchResult:
      type: object
      required: [revision, results]
      properties:
        revision: { type: integer }
        results: { type: array, items: { $ref: "#/components/schemas/TxnOpResult" } }

    LeaseGrant:
      type: object
      additionalProperties: false
      required: [ttl]
      properties:
        ttl: { $ref: "#/components/schemas/Seconds" }
        id: { $ref: "#/components/schemas/LeaseId" }
    Lease:
      type: object
      required: [id, ttl, grantedTtl]
      properties:
        id: { $ref: "#/components/schemas/LeaseId" }
        ttl: { type: integer, description: Seconds left }
        grantedTtl: { type: integer, description: Seconds granted }
        keys: { type: array, items: { $ref: "#/components/schemas/LeaseKey" } }
    LeaseKey:
      type: object
      properties:
        key: { type: string }
        keyBase64: { type: string }
    LeaseList:
      type: object
      required: [leases]
      properties:
        leases: { type: array, items: { $ref: "#/components/schemas/LeaseId" } }
    KeepAliveRequest:
      type: object
      additionalProperties: false
      required: [ids]
      properties:
        ids: { type: array, minItems: 1, maxItems: 1000, items: { $ref: "#/components/schemas/LeaseId" } }
    KeptAlive:
      type: object
      required: [id, ttl]
      properties:
        id: { $ref: "#/components/schemas/LeaseId" }
        ttl: { type: integer, description: "Seconds; 0: the lease is gone." }
        problem: { $ref: "#/components/schemas/Problem" }
    KeepAliveResult:
      type: object
      required: [results]
      properties:
        results: { type: array, items: { $ref: "#/components/schemas/KeptAlive" } }

    InstanceStatus:
      type: string
      enum: [starting, up, draining, down, maintenance]
      description: The state that the owner or an operator declares.
    InstanceHealth:
      type: string
      enum: [passing, warning, critical, unknown]
      description: The observed health.
    Tags: { type: array, maxItems: 64, items: { type: string, minLength: 1, maxLength: 2048 } }
    Reason: { type: string, maxLength: 500 }
    Weight: { type: number, minimum: 0, maximum: 1000000 }
    Metadata:
      type: object
      maxProperties: 64
      additionalProperties: { type: string, maxLength: 4096 }
    HealthCheck:
      type: object
      additionalProperties: false
      description: |
        A check that the registry runs against the instance's host, with exactly one of `http`, `tcp` and `grpc`. It needs a
        server with `--health-check-networks`, and the permission to read and write
        `/muster/_health/checks/<namespace>/<service>/<id>`. Responses show it with its defaults.
      properties:
        http:
          type: string
          maxLength: 1024
          description: |
            A path to GET. A status from 200 to 299 passes, and 429 is a `warning`. Up to 10 redirects are followed if they keep
            the scheme, host and port. Any other redirect fails. There is no default, so give one of `http`, `tcp` and `grpc`.
        tcp:
          type: boolean
          description: With `true` the check passes if the port accepts a connection. There is no default.
        grpc:
          oneOf:
            - { type: boolean }
            - { type: string, maxLength: 256 }
          description: |
            Calls `grpc.health.v1.Health/Check` for this service, or with `true` for the whole server. There is no default.
        port:
          type: integer
          minimum: 1
          maximum: 65535
          description: The port to probe. Defaults to the instance's port.
        tls:
          type: boolean
          description: Defaults to whether the `url` has https, grpcs or wss. The certificate is not verified.
        headers:
          type: object
          minProperties: 1
          maxProperties: 16
          additionalProperties: { type: string, minLength: 1, maxLength: 4096 }
          description: |
            Headers for `http` and `grpc`, such as `Host` or `Authorization`. Responses show each value as `(hidden)`. The values
            are kept in `/muster-secrets/checks/<namespace>/<service>/<id>`, which needs the permission to read and write it. By
            default there are none.
        interval: { type: string, maxLength: 20, description: "From `1s` to `1h`. The default is `10s`." }
        timeout:
          type: string
          maxLength: 20
          description: From `100ms` to `1m`, and at most the interval. The default is `2s`, or the interval if that is less.
        failures:
          {
            type: integer,
            minimum: 1,
            maximum: 100,
            description: Results in a row that worsen the verdict. The default is 3.,
          }
        passes:
          {
            type: integer,
            minimum: 1,
            maximum: 100,
            description: Results in a row that improve the verdict. The default is 2.,
          }
    Verdict:
      type: object
      description: |
        What the instance's `check` has found. Only the registry writes it. A registration keeps it unless `url`,
        `address` or `port` changes. The instance's `health` is this one, or the owner's if that is worse.
      required: [health, reason, hasPassed]
      properties:
        health: { $ref: "#/components/schemas/InstanceHealth" }
        reason:
          {
            type: string,
            description: "What the probe found, or why it cannot be made. It quotes no response.",
          }
        hasPassed:
          type: boolean
          description: Until the check has passed once, an instance that is `up` is shown as `starting`.
    InstancePut:
      type: object
      additionalProperties: false
      properties:
        url:
          type: string
          minLength: 1
          maxLength: 2048
          description: |
            The URL at which callers reach the instance, such as `http://10.0.0.7:8080` or `grpc://10.0.0.7:9000`. The default is
            `http://address:port`.
        address:
          type: string
          minLength: 1
          maxLength: 255
          description: |
            The host name or IP address at which callers reach the instance, such as `10.0.0.7`. By default callers use the host
            of the `url`.
        port:
          type: integer
          minimum: 1
          maximum: 65535
          description: |
            The port at which callers reach the instance, from 1 to 65535. By default callers use the port of the `url`.
        version:
          type: string
          maxLength: 64
          description: |
            The version of the program, such as `2.1.0`. Filters, rules and rollouts select by it. By default there is none.
        zone:
          type: string
          maxLength: 128
          description: Where the instance runs, such as `eu-1`. Callers prefer their own zone. By default there is none.
        lane:
          $ref: "#/components/schemas/LaneName"
          description: Only the requests in this lane reach the instance. By default the instance is in no lane.
        weight:
          $ref: "#/components/schemas/Weight"
          description: |
            The instance's share of the calls, relative to the weights of the others, from 0 to 1000000. The default is 1.
        tags:
          $ref: "#/components/schemas/Tags"
          description: Up to 64 labels that callers can filter by, such as `canary`. By default there are none.
        metadata:
          $ref: "#/components/schemas/Metadata"
          description: Up to 64 names with text values that callers can read and filter by. By default there are none.
        status:
          $ref: "#/components/schemas/InstanceStatus"
          description: Whether the instance wants calls, which it does while it is `up`. The default is `up`.
        health:
          $ref: "#/components/schemas/InstanceHealth"
          description: The health that the instance reports. Callers avoid a `critical` instance. The default is `unknown`.
        healthReason:
          $ref: "#/components/schemas/Reason"
          description: Why the instance reports its health, in up to 500 characters. By default there is no reason.
        load:
          type: number
          minimum: 0
          description: How busy the instance is, in a unit of your choice. By default no load is shown.
        loadProbes:
          type: boolean
          description: The instance answers load probes. The default is false.
        warmup:
          $ref: "#/components/schemas/Seconds"
          description: |
            The time in which the instance's share of the calls rises from a tenth to its weight, in seconds or as text such as
            `30s`. By default it has its whole weight at once.
        ttl:
          $ref: "#/components/schemas/Seconds"
          description: |
            How long the instance stays without a renewal, in seconds or as text from `2s` to `24h`. The default is `15s`.
        leaseId:
          $ref: "#/components/schemas/LeaseId"
          description: |
            The id of the instance's lease, which tells its owner from other processes. By default the server chooses it.
        permanent:
          type: boolean
          description: Registers without a lease. It excludes `ttl` and `leaseId`. The default is false.
        check:
          $ref: "#/components/schemas/HealthCheck"
          description: A health check that the registry runs. By default there is none.
    InstanceOverride:
      type: object
      additionalProperties: false
      properties:
        status: { $ref: "#/components/schemas/InstanceStatus" }
        weight: { $ref: "#/components/schemas/Weight" }
        tags: { $ref: "#/components/schemas/Tags" }
        reason: { $ref: "#/components/schemas/Reason" }
    InstancePatch:
      type: object
      additionalProperties: false
      minProperties: 1
      properties:
        status:
          oneOf: [{ $ref: "#/components/schemas/InstanceStatus" }, { type: "null" }]
          description: Replaces the owner's status, and `null` undoes that. By default it stays as it is.
        weight:
          oneOf: [{ $ref: "#/components/schemas/Weight" }, { type: "null" }]
          description: |
            Replaces the owner's weight, which is relative to those of other instances, and `null` undoes that. By default it
            stays as it is.
        tags:
          oneOf: [{ $ref: "#/components/schemas/Tags" }, { type: "null" }]
          description: Replaces the owner's tags, and `null` undoes that. By default they stay as they are.
        reason:
          oneOf: [{ $ref: "#/components/schemas/Reason" }, { type: "null" }]
          description: Why the operator makes the change, which its event shows. By default no reason is given.
    Heartbeat:
      type: object
      additionalProperties: false
      properties:
        health: { $ref: "#/components/schemas/InstanceHealth" }
        healthReason: { $ref: "#/components/schemas/Reason" }
        load: { type: number, minimum: 0 }
        leaseId: { $ref: "#/components/schemas/LeaseId" }
    Instance:
      type: object
      description: An instance with its override applied.
      required: [service, id, status, health, weight, tags, metadata, createRevision, modRevision]
      properties:
        service:
          type: string
          description: The name of its service.
        id:
          type: string
          description: Names the instance within its service.
        url: { type: string, description: Defaults to `http://address:port` if the owner gave only those. }
        address:
          type: string
          description: The host name or IP address that its owner gave.
        port:
          type: integer
          description: The port that its owner gave.
        version:
          type: string
          description: The version of its program, such as `2.1.0`.
        zone:
          type: string
          description: Where it runs. Callers prefer their own zone.
        lane:
          type: string
          description: Only the requests in this lane reach it. By default an instance is in no lane.
        origin: { type: string, description: The name under which `musterd sync` has imported it }
        cluster:
          { type: string, description: "The other cluster in which it runs, which makes it a fallback" }
        weight:
          type: number
          description: Its share of the calls, relative to the weights of the others.
        tags:
          type: array
          items: { type: string }
          description: The labels that callers can filter by.
        metadata:
          type: object
          additionalProperties: { type: string }
          description: The names and values that its owner gave.
        status:
          $ref: "#/components/schemas/InstanceStatus"
          description: Whether it wants calls, which it does while it is `up`.
        health:
          $ref: "#/components/schemas/InstanceHealth"
          description: The worse of what its owner reports and what the registry's check has found.
        healthReason: { type: string, description: Why the owner reports the health that it does }
        load:
          type: number
          description: How busy it is, in a unit of its owner's choice.
        loginId:
          type: string
          description: Stands for the login that registered the instance, while users are on. Calls end when that login is revoked.
        loadReportedAt:
          { type: string, format: date-time, description: When a heartbeat brought this `load`. }
        loadProbes: { type: boolean, description: The instance answers load probes. }
        warmup: { type: integer, description: The seconds in which its share rises to its weight. }
        servingSince:
          type: string
          format: date-time
          description: |
            When the instance last began to get calls, by the receiving server's clock. Only an instance that has a `warmup`,
            or that was registered without an address, has this time.
        ttl: { type: integer, description: Seconds }
        leaseId: { $ref: "#/components/schemas/LeaseId" }
        permanent: { type: boolean, description: It has no lease and stays until it is deregistered. }
        check: { $ref: "#/components/schemas/HealthCheck" }
        verdict: { $ref: "#/components/schemas/Verdict" }
        override: { $ref: "#/components/schemas/InstanceOverride" }
        malformed:
          {
            type: boolean,
            description: The stored value is not an instance document. The instance counts as `down`.,
          }
        registeredAt:
          type: string
          format: date-time
          description: The time of registration, by the receiving server's clock. Renewing does not change it.
        createRevision: { type: integer, description: The revision at which it was registered }
        modRevision: { type: integer, description: The revision of its last change }
    InstanceList:
      type: object
      required: [service, revision, cursor, instances]
      properties:
        service: { type: string }
        revision: { type: integer }
        cursor: { $ref: "#/components/schemas/Cursor" }
        instances: { type: array, items: { $ref: "#/components/schemas/Instance" } }
        more: { type: boolean, description: Present if `limit` has left out instances that match the filters }
    InstancesAtUrls:
      type: object
      required: [revision, instances]
      properties:
        service: { type: string, description: "The parameter `service`, if it was given" }
        revision: { type: integer }
        cursor: { $ref: "#/components/schemas/Cursor" }
        instances: { type: array, items: { $ref: "#/components/schemas/Instance" } }
        more: { type: boolean, description: True if a search or `limit` has left out instances }
    OverrideList:
      type: object
      required: [revision, overrides]
      properties:
        revision: { type: integer }
        overrides:
          type: array
          items:
            type: object
            required: [service, id, override, registered, applied, modRevision]
            properties:
              service: { type: string }
              id: { type: string }
              override: { $ref: "#/components/schemas/InstanceOverride" }
              registered: { type: boolean, description: Whether the instance is registered now }
              applied:
                type: boolean
                description: |
                  Whether callers see the override now. It is false if the instance is not registered, or if somebody
                  rewrote the instance's key directly. The next `PATCH` or `PUT` of the instance applies it again.
              modRevision: { type: integer, description: The revision of its last change }
    StillCalled:
      type: object
      required: [instance, reason, callers]
      properties:
        instance: { type: string, description: The id of the draining instance }
        reason:
          type: string
          enum: [last resort, sessions]
          description: With `last resort`, the callers have no other instance that works. With `sessions`, they keep sessions at this one.
        callers: { type: integer, description: How many callers say so }
    Observer:
      type: object
      required: [client, address, revision, seen]
      properties:
        client: { type: string, description: The name that the client gave }
        address: { type: string, description: The client's IP address }
        revision: { type: integer, description: It has seen all changes of the service up to this one. }
        seen: { type: boolean, description: Whether it has seen the requested revision }
        services:
          type: array
          items: { type: string }
          description: |
            Up to 16 services of this namespace that the client registers (see `GET /v1/calls`) and that the user may
            read. It is absent if there are none.
    ObserverList:
      type: object
      required: [service, revision, allSeen, seen, waiting, unknown, observers]
      properties:
        service: { type: string }
        revision:
          type: integer
          description: The requested revision. It defaults to the store's current one.
        allSeen:
          type: boolean
          description: True if `waiting` is 0, `unknown` is empty and `stillCalled` is absent.
        seen: { type: integer, description: How many observers have seen the change }
        waiting: { type: integer, description: How many have not }
        unknown:
          type: array
          items: { type: string }
          description: Describes observers that could not be checked, such as those of a member that did not respond.
        reconnecting:
          type: boolean
          description: |
            True if callers may be on their way back, as in the first 8 s after a member has restarted, joined or been
            removed. `unknown` then says so too, and a request with `wait` goes on waiting. Otherwise it is absent.
        linger:
          type: integer
          description: |
            The seconds for which an instance should go on serving after the change, because the service has callers that
            acknowledge nothing. `unknown` names their kinds. A request with `wait` does not wait for them. Without such
            callers it is absent.
        memberSilent:
          type: boolean
          description: |
            True if a member or a gateway did not report. Its callers may not have seen the change, and need some seconds to move to
            another member. A request with `wait` does not wait for that, so ask again. Otherwise it is absent.
        stillCalled:
          type: array
          items: { $ref: "#/components/schemas/StillCalled" }
          description: |
            Up to 100 draining instances that get calls although their callers have seen the drain. Their drains are not finished. A
            request with `wait` does not wait for that, so ask again. Without such instances it is absent.
        observers:
          type: array
          items: { $ref: "#/components/schemas/Observer" }
          description: At most 100 per member. Those that have not seen the change come first.
    Call:
      type: object
      description: It has `from` or `program`, or neither if the callers gave no name or the user may not read their service.
      required: [to, clients]
      properties:
        from: { type: string, description: The service that the callers register }
        program:
          type: string
          description: The name of callers that register nothing, without the host and process that the SDK adds
        to:
          {
            type: string,
            description: "The called service, or the prefix that the clients follow, such as `payments-*` or `*`",
          }
        clients: { type: integer, description: The number of callers }
    CallList:
      type: object
      required: [calls, unknown]
      properties:
        calls:
          type: array
          items: { $ref: "#/components/schemas/Call" }
          description: At most 5,000, sorted by `to` and then by caller.
        more: { type: boolean, description: "True if calls were left out. Ask about fewer services then." }
        unknown:
          type: array
          items: { type: string }
          description: Describes callers that could not be listed, such as those of a member that did not respond.
    TrafficCounts:
      type: object
      required: [calls, errors, p50Ms, p99Ms]
      properties:
        calls: { type: integer }
        errors:
          type: integer
          description: |
            Calls with the status 429, one from 500 on or such a status of gRPC, a failed or broken connection, a timeout, or no instance.
        p50Ms:
          type: [number, "null"]
          description: The median time until the end of a response or the headers of a stream, within 1 %. It is null if no call was sent.
        p99Ms: { type: [number, "null"], description: The 99th percentile of that time }
    TrafficRow:
      description: |
        It has the member that `by` names. That is null for the calls that found no instance or exceed the server's number
        of rows, and for callers that the user may not read. An instance without a version or a zone has an empty one.
      allOf:
        - $ref: "#/components/schemas/TrafficCounts"
        - type: object
          required: [service]
          properties:
            service: { type: string }
            version: { type: [string, "null"] }
            instance: { type: [string, "null"] }
            zone: { type: [string, "null"] }
            operation:
              type: [string, "null"]
              description: A gRPC method, or an HTTP method with the template of a path
            statuses:
              type: object
              additionalProperties: { type: integer }
              description: |
                The calls by status: a number of HTTP, a name of gRPC, `timeout`, `reset`, `refused`, `unreachable` or `cancelled`.
                `connected` counts the connections of plain TCP, inside which errors cannot be seen.
                `pending` counts the calls that had got nothing for unusually long, and is no part of `calls`.
            caller:
              type: [string, "null"]
              description: The first service that the caller registers, or else the name of its program
            isProgram:
              { type: boolean, description: "True if `caller` names a program. Otherwise it is absent." }
            noInstance: { type: integer, description: "How many of the calls found no instance, if any" }
            failingSince:
              type: string
              format: date-time
              description: |
                Present while more than 5 % of the latest calls fail, whatever the window. It is the time at which that began.
            failingShare:
              {
                type: number,
                description: "The share of the calls since `failingSince` that failed, up to 1",
              }
            avoided:
              { type: string, description: "Why callers have ejected or avoid this instance, while they do" }
            unlistedUrl:
              type: string
              description: The URL of an instance that has expired, while callers still get answers from it
            problems:
              type: array
              description: With `by=service`, up to three parts of the service that fail or are avoided now, if any
              items: { $ref: "#/components/schemas/TrafficProblem" }
            points:
              type: array
              description: The counts for each ten seconds that had calls, oldest first. The last may be incomplete.
              items:
                allOf:
                  - $ref: "#/components/schemas/TrafficCounts"
                  - {
                      type: object,
                      required: [time],
                      properties: { time: { type: string, format: date-time } },
                    }
    TrafficProblem:
      type: object
      description: Names a row of the traffic, and repeats what is wrong with it.
      required: [by, label]
      properties:
        by: { type: string, enum: [service, version, operation, instance] }
        label: { type: string }
        failingSince: { type: string, format: date-time }
        failingShare: { type: number }
        avoided: { type: string }
        unlistedUrl: { type: string }
    Traffic:
      type: object
      required: [from, to, rows, unknown]
      properties:
        from: { type: string, format: date-time, description: The start of the window }
        to: { type: string, format: date-time }
        rows:
          type: array
          items: { $ref: "#/components/schemas/TrafficRow" }
          description: At most 5,000. Those with the most errors come first, and then those with the most calls.
        more: { type: boolean, description: True if rows were left out }
        unknown:
          type: array
          items: { type: string }
          description: Describes callers whose reports are missing, such as those of a member that did not respond.
    RouteTarget:
      type: object
      description: |
        The instances that pass all filters, which are those of a lookup. A target without filters has the instances that no
        other target of its route selects.
      additionalProperties: false
      properties:
        weight:
          type: number
          minimum: 0
          maximum: 1000000
          description: |
            Its share of the route's calls, relative to the other targets and whatever its number of instances. The default is 1.
        version:
          type: string
          minLength: 1
          maxLength: 64
          description: An exact version, or a caret range such as `^2.1`. By default any version passes.
        zone:
          type: string
          minLength: 1
          maxLength: 128
          description: An instance must be in this zone. By default any zone passes.
        cluster:
          type: string
          pattern: "^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$"
          description: The name of an imported cluster. By default the target has only local instances.
        tag:
          type: array
          minItems: 1
          maxItems: 16
          items: { type: string, minLength: 1, maxLength: 2048 }
          description: An instance must have all of these tags. By default it needs none.
        metadata:
          $ref: "#/components/schemas/Metadata"
          description: An instance must have all of this metadata. By default it needs none.
        status:
          type: array
          minItems: 1
          maxItems: 8
          items: { $ref: "#/components/schemas/InstanceStatus" }
          description: An instance must have one of these statuses. By default any status passes.
        health:
          type: array
          minItems: 1
          maxItems: 8
          items: { $ref: "#/components/schemas/InstanceHealth" }
          description: An instance must have one of these healths. By default any health passes.
    RouteRule:
      type: object
      description: |
        A route takes the requests that meet all its conditions. A target without a serving instance gives its share to the
        others, and a route without any to all instances.
      additionalProperties: false
      required: [to]
      properties:
        name:
          type: string
          minLength: 1
          maxLength: 64
          description: Names the route in explanations. By default they show its number.
        headers:
          type: object
          maxProperties: 8
          additionalProperties: { type: string, maxLength: 1024 }
          description: Each of these headers must have exactly this value. By default any headers match.
        pathPrefix:
          type: string
          minLength: 1
          maxLength: 1024
          description: The path must begin with this. By default any path matches.
        to:
          type: array
          minItems: 1
          maxItems: 8
          items: { $ref: "#/components/schemas/RouteTarget" }
          description: The 1 to 8 targets that share the route's calls.
    Rules:
      type: object
      additionalProperties: false
      required: [routes]
      properties:
        routes:
          type: array
          maxItems: 32
          items: { $ref: "#/components/schemas/RouteRule" }
          description: The first route that matches wins. A request that matches none may reach all instances.
        affinity:
          type: object
          additionalProperties: false
          minProperties: 1
          maxProperties: 1
          description: |
            The cookie or the header that identifies a session. Callers keep each session at one instance. By default sessions are
            ignored.
          properties:
            cookie:
              type: string
              pattern: "^[A-Za-z0-9_.-]{1,128}$"
              description: The name of the cookie, such as `connect.sid`. There is no default.
            header:
              type: string
              pattern: "^[A-Za-z0-9_.-]{1,128}$"
              description: The name of the header, such as `Mcp-Session-Id`. There is no default.
        canary:
          type: string
          description: |
            A version that never gets more than its share while another target serves. It must be the only filter of a target of the
            first route without conditions. Rollouts and the console set it. By default all targets inherit the share of one that
            has no serving instance.
    RolloutStart:
      type: object
      additionalProperties: false
      required: [version]
      properties:
        version: { type: string, minLength: 1, maxLength: 64, description: The new version }
        steps:
          type: array
          minItems: 1
          maxItems: 20
          items: { type: number, exclusiveMinimum: 0, maximum: 100 }
          description: Its rising shares in per cent, after which it gets all calls. The default is 5, 25 and 50.
        every:
          $ref: "#/components/schemas/Seconds"
          description: How long a step lasts at least, in seconds or as text such as `5m`. The default is `1m`.
        deadline:
          $ref: "#/components/schemas/Seconds"
          description: |
            How long a step may wait beyond `every` before the version is rolled back, in seconds or as text. The default is
            `10m`.
        accept:
          type: array
          maxItems: 50
          items: { type: string, minLength: 1, maxLength: 128 }
          description: |
            The operations that are meant to answer differently or more slowly, such as `GET /orders/{id}`. Only their
            server errors, timeouts and connection errors are compared. By default there are none.
    RolloutPatch:
      type: object
      additionalProperties: false
      minProperties: 1
      properties:
        state:
          type: string
          enum: [promoted, rolled-back]
          description: Ends the rollout with this outcome. By default it goes on.
        share:
          type: number
          exclusiveMinimum: 0
          exclusiveMaximum: 100
          description: |
            Begins a step with this share, in per cent. The larger ones of `steps` follow it. By default no step begins.
        reason:
          $ref: "#/components/schemas/Reason"
          description: Why the operator makes the change. By default no reason is given.
    Rollout:
      type: object
      required: [version, steps, every, state, share, reason, startedAt, changedAt]
      properties:
        version: { type: string }
        steps: { type: array, items: { type: number } }
        every: { type: integer, description: The least seconds that a step lasts }
        deadline:
          type: integer
          description: The seconds beyond `every` after which a step that cannot progress is rolled back. The default is 600.
        accept: { type: array, items: { type: string }, description: The operations that are meant to change }
        earlierRollbacks:
          type: array
          items: { type: string }
          description: The latest 16 other versions whose last rollout was rolled back, oldest first. A deploy refuses them.
        capacity:
          type: number
          description: The version's part of the weight of the serving instances when this step began, in per cent. Instances in their warm-up do not count.
        state: { type: string, enum: [running, promoted, rolled-back] }
        share: { type: number, description: The version's share of the calls in per cent }
        reason:
          { type: string, description: "What the rollout waits for, or why it has ended, with the figures" }
        startedAt: { type: string, format: date-time }
        changedAt:
          { type: string, format: date-time, description: "When this step began, or the rollout ended" }
        canary: { $ref: "#/components/schemas/TrafficCounts" }
        baseline: { $ref: "#/components/schemas/TrafficCounts" }
    LanesPut:
      type: object
      additionalProperties: false
      required: [allowed]
      properties:
        allowed:
          type: boolean
          description: Whether calls may reach the namespace's instances in lanes.
    Origin:
      type: object
      required: [name, source, state, since]
      properties:
        name: { type: string }
        source: { type: string, enum: [kubernetes, cluster] }
        state:
          type: string
          enum: [synced, unreachable, refused, empty, stopped]
          description: |
            In every state but `synced`, the last known instances stay. `refused` is about the importer's login or permissions
            at the source, `empty` says that the source has lost its instances, and `stopped` that no importer runs.
        since: { type: string, format: date-time, description: When it became `synced` or ceased to be }
        reason: { type: string, description: What is wrong }
    SyncStatus:
      type: object
      required: [origins]
      properties:
        origins: { type: array, items: { $ref: "#/components/schemas/Origin" } }
    Lanes:
      type: object
      required: [allowed, instances]
      properties:
        allowed: { type: boolean }
        instances:
          type: array
          items:
            allOf:
              - $ref: "#/components/schemas/Instance"
              - type: object
                properties:
                  calls: { type: integer, description: How many requests have reached the instance }
                  lastReached:
                    type: array
                    items: { type: string }
                    description: The services that got requests in the instance's lane, and made no call in that lane
    EventType:
      type: string
      enum:
        [
          registered,
          deregistered,
          expired,
          health,
          status,
          updated,
          override,
          config,
          rules,
          rollout,
          sync,
          secret,
          access,
          backup,
          restore,
          gap,
        ]
      description: |
        `status` is a change of the status that the owner declares, and `updated` one of its url, version, zone or weight.
        `sync` is a change of the state of an origin.
        `secret` is a read of a secret or its refusal, and `access` a change of users or roles. Only admins get these and `backup`.
        `restore` says that the store was restored or recovered.
        `gap` says that events are missing, because the store was compacted while no server was recording.
    Event:
      type: object
      required: [time, type, revision]
      properties:
        time: { type: string, format: date-time, description: When the recording server saw the change }
        type: { $ref: "#/components/schemas/EventType" }
        service:
          { type: string, description: For `config` this is the first segment of its name. A `gap` has none. }
        instance: { type: string }
        version: { type: string, description: The instance's version }
        config: { type: string, description: The name of the configuration }
        layer: { $ref: "#/components/schemas/ConfigLayer" }
        state:
          type: string
          description: How the version of a configuration has ended
          enum: [promoted, refused, rolled-back, replaced]
        services:
          type: array
          description: The services of this namespace that read the configuration, as far as the client may read them
          items: { type: string }
        origin: { type: string, description: The origin whose state has changed }
        action:
          type: string
          description: |
            What was done, for the types `secret`, `access` and `backup`. `read` is a person's read of a secret, and `first-read` a
            service's first read of a version. `role-changed` stands for all writes that set the permissions of a role of the access file.
          enum:
            [
              read,
              first-read,
              refused,
              logins-enabled,
              logins-disabled,
              file-applied,
              key-revoked,
              user-added,
              user-deleted,
              password-changed,
              role-granted,
              role-revoked,
              role-added,
              role-deleted,
              role-changed,
              permission-granted,
              permission-revoked,
              scheduled,
            ]
        subject:
          type: string
          description: The user, the role or the key's SHA-256 whose access has changed, or the member that saves a scheduled backup
        from: { type: string, description: "What has changed, as it was, such as `passing` or `weight=5`" }
        to:
          {
            type: string,
            description: "The same afterwards. It is absent if an override or a configuration is gone.",
          }
        user:
          { type: string, description: "Who made the change, if that was an operator whose name is known" }
        address: { type: string, description: The operator's IP address }
        reason:
          { type: string, description: "What the operator gave as a reason, or what a health check found" }
        revision: { type: integer, description: The store's revision of the change }
    EventList:
      type: object
      required: [events, cursor]
      properties:
        events: { type: array, items: { $ref: "#/components/schemas/Event" } }
        cursor: { $ref: "#/components/schemas/Cursor" }
        next: { $ref: "#/components/schemas/Cursor" }
    ServiceSummary:
      type: object
      description: The instances of other clusters count only in `remote`.
      required: [name, instances, serving, status, health]
      properties:
        name: { type: string }
        instances: { type: integer }
        serving:
          type: integer
          description: How many get calls, because they are `up`, not `critical`, and have an address and a weight above 0.
        running:
          type: integer
          description: How many are `up` and not `critical`, and have no address, as workers do. It is absent if there are none.
        checked:
          type: integer
          description: How many have a health check that the registry runs. It is absent if there are none.
        status:
          type: object
          description: Instance counts by status. Values that are not instance documents count as `malformed`.
          additionalProperties: { type: integer }
        health:
          { type: object, description: Instance counts by health, additionalProperties: { type: integer } }
        versions:
          type: object
          description: Instance counts for the eight most frequent versions. It is absent if no instance has a version.
          additionalProperties: { type: integer }
        remote:
          type: object
          description: The instances that were imported from other clusters. It is absent if there are none.
          required: [instances, serving]
          properties:
            instances: { type: integer }
            serving: { type: integer }
    ConfigName:
      type: string
      description: Segments that are separated by `/`, without `@` or white space.
      maxLength: 512
      pattern: '^[^/@\s]+(/[^/@\s]+)*$'
    ConfigVersionNumber: { type: integer, minimum: 1, maximum: 9007199254740991 }
    ConfigSide:
      type: string
      description: The number of a version, or `NAMESPACE` or `NAMESPACE/LANE` for the merged value there. A namespace of only digits is written as `2024/`.
      pattern: "^[A-Za-z0-9][A-Za-z0-9._-]{0,63}(/([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?)?)?$"
    ConfigTag:
      type: string
      description: Identifies a value that a reader was given. It is opaque.
      minLength: 1
      maxLength: 2048
    ConfigFormat:
      type: string
      description: How a text is written. `json` may have comments, and the value of `text` is one string. The value of `binary` is an object whose member `$base64` has the bytes.
      enum: [json, yaml, toml, properties, env, text, binary]
    ConfigLayer:
      type: object
      description: One version of what a namespace or a lane lays over a configuration.
      required: [name, ns, version]
      properties:
        name:
          type: string
          description: The configuration's name.
        ns:
          type: string
          description: The layer's namespace.
        lane:
          type: string
          description: The layer's lane, if it has one.
        version:
          type: integer
          description: The layer's version.
    ConfigLayerSummary:
      type: object
      description: A layer with its current version.
      required: [name, ns, version, format]
      properties:
        name:
          type: string
          description: The configuration's name.
        ns:
          type: string
          description: The layer's namespace.
        lane:
          type: string
          description: The layer's lane, if it has one.
        version:
          type: integer
          description: The layer's version.
        format:
          $ref: "#/components/schemas/ConfigFormat"
          description: The format of its text.
        at:
          type: string
          format: date-time
          description: When the version was made.
        by:
          type: string
          description: The login that made it.
        applied:
          type: boolean
          description: Whether an `apply` has written the layer. Only a list of configurations says so.
    ConfigFields:
      type: object
      description: The paths of the fields that a change touches, such as `limits.rate`. For a secret, a list is empty or has only `(hidden)`.
      required: [added, removed, changed]
      properties:
        added:
          type: array
          items: { type: string }
          description: The fields that are new.
        removed:
          type: array
          items: { type: string }
          description: The fields that are gone.
        changed:
          type: array
          items: { type: string }
          description: The fields that have another value.
        more:
          type: integer
          description: How many further fields are left out of these lists.
    ConfigVersion:
      type: object
      description: One entry of the history of a layer.
      required: [version, state]
      properties:
        version:
          type: integer
          description: Its number, which never means two values.
        state:
          type: string
          enum: [offered, trial, promoted, refused, rolled-back, replaced]
          description: What became of it.
        current:
          type: boolean
          description: It is the layer's value now.
        deleted:
          type: boolean
          description: It deletes the layer.
        format:
          $ref: "#/components/schemas/ConfigFormat"
          description: The format of its text.
        at:
          type: string
          format: date-time
          description: When it was made.
        by:
          type: string
          description: The login that made it.
        for:
          type: string
          description: For whom that login acted.
        note:
          type: string
          description: Why it was made.
        restores:
          type: integer
          description: The version to which it returns.
        reason:
          type: string
          description: Why it was not promoted.
        fields:
          $ref: "#/components/schemas/ConfigFields"
          description: How it differs from the promoted version before it.
    ConfigHistory:
      type: object
      description: The versions of a layer.
      required: [versions]
      properties:
        versions:
          type: array
          items: { $ref: "#/components/schemas/ConfigVersion" }
          description: The newest comes first.
    ConfigDifference:
      type: object
      description: One field that differs between two values.
      required: [path, change]
      properties:
        path:
          type: string
          description: The field's path, such as `limits.rate`. It is empty for the whole value.
        change:
          type: string
          enum: [added, removed, changed]
          description: What happened to the field.
        before:
          type: string
          description: The earlier value as JSON text, unless it is hidden.
        after:
          type: string
          description: The later value as JSON text, unless it is hidden.
    ConfigDiff:
      type: object
      description: The differences between two versions of a layer, or between the merged values of two namespaces.
      required: [from, to, differences]
      properties:
        from:
          type: integer
          description: The earlier version, or that of the first namespace's own layer. It is 0 if there is none.
        to:
          type: integer
          description: The later version, or that of the second namespace's own layer. It is 0 if there is none.
        hidden:
          type: boolean
          description: The values are left out and each path is `(hidden)`, because the client may not read this secret.
        differences:
          type: array
          items: { $ref: "#/components/schemas/ConfigDifference" }
          description: The fields that differ.
        more:
          type: integer
          description: The number of further fields that differ, for which the answer has no room.
    ConfigOrigin:
      type: object
      description: One field of a merged value.
      required: [path, layer]
      properties:
        path:
          type: string
          description: The field's path, such as `limits.rate`.
        value:
          type: string
          description: Its value as JSON text, unless it is hidden.
        layer:
          type: integer
          description: The index in `layers` of the layer that it comes from.
    ConfigOrigins:
      type: object
      description: A merged value, with the layer that each field comes from.
      required: [layers, values]
      properties:
        layers:
          type: array
          items: { $ref: "#/components/schemas/ConfigLayerSummary" }
          description: The layers that exist, lowest first.
        secret:
          type: boolean
          description: One of the layers is a secret.
        hidden:
          type: boolean
          description: The values, and the names of the secret's fields, are left out, because the client may not read that secret.
        values:
          type: array
          items: { $ref: "#/components/schemas/ConfigOrigin" }
          description: The fields.
        more:
          type: integer
          description: The number of further fields, for which the answer has no room.
    ConfigReader:
      type: object
      description: A program that follows a configuration, with its last answer.
      required: [id, ns, state, layers]
      properties:
        id:
          type: string
          description: The reader's id, which is that of one process.
        ns:
          type: string
          description: Its namespace.
        lane:
          type: string
          description: Its lane, if it has one.
        service:
          type: string
          description: The service of which it is an instance.
        instance:
          type: string
          description: Its id as an instance of that service.
        address:
          type: string
          description: Its IP address.
        state:
          type: string
          enum: [taken, taking, checking, accepted, refused, silent, behind, ahead]
          description: "`taken` means that it uses what it should. `checking` and `accepted` concern an offer. `silent` means that it cannot be reached, `behind` that it has not confirmed the value, and `ahead` that its value is newer than the store's."
        version:
          type: integer
          description: The version of this layer that it uses.
        layers:
          type: array
          items: { $ref: "#/components/schemas/ConfigLayer" }
          description: The layers of the value that it uses.
        trial:
          type: boolean
          description: Its value is on trial.
        reason:
          type: string
          description: Why it has refused a value. If that could quote a secret, only those who may read the secret see it.
    ReaderCounts:
      type: object
      description: How many readers are in each state.
      required: [total, taken, accepted, refused, silent, behind, ahead]
      properties:
        total:
          type: integer
          description: All readers, also those that are still checking or taking a value.
        taken:
          type: integer
          description: Those that use what they should.
        accepted:
          type: integer
          description: Those that have accepted an offer.
        refused:
          type: integer
          description: Those that have refused a value.
        silent:
          type: integer
          description: Those that cannot be reached.
        behind:
          type: integer
          description: Those that have not confirmed the value that they should use.
        ahead:
          type: integer
          description: Those whose value is newer than the store's, as after a restore.
    ConfigReaderList:
      type: object
      description: The readers of a layer, at all servers.
      required: [counts, readers]
      properties:
        counts:
          $ref: "#/components/schemas/ReaderCounts"
          description: The numbers of all readers.
        readers:
          type: array
          items: { $ref: "#/components/schemas/ConfigReader" }
          description: Those that need attention come first.
        more:
          type: integer
          description: How many further readers are left out.
        unknown:
          type: array
          items: { type: string }
          description: The servers that did not report their readers.
    ConfigChangedLayer:
      type: object
      description: What a change does to one layer.
      required: [name, ns, version, fields]
      properties:
        name:
          type: string
          description: The configuration's name.
        ns:
          type: string
          description: The layer's namespace.
        lane:
          type: string
          description: The layer's lane, if it has one.
        version:
          type: integer
          description: The version that the change makes.
        before:
          type: integer
          description: The promoted version before the change.
        restores:
          type: integer
          description: The version to which the change returns.
        deleted:
          type: boolean
          description: The change deletes the layer.
        purged:
          type: boolean
          description: The deletion also drops the layer's history.
        secret:
          type: boolean
          description: The configuration is a secret.
        fields:
          $ref: "#/components/schemas/ConfigFields"
          description: The fields that the change touches.
    ConfigServiceTrial:
      type: object
      description: The trial of a change in one service.
      required: [ns, trial]
      properties:
        ns:
          type: string
          description: The service's namespace.
        service:
          type: string
          description: The service. It is absent for the readers that are no instances.
        trial:
          type: array
          items: { type: string }
          description: The first 10 instances or readers that try the value.
        tried:
          type: integer
          description: The number of instances that try the value.
        instances:
          type: integer
          description: The number of instances whose value the change alters.
        calls:
          type: integer
          description: The calls that were seen to reach the new value, in the steps that have been judged. It is absent until one has.
        errors:
          type: integer
          description: How many of those calls were errors.
        reason:
          type: string
          description: What the comparison with the others has found.
    ConfigEffect:
      type: object
      description: What the readers of a configuration in one namespace would get.
      required: [name, ns, differences]
      properties:
        name:
          type: string
          description: The configuration's name.
        ns:
          type: string
          description: The readers' namespace.
        lane:
          type: string
          description: The readers' lane, if they have one.
        differences:
          type: array
          items: { $ref: "#/components/schemas/ConfigDifference" }
          description: How their merged value would change.
        more:
          type: integer
          description: The number of further fields that would change, for which the answer has no room.
    ConfigHiding:
      type: object
      description: A higher layer that has other values for fields which a change touches, so that its readers do not get those.
      required: [name, ns, readers]
      properties:
        name:
          type: string
          description: The name of the higher layer's configuration.
        ns:
          type: string
          description: The higher layer's namespace.
        lane:
          type: string
          description: The higher layer's lane, if it has one.
        readers:
          type: integer
          description: The number of running readers from which it hides the change, or a part of it.
        fields:
          type: array
          items: { type: string }
          description: The first 10 of those fields. They are left out for a secret, and for a layer that the client may not read.
    ConfigDrift:
      type: object
      description: A layer in which the registry differs from the files of an `apply`.
      required: [name, ns, version, cause]
      properties:
        name:
          type: string
          description: The configuration's name.
        ns:
          type: string
          description: The layer's namespace.
        lane:
          type: string
          description: The layer's lane, if it has one.
        version:
          type: integer
          description: The layer's latest version.
        cause:
          type: string
          enum: [edited, foreign, unfiled, unclaimed]
          description: >-
            A layer with a file was `edited` by hand, or is `foreign` if another owner wrote it. A layer without a file is `unfiled`
            if it was written by hand, and `unclaimed` if it comes from an `apply` that may or may not have been this owner's.
        by:
          type: string
          description: The login that made that version.
        for:
          type: string
          description: For whom that login acted.
        owner:
          type: string
          description: The owner that has applied the layer last, if it was named.
    ConfigRolloutState:
      type: string
      description: How far a change has come. `unchanged` means that there was nothing to change, and `planned` is a dry run that no reader has refused.
      enum: [offered, trial, promoted, refused, rolled-back, replaced, unchanged, planned]
    ConfigRollout:
      type: object
      description: One change of one or many layers, on its way to the readers.
      required: [id, state, done, startedAt, changedAt, layers, readers, attention]
      properties:
        id:
          type: string
          description: Identifies the change.
        state:
          $ref: "#/components/schemas/ConfigRolloutState"
          description: How far it has come.
        done:
          type: boolean
          description: There is nothing more to wait for.
        dryRun:
          type: boolean
          description: It is a dry run, so it has made no version.
        drift:
          type: array
          items: { $ref: "#/components/schemas/ConfigDrift" }
          description: The layers that differ from the files of an `apply`, and that it has left alone. Only the response to that request has them.
        reason:
          type: string
          description: What it waits for, or why it has ended.
        held:
          type: boolean
          description: No reader has objected and no harm was seen, but it was `refused` or `rolled-back` because it lacked evidence.
        evidence:
          type: string
          description: >-
            What its promotion or rollback rests on, such as `tried by 1 of 8 instances, with 212 calls and no errors`.
            It is absent if an operator or another change has ended it.
        by:
          type: string
          description: The login that made it.
        for:
          type: string
          description: For whom that login acted.
        note:
          type: string
          description: Why it was made.
        startedAt:
          type: string
          format: date-time
          description: When it was made.
        changedAt:
          type: string
          format: date-time
          description: When its state or step last changed.
        step:
          type: integer
          description: The current step of the trial, as an index of `steps`.
        steps:
          type: array
          items: { type: number }
          description: The shares of the instances that try the value, in per cent.
        every:
          type: number
          description: How long a step lasts, in seconds.
        minCalls:
          type: integer
          description: The calls that its trial must see.
        now:
          type: boolean
          description: It was made with `now`, so it is no success while it is `hidden`.
        hidden:
          type: array
          items: { $ref: "#/components/schemas/ConfigHiding" }
          description: At most 20 higher layers that hide it from running readers.
        replaces:
          type: array
          items: { type: string }
          description: The ids of the changes under way that it has ended.
        layers:
          type: array
          items: { $ref: "#/components/schemas/ConfigChangedLayer" }
          description: The layers that it changes.
        readers:
          $ref: "#/components/schemas/ReaderCounts"
          description: The readers whose value it changes.
        attention:
          type: array
          items: { $ref: "#/components/schemas/ConfigReader" }
          description: At most 20 readers that have refused, or are silent, behind or ahead.
        ignored:
          type: array
          items: { type: string }
          description: The new fields that no reader's schema has kept.
        services:
          type: array
          items: { $ref: "#/components/schemas/ConfigServiceTrial" }
          description: The trial in each service.
        unknown:
          type: array
          items: { type: string }
          description: The servers that did not report their readers.
        effects:
          type: array
          items: { $ref: "#/components/schemas/ConfigEffect" }
          description: In a dry run, what the readers of each namespace would get.
        moreEffects:
          type: integer
          description: The number of further values that the dry run touches. The answer has no room for them, so they were not compared.
    ConfigRolloutPatch:
      type: object
      description: Ends a change by hand.
      additionalProperties: false
      required: [state]
      properties:
        state:
          type: string
          enum: [promoted, rolled-back]
          description: The outcome.
        reason:
          $ref: "#/components/schemas/Reason"
          description: Why the operator ends it. By default no reason is given.
    ConfigRolloutSummary:
      type: object
      description: The latest change of a configuration.
      required: [id, state]
      properties:
        id:
          type: string
          description: Identifies the change.
        state:
          $ref: "#/components/schemas/ConfigRolloutState"
          description: How far it has come.
        startedAt:
          type: string
          format: date-time
          description: When it was written.
        by:
          type: string
          description: The login that made it.
        for:
          type: string
          description: For whom that login acted.
    ConfigSummary:
      type: object
      description: A configuration in a list.
      required: [name, layers, readers]
      properties:
        name:
          type: string
          description: The configuration's name.
        secret:
          type: boolean
          description: It is a secret.
        layers:
          type: array
          items: { $ref: "#/components/schemas/ConfigLayerSummary" }
          description: Its layers.
        deleted:
          type: array
          items: { $ref: "#/components/schemas/ConfigLayer" }
          description: Its deleted layers, each with the version that deleted it, if the request asks for them and there are any.
        rollout:
          $ref: "#/components/schemas/ConfigRolloutSummary"
          description: Its latest change.
        readers:
          $ref: "#/components/schemas/ReaderCounts"
          description: Its readers.
    ConfigList:
      type: object
      description: One page of configurations.
      required: [configs]
      properties:
        configs:
          type: array
          items: { $ref: "#/components/schemas/ConfigSummary" }
          description: They are in the order of their names.
        next:
          type: string
          description: The `after` of the next page, if there is one.
    ConfigFile:
      type: object
      description: The text of one layer. Give either `text` or `textBase64`.
      additionalProperties: false
      required: [name, format]
      properties:
        name:
          $ref: "#/components/schemas/ConfigName"
          description: The configuration's name.
        ns:
          $ref: "#/components/schemas/Namespace"
          description: The layer's namespace. The default is that of the request.
        lane:
          $ref: "#/components/schemas/LaneName"
          description: The layer's lane. By default it has none.
        format:
          $ref: "#/components/schemas/ConfigFormat"
          description: The format of the text.
        text:
          type: string
          description: The text. By default `textBase64` has it.
        textBase64:
          type: string
          description: The file's bytes in base64, whose encoding the server checks unless the format is `binary`. By default `text` has them.
        secret:
          type: boolean
          description: Makes the configuration a secret. By default it stays what it is, and `false` makes a deleted secret public.
        file:
          type: string
          maxLength: 1024
          description: The file's path, for messages. By default they name the layer.
        overwrite:
          type: boolean
          description: Works like the request's `overwrite`, for this file. By default the request decides.
    ConfigFieldEdit:
      type: object
      description: Sets or removes one field of a layer's text.
      additionalProperties: false
      required: [path]
      properties:
        path:
          type: string
          description: The field's path, such as `limits.rate` or `hosts[0]`.
        value:
          type: string
          description: The value as it is spelled in the layer's format, such as `30`, `off` or `[a, b]`. By default the field is removed.
    ConfigPatch:
      description: A JSON merge patch (RFC 7396), in which `null` removes a field, or a list of edits.
      oneOf:
        - $ref: "#/components/schemas/JsonObject"
        - { type: array, items: { $ref: "#/components/schemas/ConfigFieldEdit" } }
    ConfigApply:
      type: object
      description: Many layers that are written as one change.
      additionalProperties: false
      required: [files]
      properties:
        files:
          type: array
          items: { $ref: "#/components/schemas/ConfigFile" }
          description: The layers.
        owner:
          type: string
          minLength: 1
          maxLength: 1024
          description: >-
            Names the folder of which `files` are all the files, such as `github.com/acme/shop/config`. The layers that this owner
            has written and that `files` lacks are deleted. By default the files belong to no folder.
        names:
          type: array
          maxItems: 1000
          items: { type: string, maxLength: 512 }
          description: Only layers with these names are deleted, or reported, for lack of a file. A star at the end stands for any rest. By default all names count.
        namespaces:
          type: array
          maxItems: 1000
          items: { $ref: "#/components/schemas/Namespace" }
          description: The same for namespaces. By default all count in a request for the default namespace, and otherwise the request's and those of `files`.
        prune:
          type: boolean
          description: Without `owner`, deletes the layers that requests without one wrote and that `files` lacks, in the namespaces of `files`. By default they stay.
        overwrite:
          type: boolean
          description: Also replaces layers that were edited by hand, or that another owner wrote. By default those are left alone.
    ConfigMistake:
      type: object
      description: A mistake in the text of a layer.
      required: [cause]
      properties:
        name:
          type: string
          description: The configuration's name.
        ns:
          type: string
          description: The layer's namespace.
        lane:
          type: string
          description: The layer's lane, if it has one.
        file:
          type: string
          description: The path that the request gave for the file.
        line:
          type: integer
          description: The line, counted from 1.
        column:
          type: integer
          description: The column, counted from 1.
        cause:
          type: string
          description: What is wrong. It quotes no value.
    PrometheusTargetGroup:
      type: object
      required: [targets, labels]
      properties:
        targets: { type: array, items: { type: string }, description: "The instance's `host:port`" }
        labels:
          type: object
          description: All names begin with `__meta_muster_`.
          additionalProperties: { type: string }
    NamespaceList:
      type: object
      required: [namespaces, more]
      properties:
        namespaces: { type: array, items: { type: string } }
        more: { type: boolean, description: Whether the limit may have left some out }
    ServiceList:
      type: object
      required: [revision, cursor, services]
      properties:
        revision: { type: integer }
        cursor: { $ref: "#/components/schemas/Cursor" }
        services: { type: array, items: { $ref: "#/components/schemas/ServiceSummary" } }
    RegistrationResult:
      type: object
      description: Only a permanent instance has no `leaseId`, `ttl` and `heartbeatEvery`.
      required: [service, id, revision, modRevision]
      properties:
        service: { type: string }
        id: { type: string }
        leaseId: { $ref: "#/components/schemas/LeaseId" }
        revision: { type: integer }
        modRevision: { type: integer }
        ttl: { type: integer, description: Seconds }
        heartbeatEvery: { type: number, description: Seconds between heartbeats, a third of `ttl` }
        warning:
          {
            type: string,
            description: Says why some callers cannot reach the registered address or why its check cannot run,
          }

    Member:
      type: object
      required: [id, name, peerUrls, clientUrls, learner, leader, health]
      properties:
        id: { $ref: "#/components/schemas/MemberId" }
        name: { type: string }
        peerUrls: { type: array, items: { type: string } }
        clientUrls: { type: array, items: { type: string } }
        learner: { type: boolean }
        leader: { type: boolean }
        health:
          {
            type: string,
            enum: [up, down, unknown],
            description: "Whether the responding member or gateway can reach it",
          }
    ClusterState:
      type: object
      required: [members, leader, term, revision]
      properties:
        members: { type: array, items: { $ref: "#/components/schemas/Member" } }
        leader: { oneOf: [{ $ref: "#/components/schemas/MemberId" }, { type: "null" }] }
        term: { type: integer }
        revision: { type: integer }
    SecretsKeys:
      type: object
      required: [servers, stored]
      properties:
        inUse:
          {
            type: string,
            description: The id of the key that encrypts new secrets. It is absent until a key has been needed.,
          }
        servers:
          type: array
          items:
            type: object
            required: [server]
            properties:
              server: { type: string, description: The name of a member or a gateway. }
              keys:
                type: array
                items: { type: string }
                description: The ids of its keys, the oldest first. They are absent if it has not told them.
              problem: { type: string, description: "Why it has no keys, or has not told them." }
        stored:
          type: array
          description: The stored secrets, by their keys.
          items:
            type: object
            required: [count, names]
            properties:
              key:
                {
                  type: string,
                  description: The id of the key. It is absent for secrets that are not encrypted yet.,
                }
              count: { type: integer, description: The number of these layers and checks. }
              names: { type: array, items: { type: string }, description: The first ten of them. }
    ClusterStatus:
      type: object
      required: [ageMs, readLatencyMs, alarms, members]
      properties:
        ageMs: { type: integer, description: The time since the members were asked. }
        readLatencyMs:
          description: |
            The duration of a linearizable read by the responding server, or null if that failed or took more than 1 s.
          oneOf: [{ type: number }, { type: "null" }]
        alarms: { type: array, items: { $ref: "#/components/schemas/Alarm" } }
        members: { type: array, items: { $ref: "#/components/schemas/MemberStatus" } }
    Alarm:
      type: object
      required: [memberId, alarm]
      properties:
        memberId: { $ref: "#/components/schemas/MemberId" }
        alarm: { type: string, description: "`NOSPACE` or `CORRUPT`." }
    MemberStatus:
      type: object
      description: A member that did not answer in time, or whose version is too old for it, has only an id and a name.
      required: [id, name]
      properties:
        id: { $ref: "#/components/schemas/MemberId" }
        name: { type: string }
        status: { $ref: "#/components/schemas/Status" }
        lag:
          type: integer
          description: |
            The number of log entries that the leader has committed and this member has not applied. The two are not
            asked at the same instant, so under load it is rarely 0. It is absent unless a leader answered.
        metrics: { $ref: "#/components/schemas/MemberMetrics" }
    MemberMetrics:
      type: object
      description: A stand-alone gateway reads these from the member's `/metrics`, and leaves them out if it cannot.
      required: [watchers, logSyncs, logSyncSeconds]
      properties:
        watchers: { type: integer, description: Watches of the store. Clients of one server may share one. }
        logSyncs: { type: integer, description: Syncs of the write-ahead log since the member started. }
        logSyncSeconds: { type: number, description: The total duration of those syncs. }
        musterVersion: { type: string, description: "Muster's own version. Only a member reports it." }
        musterCommit:
          { type: string, description: "The commit that the member was built from, or `unknown`." }
    Status:
      type: object
      required:
        [
          clusterId,
          memberId,
          epoch,
          version,
          revision,
          leader,
          term,
          raftIndex,
          appliedIndex,
          dbSize,
          dbSizeInUse,
          dbSizeQuota,
          learner,
          errors,
        ]
      properties:
        clusterId: { type: string }
        memberId: { $ref: "#/components/schemas/MemberId" }
        epoch: { type: string }
        version: { type: string }
        revision: { type: integer }
        leader: { oneOf: [{ $ref: "#/components/schemas/MemberId" }, { type: "null" }] }
        term: { type: integer }
        raftIndex: { type: integer }
        appliedIndex: { type: integer }
        dbSize: { type: integer }
        dbSizeInUse: { type: integer }
        dbSizeQuota: { type: integer }
        learner: { type: boolean }
        errors: { type: array, items: { type: string } }

    Problem:
      type: object
      description: A problem document (RFC 9457). Further fields depend on `code`.
      required: [type, title, status, code, grpcCode, retryable]
      properties:
        type: { type: string }
        title: { type: string }
        status: { type: integer }
        detail: { type: string }
        instance: { type: string }
        code: { type: string }
        grpcCode: { type: integer }
        retryable: { type: boolean }
        requestId: { type: string }
        revision: { type: integer }
        epoch:
          type: string
          description: If etcd keeps its status for root, the refusal of `/v1/status` still has the store's `epoch` and `revision`.
        compactRevision: { type: integer }
        retryAfterMs:
          type: integer
          description: A busy server that ends a subscription says how long to wait before the next attempt.
        rollout:
          $ref: "#/components/schemas/ConfigRollout"
          description: With `CONFIG_REFUSED`, the change that was refused, rolled back or replaced. With `CONFIG_UNCONFIRMED`, the change that stands.
        mistakes:
          type: array
          items: { $ref: "#/components/schemas/ConfigMistake" }
          description: The mistakes in the texts of configurations.
        layers:
          type: array
          items: { $ref: "#/components/schemas/ConfigLayer" }
          description: With `CONFLICT`, the layers that were edited by hand since the last apply.
        removed:
          type: boolean
          description: With `NO_SPACE`, the instance asked for no more calls and was removed instead of changed.
        current:
          oneOf:
            - type: object
              properties:
                modRevision: { type: integer }
                version: { type: integer }
                etag: { type: string }
            - { type: "null" }
        errors:
          type: array
          items:
            type: object
            required: [in, pointer, expected]
            properties:
              in: { type: string, enum: [path, query, header, body] }
              pointer:
                {
                  type: string,
                  description: "The field's path in that part of the request, as a JSON pointer.",
                }
              expected: { type: string, description: A text for people. Its wording may change. }
              code:
                type: string
                description: |
                  `UNKNOWN_FIELD` if the server does not know the parameter or the member of the body at `pointer`.
                  `UNKNOWN_PATH` if it does not know the request's path. It is absent for a bad value.
