openapi: 3.0.3
info:
  title: Committed API, as served by Gesta
  version: v1
  description: >-
    The routes for documents and proposals are also available without the prefix /v1, as in Committed 0.4.
    There, a posted document is answered with its ID as plain text, one version is a list of one document,
    `GET /proposal?type=ID&number=N` lists the newest proposals, and `GET /type/ID?start=TIME&end=TIME` counts them in 100 intervals.
tags:
  - {name: type, description: A type is a topic of entities.}
  - {name: proposal, description: A proposal writes or deletes entities atomically.}
  - {name: database, description: A database is a named connection for syncables.}
  - {name: ingestable, description: An ingestable captures tables as entities.}
  - {name: syncable, description: A syncable delivers entities to a table or a webhook.}
  - {name: import, description: The routes that `gesta import-committed` calls. Committed does not have them.}
  - {name: cluster, description: The nodes and their status.}
security:
  - bearer: []
paths:
  /health:
    get:
      tags: [cluster]
      security: []
      summary: Report that the process is running
      responses:
        "200": {description: Running, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /ready:
    get:
      tags: [cluster]
      security: []
      summary: Report whether the node can serve requests
      responses:
        "200": {description: Ready, content: {application/json: {schema: {type: object}}}}
        "503": {description: Not ready, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /version:
    get:
      tags: [cluster]
      security: []
      summary: Describe the binary
      responses:
        "200": {description: The version, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/type:
    get:
      tags: [type]
      summary: List the types
      responses:
        "200": {description: The current versions, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Configuration"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/type/{id}:
    post:
      tags: [type]
      summary: Create or replace a type
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody: {$ref: "#/components/requestBodies/Document"}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/type/{id}/versions:
    get:
      tags: [type]
      summary: List the versions of a type
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: Oldest first, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Version"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/type/{id}/versions/{version}:
    get:
      tags: [type]
      summary: Get one version of a type
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version, in: path, required: true, schema: {type: integer}}
      responses:
        "200": {description: The document, content: {application/json: {schema: {$ref: "#/components/schemas/Configuration"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/type/{id}/pipeline:
    get:
      tags: [type]
      summary: Get the status of a type's ingestable and syncables
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: The status, content: {application/json: {schema: {$ref: "#/components/schemas/Pipeline"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/type/{id}/migration-errors:
    get:
      tags: [type]
      summary: List the entities on which a transform has failed
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: since, in: query, schema: {type: integer}}
        - {name: limit, in: query, schema: {type: integer}}
      responses:
        "200": {description: In log order, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/MigrationError"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/type/{id}/migration-retry/{index}:
    post:
      tags: [type]
      summary: Run the transforms again without delivering
      description: Fails with 502 `migration_retry_failed` if a transform still fails.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: index, in: path, required: true, schema: {type: integer}}
      responses:
        "200": {description: The record is removed}
        default: {$ref: "#/components/responses/Error"}
  /v1/database:
    get:
      tags: [database]
      summary: List the databases
      responses:
        "200": {description: The current versions, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Configuration"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/database/{id}:
    post:
      tags: [database]
      summary: Create or replace a database
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody: {$ref: "#/components/requestBodies/Document"}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/database/{id}/versions:
    get:
      tags: [database]
      summary: List the versions of a database
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: Oldest first, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Version"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/database/{id}/versions/{version}:
    get:
      tags: [database]
      summary: Get one version of a database
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version, in: path, required: true, schema: {type: integer}}
      responses:
        "200": {description: The document, content: {application/json: {schema: {$ref: "#/components/schemas/Configuration"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/database/{id}/rollback:
    post:
      tags: [database]
      summary: Post an earlier version of a database again
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: to, in: query, required: true, schema: {type: integer}}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ingestable:
    get:
      tags: [ingestable]
      summary: List the ingestables
      responses:
        "200": {description: The current versions, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Configuration"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ingestable/{id}:
    post:
      tags: [ingestable]
      summary: Create or replace an ingestable
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody: {$ref: "#/components/requestBodies/Document"}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      tags: [ingestable]
      summary: Delete an ingestable with its slot and publication
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: Deleted or unknown, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ingestable/{id}/versions:
    get:
      tags: [ingestable]
      summary: List the versions of an ingestable
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: Oldest first, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Version"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ingestable/{id}/versions/{version}:
    get:
      tags: [ingestable]
      summary: Get one version of an ingestable
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version, in: path, required: true, schema: {type: integer}}
      responses:
        "200": {description: The document, content: {application/json: {schema: {$ref: "#/components/schemas/Configuration"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ingestable/{id}/rollback:
    post:
      tags: [ingestable]
      summary: Post an earlier version of an ingestable again
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: to, in: query, required: true, schema: {type: integer}}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable:
    get:
      tags: [syncable]
      summary: List the syncables
      responses:
        "200": {description: The current versions, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Configuration"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}:
    post:
      tags: [syncable]
      summary: Create or replace a syncable
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody: {$ref: "#/components/requestBodies/Document"}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      tags: [syncable]
      summary: Delete a syncable and drop its table
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: keepData, in: query, schema: {type: boolean}}
      responses:
        "200": {description: Deleted or unknown, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/versions:
    get:
      tags: [syncable]
      summary: List the versions of a syncable
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: Oldest first, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Version"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/versions/{version}:
    get:
      tags: [syncable]
      summary: Get one version of a syncable
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version, in: path, required: true, schema: {type: integer}}
      responses:
        "200": {description: The document, content: {application/json: {schema: {$ref: "#/components/schemas/Configuration"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/rollback:
    post:
      tags: [syncable]
      summary: Post an earlier version of a syncable again
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: to, in: query, required: true, schema: {type: integer}}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ingestable/{id}/status:
    get:
      tags: [ingestable]
      summary: Get the status of an ingestable
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: The status, content: {application/json: {schema: {$ref: "#/components/schemas/IngestableStatus"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/status:
    get:
      tags: [syncable]
      summary: Get the status of a syncable
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: readPosition, in: query, schema: {type: boolean}}
      responses:
        "200": {description: The status, content: {application/json: {schema: {$ref: "#/components/schemas/SyncableStatus"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/errors:
    get:
      tags: [syncable]
      summary: List dead letters
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: since, in: query, schema: {type: integer}}
        - {name: limit, in: query, schema: {type: integer}}
      responses:
        "200": {description: In log order, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/DeadLetter"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/deadletter:
    post:
      tags: [syncable]
      summary: Continue past the commit on which a syncable is stuck
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "202": {description: The index of the new dead letter, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/deadletter/{index}/acknowledge:
    post:
      tags: [syncable]
      summary: Mark a dead letter as handled
      description: Fails with 404 `not_dead_lettered` if there is none at the index.
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: index, in: path, required: true, schema: {type: integer}}
      responses:
        "200": {description: Acknowledged now or earlier}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/replay/{index}:
    post:
      tags: [syncable]
      summary: Deliver a dead letter again
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: index, in: path, required: true, schema: {type: integer}}
      responses:
        "200": {description: Delivered}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/rebuild:
    post:
      tags: [syncable]
      summary: Empty the table and deliver all entities again
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "202": {description: Started, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/proposal:
    post:
      tags: [proposal]
      summary: Write entities atomically
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Proposal"}}}}
      responses:
        "200": {description: Committed}
        default: {$ref: "#/components/responses/Error"}
  /v1/import:
    get:
      tags: [import]
      summary: Describe the imported commits
      responses:
        "200": {description: "The progress: `commits`, `entities` and `checksum`. With an `obstacle`, no more can be imported."}
        default: {$ref: "#/components/responses/Error"}
    post:
      tags: [import]
      summary: Store commits of a Committed server with their type versions
      description: Skips those that are stored already. Fails with 409 `import_conflict` unless the batch continues the progress.
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object}
            example:
              after: {commits: 0, entities: 0, checksum: ""}
              commits: [{index: 8, entities: [{typeId: orders, version: 1, key: "1", data: {id: 1}}]}]
      responses:
        "200": {description: The new progress}
        default: {$ref: "#/components/responses/Error"}
  /v1/import/handover/{id}:
    post:
      tags: [import]
      summary: Fix the position from which an ingestable will capture
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object}
            example: {mimeType: text/toml, data: "[ingestable]", after: 8}
      responses:
        "200": {description: "The handover's `phase`. `GET /v1/import` reports later phases under `handovers`."}
        default: {$ref: "#/components/responses/Error"}
    get:
      tags: [import]
      summary: Check whether Committed's replication slot has passed the fixed position
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: "`passed` is false if that is unknown, as for MySQL."}
        default: {$ref: "#/components/responses/Error"}
    delete:
      tags: [import]
      summary: Cancel a handover and drop its replication slot
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: "The handover's `phase`. `GET /v1/import` reports later phases under `handovers`."}
        default: {$ref: "#/components/responses/Error"}
  /v1/import/handover/{id}/finish:
    post:
      tags: [import]
      summary: Create an ingestable that continues after the imported changes
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object}
            example: {mimeType: text/toml, data: "[ingestable]", streaming: true, caughtUp: true}
      responses:
        "200": {description: "The handover's `phase`. `GET /v1/import` reports later phases under `handovers`."}
        default: {$ref: "#/components/responses/Error"}
  /v1/import/ingestable/{id}:
    post:
      tags: [import]
      summary: Create an ingestable unless its replication slot exists
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody: {$ref: "#/components/requestBodies/Document"}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/import/syncable/{id}:
    post:
      tags: [import]
      summary: Create a syncable that starts after the imported commits
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody: {$ref: "#/components/requestBodies/Document"}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/scrub:
    post:
      tags: [proposal]
      summary: Erase the history of deleted keys
      responses:
        "202": {description: Started}
        default: {$ref: "#/components/responses/Error"}
  /v1/node/status:
    get:
      tags: [cluster]
      summary: Describe this node
      responses:
        "200": {description: The status, content: {application/json: {schema: {$ref: "#/components/schemas/NodeStatus"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/cluster/status:
    get:
      tags: [cluster]
      summary: List the parked ingestables and syncables
      responses:
        "200": {description: The status, content: {application/json: {schema: {$ref: "#/components/schemas/ClusterStatus"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/membership:
    get:
      tags: [cluster]
      summary: List the members
      responses:
        "200": {description: The membership, content: {application/json: {schema: {$ref: "#/components/schemas/Membership"}}}}
        default: {$ref: "#/components/responses/Error"}
    post:
      tags: [cluster]
      summary: Add a node that was started with COMMITTED_JOIN
      description: After 503 `membership_unconfirmed`, repeat the request.
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/NewMember"}}}}
      responses:
        "204": {description: The node is a member}
        default: {$ref: "#/components/responses/Error"}
  /v1/membership/{id}:
    delete:
      tags: [cluster]
      summary: Remove a member
      description: Fails with 409 `would_remove_last_voter`, or with 409 `conflict` if the others would have no quorum.
      parameters:
        - {name: id, in: path, required: true, schema: {type: integer, minimum: 1}}
      responses:
        "204": {description: Removed or unknown}
        default: {$ref: "#/components/responses/Error"}
  /v1/membership/{id}/promote:
    post:
      tags: [cluster]
      summary: Give a learner the role of a voter
      parameters:
        - {name: id, in: path, required: true, schema: {type: integer, minimum: 1}}
      responses:
        "204": {description: Promoted}
        default: {$ref: "#/components/responses/Error"}
components:
  securitySchemes:
    bearer: {type: http, scheme: bearer, description: Required if COMMITTED_API_TOKEN is set.}
  parameters:
    id: {name: id, in: path, required: true, schema: {type: string}}
  requestBodies:
    Document:
      required: true
      content:
        text/toml: {schema: {type: string}}
        application/json: {schema: {type: object}}
  responses:
    Error: {description: The request failed, content: {application/json: {schema: {$ref: "#/components/schemas/Error"}}}}
  schemas:
    Error:
      type: object
      required: [code, message]
      properties:
        code: {type: string}
        message: {type: string}
        details: {type: object}
    Configuration:
      type: object
      required: [id, name, mimeType, data]
      properties:
        id: {type: string}
        name: {type: string}
        mimeType: {type: string}
        data: {type: string}
    Posted:
      type: object
      required: [id, version]
      properties:
        id: {type: string}
        version: {type: integer}
        warnings: {type: array, items: {type: string}}
    Version:
      type: object
      required: [version, current]
      properties:
        version: {type: integer}
        current: {type: boolean}
    Proposal:
      type: object
      required: [entities]
      properties:
        entities: {type: array, items: {$ref: "#/components/schemas/Entity"}}
    Entity:
      type: object
      required: [typeId]
      properties:
        typeId: {type: string}
        key: {type: string}
        data: {description: Any JSON value}
        delete: {type: boolean}
    IngestableStatus:
      type: object
      required: [workerState, phase]
      properties:
        workerState: {type: string, enum: [running, recovering, parked]}
        phase: {type: string, enum: [pending, snapshot, streaming]}
        snapshotProgress: {type: array, items: {$ref: "#/components/schemas/TableProgress"}}
        position: {type: string}
        lag: {type: integer}
        lagUnit: {type: string}
        caughtUp: {type: boolean}
        reSnapshotRequired: {type: boolean}
        message: {type: string}
    TableProgress:
      type: object
      required: [table, topic, complete]
      properties:
        table: {type: string}
        topic: {type: string}
        complete: {type: boolean}
    SyncableStatus:
      type: object
      required: [workerState, stuck]
      properties:
        workerState: {type: string, enum: [running, parked]}
        stuck: {type: boolean}
        checkpointIndex: {type: integer}
        headIndex: {type: integer}
        lag: {type: integer}
        caughtUp: {type: boolean}
        deadLetters: {type: integer}
        ownerNode: {type: integer}
        acknowledgedDeadLetters: {type: integer}
        lastDeadLetterIndex: {type: integer}
        readPosition: {type: integer, description: Equal to checkpointIndex}
        index: {type: integer}
        since: {type: string, format: date-time}
        message: {type: string}
    DeadLetter:
      type: object
      required: [index, timestamp, kind, message]
      properties:
        index: {type: integer}
        timestamp: {type: string, format: date-time}
        kind: {type: string, enum: [permanent, manual]}
        message: {type: string}
        acknowledged: {type: boolean}
        acknowledgedAt: {type: string, format: date-time}
    MigrationError:
      type: object
      required: [index, fromVersion, toVersion, timestamp, message]
      properties:
        index: {type: integer}
        fromVersion: {type: integer}
        toVersion: {type: integer}
        timestamp: {type: string, format: date-time}
        message: {type: string}
    Pipeline:
      type: object
      required: [topic, headIndex, syncables, caughtUp]
      properties:
        topic: {type: string}
        headIndex: {type: integer}
        ingestable: {type: string}
        ingest: {$ref: "#/components/schemas/IngestableStatus"}
        ingestError: {type: string}
        syncables: {type: array, items: {$ref: "#/components/schemas/PipelineSyncable"}}
        caughtUp: {type: boolean}
    PipelineSyncable:
      type: object
      required: [id, workerState, stuck, checkpointIndex, lag, caughtUp]
      properties:
        id: {type: string}
        workerState: {type: string, enum: [running, parked]}
        stuck: {type: boolean}
        checkpointIndex: {type: integer}
        lag: {type: integer}
        caughtUp: {type: boolean}
        error: {type: string}
    ClusterStatus:
      type: object
      required: [parkedWorkers]
      properties:
        parkedWorkers: {type: array, items: {$ref: "#/components/schemas/ParkedWorker"}}
    ParkedWorker:
      type: object
      required: [kind, id]
      properties:
        kind: {type: string, enum: [sync, ingest]}
        id: {type: string}
    NodeStatus:
      type: object
      required: [node, leader, appliedIndex, safeMode, degradedConfigs, disk]
      properties:
        node: {type: integer}
        leader: {type: integer, description: 0 if it is unknown}
        appliedIndex: {type: integer}
        safeMode: {type: boolean}
        degradedConfigs: {type: array, items: {$ref: "#/components/schemas/DegradedConfig"}}
        disk: {$ref: "#/components/schemas/Disk"}
    DegradedConfig:
      type: object
      required: [kind, id, error]
      properties:
        kind: {type: string}
        id: {type: string}
        error: {type: string}
    Disk:
      type: object
      required: [state, admission]
      properties:
        state: {type: string, enum: [ok, warn, critical, full]}
        admission: {$ref: "#/components/schemas/Admission"}
    Admission:
      type: object
      required: [admitted, state, source]
      properties:
        admitted: {type: boolean}
        state: {type: string, enum: [ok, warn, critical, full]}
        source: {type: string, enum: [local]}
        reason: {type: string}
    Membership:
      type: object
      required: [nodeId, leaderId, term, commitIndex, appliedIndex, isLeader, members]
      properties:
        nodeId: {type: integer}
        leaderId: {type: integer}
        term: {type: integer}
        commitIndex: {type: integer}
        appliedIndex: {type: integer}
        isLeader: {type: boolean}
        members: {type: array, items: {$ref: "#/components/schemas/Member"}}
    Member:
      type: object
      required: [id, role, voting, matchIndex, active]
      properties:
        id: {type: integer}
        role: {type: string, enum: [voter, learner], description: The role that a client has asked for}
        voting: {type: boolean, description: Whether the node votes now}
        matchIndex: {type: integer}
        active: {type: boolean}
        apiUrl: {type: string}
    NewMember:
      type: object
      required: [id, url]
      properties:
        id: {type: integer, minimum: 1, example: 4}
        url: {type: string, description: The peer URL, example: "http://n4:9022"}
        learner: {type: boolean}
