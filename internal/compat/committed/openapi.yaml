openapi: 3.0.3
info:
  title: Committed API, as served by Gesta
  version: v1
  description: >-
    The routes for documents and proposals are also available without the prefix /v1, as in Committed 0.4.
    There, a posted document is answered with its ID as plain text, and GET /proposal?type=ID&number=N lists the newest proposals.
security:
  - bearer: []
paths:
  /health:
    get:
      security: []
      summary: Report that the process is running
      responses:
        "200": {description: Running, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /ready:
    get:
      security: []
      summary: Report whether the node can serve requests
      responses:
        "200": {description: Ready, content: {application/json: {schema: {type: object}}}}
        "503": {description: Not ready, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /version:
    get:
      security: []
      summary: Describe the binary
      responses:
        "200": {description: The version, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/type:
    get:
      summary: List the types
      responses:
        "200": {description: The current versions, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Configuration"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/type/{id}:
    post:
      summary: Create or replace a type
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody: {$ref: "#/components/requestBodies/Document"}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/type/{id}/versions:
    get:
      summary: List the versions of a type
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: Oldest first, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Version"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/type/{id}/versions/{version}:
    get:
      summary: Get one version of a type
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version, in: path, required: true, schema: {type: integer}}
      responses:
        "200": {description: The document, content: {application/json: {schema: {$ref: "#/components/schemas/Configuration"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/database:
    get:
      summary: List the databases
      responses:
        "200": {description: The current versions, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Configuration"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/database/{id}:
    post:
      summary: Create or replace a database
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody: {$ref: "#/components/requestBodies/Document"}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/database/{id}/versions:
    get:
      summary: List the versions of a database
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: Oldest first, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Version"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/database/{id}/versions/{version}:
    get:
      summary: Get one version of a database
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version, in: path, required: true, schema: {type: integer}}
      responses:
        "200": {description: The document, content: {application/json: {schema: {$ref: "#/components/schemas/Configuration"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/database/{id}/rollback:
    post:
      summary: Post an earlier version of a database again
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: to, in: query, required: true, schema: {type: integer}}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ingestable:
    get:
      summary: List the ingestables
      responses:
        "200": {description: The current versions, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Configuration"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ingestable/{id}:
    post:
      summary: Create or replace an ingestable
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody: {$ref: "#/components/requestBodies/Document"}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Delete an ingestable with its slot and publication
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: Deleted or unknown, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ingestable/{id}/versions:
    get:
      summary: List the versions of an ingestable
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: Oldest first, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Version"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ingestable/{id}/versions/{version}:
    get:
      summary: Get one version of an ingestable
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version, in: path, required: true, schema: {type: integer}}
      responses:
        "200": {description: The document, content: {application/json: {schema: {$ref: "#/components/schemas/Configuration"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ingestable/{id}/rollback:
    post:
      summary: Post an earlier version of an ingestable again
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: to, in: query, required: true, schema: {type: integer}}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable:
    get:
      summary: List the syncables
      responses:
        "200": {description: The current versions, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Configuration"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}:
    post:
      summary: Create or replace a syncable
      parameters:
        - {$ref: "#/components/parameters/id"}
      requestBody: {$ref: "#/components/requestBodies/Document"}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
    delete:
      summary: Delete a syncable and drop its table
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: keepData, in: query, schema: {type: boolean}}
      responses:
        "200": {description: Deleted or unknown, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/versions:
    get:
      summary: List the versions of a syncable
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: Oldest first, content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/Version"}}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/versions/{version}:
    get:
      summary: Get one version of a syncable
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: version, in: path, required: true, schema: {type: integer}}
      responses:
        "200": {description: The document, content: {application/json: {schema: {$ref: "#/components/schemas/Configuration"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/rollback:
    post:
      summary: Post an earlier version of a syncable again
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: to, in: query, required: true, schema: {type: integer}}
      responses:
        "200": {description: Stored and in effect, content: {application/json: {schema: {$ref: "#/components/schemas/Posted"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/ingestable/{id}/status:
    get:
      summary: Get the status of an ingestable
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: The status, content: {application/json: {schema: {$ref: "#/components/schemas/IngestableStatus"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/status:
    get:
      summary: Get the status of a syncable
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "200": {description: The status, content: {application/json: {schema: {$ref: "#/components/schemas/SyncableStatus"}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/errors:
    get:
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
      summary: Continue past the commit on which a syncable is stuck
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "202": {description: The index of the new dead letter, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/replay/{index}:
    post:
      summary: Deliver a dead letter again
      parameters:
        - {$ref: "#/components/parameters/id"}
        - {name: index, in: path, required: true, schema: {type: integer}}
      responses:
        "200": {description: Delivered}
        default: {$ref: "#/components/responses/Error"}
  /v1/syncable/{id}/rebuild:
    post:
      summary: Empty the table and deliver all entities again
      parameters:
        - {$ref: "#/components/parameters/id"}
      responses:
        "202": {description: Started, content: {application/json: {schema: {type: object}}}}
        default: {$ref: "#/components/responses/Error"}
  /v1/proposal:
    post:
      summary: Write entities atomically
      requestBody: {required: true, content: {application/json: {schema: {$ref: "#/components/schemas/Proposal"}}}}
      responses:
        "200": {description: Committed}
        default: {$ref: "#/components/responses/Error"}
  /v1/scrub:
    post:
      summary: Erase the history of deleted keys
      responses:
        "202": {description: Started}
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
