openapi: 3.1.0
info:
  title: Gesta
  version: v1
  license: {name: Apache-2.0, identifier: Apache-2.0}
  description: |
    An event-sourcing database: append events to streams with optimistic concurrency control, and read them from any
    point.
    Errors are problem documents (RFC 9457) with a `code`; see docs/reference/errors.md.
    Unknown fields and parameters in a request are rejected. Later versions may add fields to responses, so clients must
    ignore fields that they do not know.
    Cross-origin writes from a browser return 403, unless the origin is listed in the server setting `cors_origins`.
servers:
  - url: /
tags:
  - {name: append, description: 'Write events. A successful response means that they are durable.'}
  - {name: read, description: 'Read and follow events.'}
  - {name: entities, description: 'Send commands to entities and get their states.'}
  - {name: sql, description: 'Query views and events with SQL.'}
  - {name: cursors, description: 'Store named reader positions.'}
  - {name: lists, description: 'Manage topics and list their streams.'}
  - {name: cluster, description: 'Manage the nodes and shards of a cluster.'}
  - {name: node, description: 'Status, health and metadata of the responding node.'}
paths:
  /v1/streams/{topic}/{key}/events:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {$ref: '#/components/parameters/topic'}
      - {$ref: '#/components/parameters/key'}
      - {$ref: '#/components/parameters/queryKey'}
    post:
      tags: [append]
      operationId: appendToStream
      summary: Append events to a stream
      description: |
        The body is a JSON object with events, a CloudEvent, or a batch of CloudEvents. With any other content type, the
        body is the data of one event, and its attributes are in `Ce-` headers (CloudEvents binary mode; only `Ce-Type`
        is required). All events in a request are committed atomically.
        A failed precondition returns 412 for `If-Match` or `If-None-Match`, and 409 for the `expectation` field.
      parameters:
        - {$ref: '#/components/parameters/ifMatch'}
        - {$ref: '#/components/parameters/ifNoneMatch'}
        - {$ref: '#/components/parameters/idempotencyKey'}
        - {$ref: '#/components/parameters/ceType'}
        - {$ref: '#/components/parameters/noCreate'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/StreamAppend'}}
          application/cloudevents+json: {schema: {$ref: '#/components/schemas/CloudEvent'}}
          application/cloudevents-batch+json: {schema: {$ref: '#/components/schemas/CloudEvents'}}
          '*/*': {schema: {description: 'The data of one event.'}}
      responses: &appended
        '201': {$ref: '#/components/responses/Appended'}
        '200': {$ref: '#/components/responses/Repeated'}
        '204': {description: 'The CloudEvents batch was empty, so nothing was written.'}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '408': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Conflict'}
        '412': {$ref: '#/components/responses/Conflict'}
        '413': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/TryAgain'}
        '503': {$ref: '#/components/responses/TryAgain'}
        '504': {$ref: '#/components/responses/Problem'}
        '507': {$ref: '#/components/responses/TryAgain'}
        default: {$ref: '#/components/responses/Problem'}
    get:
      tags: [read]
      operationId: readStream
      summary: Read a stream
      description: |
        `Accept` selects the format: a page (application/json or application/cloudevents-batch+json), newline-delimited
        JSON (application/x-ndjson), or server-sent events (text/event-stream), which follow new events by default.
        A page that includes the stream's latest event has the revision as its ETag. Use it in `If-Match` of an append,
        or in `If-None-Match` of the next read, which returns 304 if there are no new events. A stream without events
        returns an empty page, even if its topic does not exist.
      parameters: &readParameters
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/direction'}
        - {$ref: '#/components/parameters/type'}
        - {$ref: '#/components/parameters/tag'}
        - {$ref: '#/components/parameters/eventQuery'}
        - {$ref: '#/components/parameters/where'}
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/follow'}
        - {$ref: '#/components/parameters/stale'}
        - {$ref: '#/components/parameters/envelope'}
        - {$ref: '#/components/parameters/schema'}
        - {$ref: '#/components/parameters/commitEnds'}
        - {$ref: '#/components/parameters/withCaller'}
        - {$ref: '#/components/parameters/text'}
        - {$ref: '#/components/parameters/until'}
        - {$ref: '#/components/parameters/maxScan'}
        - {$ref: '#/components/parameters/maxScanMillis'}
        - {$ref: '#/components/parameters/maxDataBytes'}
        - {$ref: '#/components/parameters/data'}
        - {$ref: '#/components/parameters/lastEventID'}
      responses:
        '200': {$ref: '#/components/responses/Events'}
        '304': {$ref: '#/components/responses/Unchanged'}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '406': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/Changed'}
        '413': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/TryAgain'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [read]
      operationId: headOfStream
      summary: Get a stream's latest revision
      description: The result includes every append acknowledged before the request. A stream without events is at revision 0.
      responses: &endOfStream
        '200':
          description: The latest revision, which is also the ETag.
          headers:
            ETag: {required: true, schema: {type: string, pattern: '^"[0-9]+"$'}, description: 'The revision of the latest event.'}
            Gesta-Revision: {required: true, schema: {type: string, pattern: '^[0-9]+$'}, description: 'The revision of the latest event.'}
            Gesta-Offset: {required: true, schema: {type: string, pattern: '^[0-9]+$'}, description: 'The offset of the latest event.'}
            Gesta-Position: {required: true, schema: {$ref: '#/components/schemas/Position'}, description: 'The position of the latest event.'}
            Gesta-Recorded-Time: {schema: {type: string, format: date-time}, description: 'The recorded time of the latest event.'}
        '304': {$ref: '#/components/responses/Unchanged'}
        '412': {$ref: '#/components/responses/Changed'}
        default: {description: 'An error. HEAD responses have no body, so only the status is available.'}
  /v1/topics/{topic}/events:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {$ref: '#/components/parameters/topic'}
    post:
      tags: [append]
      operationId: appendToTopic
      summary: Append events to a topic
      description: |
        Works like appending to a stream, but the key comes from the body (`key`) or from each CloudEvent's subject.
        Without a key, the topic is a plain log. CloudEvents with different subjects form one multi-stream commit.
      parameters:
        - {$ref: '#/components/parameters/ifMatch'}
        - {$ref: '#/components/parameters/ifNoneMatch'}
        - {$ref: '#/components/parameters/idempotencyKey'}
        - {$ref: '#/components/parameters/ceType'}
        - {$ref: '#/components/parameters/noCreate'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/TopicAppend'}}
          application/cloudevents+json: {schema: {$ref: '#/components/schemas/CloudEvent'}}
          application/cloudevents-batch+json: {schema: {$ref: '#/components/schemas/CloudEvents'}}
          '*/*': {schema: {description: 'The data of one event.'}}
      responses: *appended
    get:
      tags: [read]
      operationId: readTopic
      summary: Read a topic in shard order
      description: |
        The shards of a partitioned topic are read concurrently, each in order. Its positions cover all of those shards,
        and a position for other shards returns 400.
      parameters: &filtered
        - {$ref: '#/components/parameters/from'}
        - {$ref: '#/components/parameters/direction'}
        - {$ref: '#/components/parameters/type'}
        - {$ref: '#/components/parameters/tag'}
        - {$ref: '#/components/parameters/eventQuery'}
        - {$ref: '#/components/parameters/where'}
        - {$ref: '#/components/parameters/keyPrefix'}
        - {$ref: '#/components/parameters/limit'}
        - {$ref: '#/components/parameters/follow'}
        - {$ref: '#/components/parameters/stale'}
        - {$ref: '#/components/parameters/envelope'}
        - {$ref: '#/components/parameters/schema'}
        - {$ref: '#/components/parameters/commitEnds'}
        - {$ref: '#/components/parameters/withCaller'}
        - {$ref: '#/components/parameters/order'}
        - {$ref: '#/components/parameters/text'}
        - {$ref: '#/components/parameters/until'}
        - {$ref: '#/components/parameters/maxScan'}
        - {$ref: '#/components/parameters/maxScanMillis'}
        - {$ref: '#/components/parameters/maxDataBytes'}
        - {$ref: '#/components/parameters/data'}
        - {$ref: '#/components/parameters/lastEventID'}
      responses: &read
        '200': {$ref: '#/components/responses/Events'}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '406': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/TryAgain'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [read]
      operationId: headOfTopic
      summary: Get only the headers of a page
      parameters: *filtered
      responses:
        '200': {$ref: '#/components/responses/Events'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/shards/{shard}/events:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {name: shard, in: path, required: true, schema: {type: integer, minimum: 1}, description: 'The shard number. A new single-node cluster has shard 1.'}
    get:
      tags: [read]
      operationId: readShard
      summary: Read all events of a shard in order
      parameters: *filtered
      responses: *read
    head:
      tags: [read]
      operationId: headOfShard
      summary: Get only the headers of a page
      parameters: *filtered
      responses:
        '200': {$ref: '#/components/responses/Events'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/commits:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
    post:
      tags: [append]
      operationId: commit
      summary: Append to several streams atomically
      description: Each stream has its own expectation. If any expectation fails, nothing is written.
      parameters:
        - {$ref: '#/components/parameters/idempotencyKey'}
        - {$ref: '#/components/parameters/noCreate'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/Commit'}}
      responses:
        '201': {$ref: '#/components/responses/Appended'}
        '200': {$ref: '#/components/responses/Repeated'}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '408': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/TryAgain'}
        '503': {$ref: '#/components/responses/TryAgain'}
        '504': {$ref: '#/components/responses/Problem'}
        '507': {$ref: '#/components/responses/TryAgain'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/query:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
    post:
      tags: [sql]
      operationId: query
      summary: Run a read-only SQL statement
      description: >-
        By default, the query sees every write that was acknowledged before it began. A large result is streamed, and the
        response is aborted if the query fails after its start. With `Accept: text/event-stream`, the query is live.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/SQLQuery'}}
      responses:
        '200':
          description: The result.
          content:
            application/json: {schema: {$ref: '#/components/schemas/SQLResult'}}
            text/event-stream:
              schema: {type: string, description: 'An event `result` with the whole result whenever it changes, and an event `problem` before the response ends.'}
        '400': {$ref: '#/components/responses/Problem'}
        '406': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        '429': {$ref: '#/components/responses/TryAgain'}
        '501': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/TryAgain'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/topics:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
    get:
      tags: [lists]
      operationId: listTopics
      summary: List topics by name
      parameters: &listTopicsParameters
        - {name: prefix, in: query, schema: {type: string}, description: 'Return only names with this prefix.'}
        - {name: after, in: query, schema: {type: string}, description: 'Return only names after this one.'}
        - {$ref: '#/components/parameters/pageLimit'}
        - {name: activity, in: query, schema: {type: boolean}, description: 'Include each topic''s recent activity.'}
      responses: &listTopicsResponses
        '200':
          description: A page of topics.
          headers: {Link: {schema: {type: string}, description: 'Link to the next page.'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/TopicList'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [lists]
      operationId: headListTopics
      summary: Get only the response headers
      parameters: *listTopicsParameters
      responses: *listTopicsResponses
  /v1/topics/{topic}:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {$ref: '#/components/parameters/topic'}
    get:
      tags: [lists]
      operationId: describeTopic
      summary: Get a topic
      responses: &describeTopicResponses
        '200':
          description: The topic.
          content: {application/json: {schema: {$ref: '#/components/schemas/Topic'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [lists]
      operationId: headDescribeTopic
      summary: Get only the response headers
      responses: *describeTopicResponses
    put:
      tags: [lists]
      operationId: createTopic
      summary: Create a topic
      description: |
        Appending to a topic that does not exist also creates it, on shard 1. Use this operation to choose the placement
        with one of `shards`, `partitions` or `colocate`. The placement cannot be changed later.
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/TopicLayout'}}
      responses:
        '201':
          description: The topic was created.
          content: {application/json: {schema: {$ref: '#/components/schemas/Topic'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/topics/{topic}/streams:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {$ref: '#/components/parameters/topic'}
    get:
      tags: [lists]
      operationId: listStreams
      summary: List a topic's streams in byte order of their keys
      parameters: &listStreamsParameters
        - {name: prefix, in: query, schema: {type: string}, description: 'Return only keys with this prefix.'}
        - {name: after, in: query, schema: {type: string}, description: 'Return only keys after this one.'}
        - {$ref: '#/components/parameters/pageLimit'}
      responses: &listStreamsResponses
        '200':
          description: A page of streams.
          headers: {Link: {schema: {type: string}, description: 'Link to the next page.'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/StreamList'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [lists]
      operationId: headListStreams
      summary: Get only the response headers
      parameters: *listStreamsParameters
      responses: *listStreamsResponses
  /v1/topics/{topic}/counts:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {$ref: '#/components/parameters/topic'}
    get:
      tags: [lists]
      operationId: countTopic
      summary: Count a topic's events over time
      description: |
        Returns event counts in equal buckets of recorded time. Each end of the range is `time:2006-01-02T15:04:05Z`,
        `time:2006-01-02` (UTC), `-2h`, `start` (the topic's creation) or `end` (now). The `time:` prefix is optional.
      parameters: &countTopicParameters
        - {name: from, in: query, schema: {type: string}, example: '2026-01-01', description: 'The start of the range, inclusive. The default is 24 hours before the end.'}
        - {name: to, in: query, schema: {type: string}, example: '-1h', description: 'The end of the range, exclusive. The default is the end of the current hour.'}
        - {name: buckets, in: query, schema: {type: integer, minimum: 1, maximum: 10000, default: 24}, description: 'The number of buckets.'}
      responses: &countTopicResponses
        '200':
          description: The counts in chronological order.
          content: {application/json: {schema: {$ref: '#/components/schemas/Counts'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [lists]
      operationId: headCountTopic
      summary: Get only the response headers
      parameters: *countTopicParameters
      responses: *countTopicResponses
  /v1/entities/{kind}/{key}/commands/{command}:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {$ref: '#/components/parameters/kind'}
      - {$ref: '#/components/parameters/entityKey'}
      - {$ref: '#/components/parameters/queryKey'}
      - {name: command, in: path, required: true, schema: {type: string}, description: 'The command name, for example Withdraw.'}
    post:
      tags: [entities]
      operationId: execute
      summary: Send a command to an entity
      description: |
        The body is the command's data: JSON, or any other content type with the name of its type in `Gesta-Type`. The
        response is sent once everything that it depends on is durable.
        If the handler rejects the command, the status is 422: `code` is `rejected`, `detail` is the handler's message,
        `details.rejection_code` is its code, and the other details come from the handler.
        If no handler for the kind is attached, the command waits briefly and then returns 503.
        A failed precondition returns 412 for `If-Match` or `If-None-Match`, and 409 for `expect`.
      parameters:
        - {name: return_state, in: query, schema: {type: boolean}, description: 'Include the resulting state in the response.'}
        - {name: state_version, in: query, schema: {type: integer, minimum: 0, maximum: 4294967295}, description: 'With `return_state`, prefer a build of the handler that writes this state version. If none is attached, the state has another version.'}
        - {name: strict, in: query, schema: {type: boolean}, description: 'Fail with 503 instead of letting a build of the handler drop a field of the data.'}
        - {$ref: '#/components/parameters/expect'}
        - {$ref: '#/components/parameters/ifMatch'}
        - {$ref: '#/components/parameters/ifNoneMatch'}
        - {$ref: '#/components/parameters/idempotencyKey'}
        - {$ref: '#/components/parameters/ceActor'}
        - {name: Gesta-Type, in: header, schema: {type: string}, description: 'The name of the data''s type; for Protobuf, the message name.'}
      requestBody:
        content:
          application/json: {schema: {description: 'The command''s data.'}}
          '*/*': {schema: {description: 'The command''s data.'}}
      responses:
        '200':
          description: The result of the command.
          headers: {ETag: {required: true, schema: {type: string, pattern: '^"[0-9]+"$'}, description: 'The revision of the entity.'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Executed'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Conflict'}
        '410': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/Conflict'}
        '422': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/TryAgain'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/transactions:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
    post:
      tags: [entities]
      operationId: transact
      summary: Send commands to several entities atomically
      description: |
        If every command is accepted, their results are stored in one commit. Otherwise nothing is written, and the error
        is that of the first command that failed, with the details `command_index`, `command_kind`, `command_key` and
        `command_name`. All entities must be on one shard. Metadata in `Ce-*` headers applies to every command.
      parameters:
        - {$ref: '#/components/parameters/idempotencyKey'}
        - {$ref: '#/components/parameters/ceActor'}
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/Transaction'}}}
      responses:
        '200':
          description: The results of the commands.
          content: {application/json: {schema: {$ref: '#/components/schemas/Transacted'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Conflict'}
        '410': {$ref: '#/components/responses/Problem'}
        '422': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/TryAgain'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/entities/{kind}/{key}/state:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {$ref: '#/components/parameters/kind'}
      - {$ref: '#/components/parameters/entityKey'}
      - {$ref: '#/components/parameters/queryKey'}
    get:
      tags: [entities]
      operationId: entityState
      summary: Get an entity's current or past state
      description: The attached handler folds the events into the state. Nothing is written.
      parameters:
        - {name: revision, in: query, schema: {type: integer, minimum: 1}, description: 'Return the state after this revision.'}
        - name: at
          in: query
          schema: {type: string}
          description: Return the state at this point, in the syntax of `from`. The state includes all events up to that point.
        - {name: state_version, in: query, schema: {type: integer, minimum: 0, maximum: 4294967295}, description: 'Prefer a build of the handler that writes this state version. If none is attached, the state has another version.'}
      responses:
        '200':
          description: The state.
          headers: {ETag: {required: true, schema: {type: string, pattern: '^"[0-9]+"$'}, description: 'The revision of the state.'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/EntityState'}}}
        '304': {$ref: '#/components/responses/Unchanged'}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '410': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/Changed'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/entities/{kind}:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {$ref: '#/components/parameters/kind'}
    get:
      tags: [entities]
      operationId: searchStates
      summary: Search the current states of a kind's entities for a text
      description: |
        The attached handler computes each state, in the order of the keys. If there is none, or if it fails, an entity
        is searched only if its newest event was stored with a snapshot.
      parameters:
        - {name: text, in: query, required: true, schema: {type: string, minLength: 1}, description: 'The literal text, of at most 1,024 bytes. Case is ignored.'}
        - {name: after, in: query, schema: {type: string}, description: 'Start after this key.'}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, default: 1000}, description: 'Examine at most this many entities for the page.'}
        - {$ref: '#/components/parameters/maxScanMillis'}
      responses:
        '200':
          description: The matching entities, ordered by key.
          content: {application/json: {schema: {$ref: '#/components/schemas/FoundEntities'}}}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/entities/{kind}/{key}/states:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {$ref: '#/components/parameters/kind'}
      - {$ref: '#/components/parameters/entityKey'}
      - {$ref: '#/components/parameters/queryKey'}
    get:
      tags: [entities]
      operationId: entityStates
      summary: Get an entity's state after each revision in a range
      description: |
        The attached handler computes the states. If there is none, or if it fails, the snapshots that were stored with
        the events are returned instead. The request does not wait for a handler to attach. The range has at most 100
        revisions and ends at the newest one at the latest.
      parameters:
        - {name: from, in: query, schema: {type: integer, minimum: 1}, description: 'The first revision. The default is 99 before the last.'}
        - {name: to, in: query, schema: {type: integer, minimum: 1}, description: 'The last revision. The default is 99 after the first, or the newest revision.'}
      responses:
        '200':
          description: The states, oldest first.
          content: {application/json: {schema: {$ref: '#/components/schemas/EntityStates'}}}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/entities/{kind}/{key}/events:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {$ref: '#/components/parameters/kind'}
      - {$ref: '#/components/parameters/entityKey'}
      - {$ref: '#/components/parameters/queryKey'}
    get:
      tags: [entities]
      operationId: entityEvents
      summary: Read an entity's events
      description: Equivalent to `/v1/streams/{topic}/{key}/events`, with the kind as the topic.
      parameters: *readParameters
      responses:
        '200': {$ref: '#/components/responses/Events'}
        '304': {$ref: '#/components/responses/Unchanged'}
        '400': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/Changed'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [entities]
      operationId: headOfEntity
      summary: Get an entity's latest revision
      responses: *endOfStream
  /v1/entities/{kind}/{key}:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {$ref: '#/components/parameters/kind'}
      - {$ref: '#/components/parameters/entityKey'}
      - {$ref: '#/components/parameters/queryKey'}
    delete:
      tags: [entities]
      operationId: deleteEntity
      summary: Delete an entity
      description: Appends a tombstone and retains the earlier events. Later commands return 410, unless the kind allows recreating entities.
      parameters:
        - {$ref: '#/components/parameters/expect'}
        - {$ref: '#/components/parameters/ifMatch'}
        - {$ref: '#/components/parameters/idempotencyKey'}
        - {$ref: '#/components/parameters/ceActor'}
      responses:
        '200':
          description: The tombstone is durable.
          headers: {ETag: {required: true, schema: {type: string, pattern: '^"[0-9]+"$'}, description: 'The tombstone''s revision.'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/Executed'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Conflict'}
        '412': {$ref: '#/components/responses/Conflict'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cursors:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
    get:
      tags: [cursors]
      operationId: listCursors
      summary: List cursors by name
      parameters: &listCursorsParameters
        - {name: prefix, in: query, schema: {type: string}, description: 'Return only names with this prefix.'}
        - {name: after, in: query, schema: {type: string}, description: 'Return only names after this one.'}
        - {$ref: '#/components/parameters/pageLimit'}
      responses: &listCursorsResponses
        '200':
          description: A page of cursors.
          headers: {Link: {schema: {type: string}, description: 'Link to the next page.'}}
          content: {application/json: {schema: {$ref: '#/components/schemas/CursorList'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '413': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [cursors]
      operationId: headListCursors
      summary: Get only the response headers
      parameters: *listCursorsParameters
      responses: *listCursorsResponses
  /v1/cursors/{name}:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {$ref: '#/components/parameters/cursor'}
    get:
      tags: [cursors]
      operationId: getCursor
      summary: Get a cursor
      responses: &getCursorResponses
        '200': {$ref: '#/components/responses/Cursor'}
        '304': {$ref: '#/components/responses/Unchanged'}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '412': {$ref: '#/components/responses/Changed'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [cursors]
      operationId: headGetCursor
      summary: Get only the response headers
      responses: *getCursorResponses
    put:
      tags: [cursors]
      operationId: setCursor
      summary: Create or move a cursor
      description: |
        Readers that share a cursor should use a precondition, so that they do not overwrite each other's progress. A
        failed precondition returns 412 for `If-Match` or `If-None-Match`, and 409 for the `expected_position` field;
        the cursor is then unchanged. Status 201 means that the cursor was created.
      parameters:
        - name: If-Match
          in: header
          schema: {type: string, pattern: '^(W/)?"[A-Za-z0-9_-]+"$'}
          description: '`"POSITION"`: the cursor must currently be at this position.'
        - {name: If-None-Match, in: header, schema: {const: '*'}, description: 'The cursor must not exist yet.'}
      requestBody:
        required: true
        content:
          application/json: {schema: {$ref: '#/components/schemas/CursorMove'}}
      responses:
        '200': {$ref: '#/components/responses/Cursor'}
        '201': {$ref: '#/components/responses/Cursor'}
        '400': {$ref: '#/components/responses/Problem'}
        '408': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/CursorConflict'}
        '412': {$ref: '#/components/responses/CursorConflict'}
        '413': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/TryAgain'}
        '504': {$ref: '#/components/responses/Problem'}
        '507': {$ref: '#/components/responses/TryAgain'}
        default: {$ref: '#/components/responses/Problem'}
    delete:
      tags: [cursors]
      operationId: deleteCursor
      summary: Delete a cursor
      responses:
        '204': {description: 'The cursor was deleted.'}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '503': {$ref: '#/components/responses/TryAgain'}
        '504': {$ref: '#/components/responses/Problem'}
        '507': {$ref: '#/components/responses/TryAgain'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
    get:
      tags: [cluster]
      operationId: cluster
      summary: Get the cluster status as seen by the responding node
      responses: &clusterResponses
        '200':
          description: The cluster.
          content: {application/json: {schema: {$ref: '#/components/schemas/Cluster'}}}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [cluster]
      operationId: headCluster
      summary: Get only the response headers
      responses: *clusterResponses
  /v1/cluster/nodes:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
    post:
      tags: [cluster]
      operationId: addNode
      summary: Add a node to the cluster
      description: |
        A node that joins with this ID must use this address, and a node that is waiting to be added (`--join-wait`) is
        admitted. The request is rejected if a member already has the ID or the address.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [node_id, peer_address]
              properties:
                node_id: {type: string, description: 'The new node''s ID.'}
                peer_address: {type: string, description: 'The HOST:PORT at which other nodes reach this node.'}
      responses:
        '204': {description: 'The node was added and can now join.'}
        '400': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster/nodes/{node}:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - &node {name: node, in: path, required: true, schema: {type: string}, description: 'The node''s ID.'}
    get:
      tags: [cluster]
      operationId: clusterNode
      summary: Get a node's status
      responses: &clusterNodeResponses
        '200':
          description: The node.
          content: {application/json: {schema: {$ref: '#/components/schemas/ClusterNode'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [cluster]
      operationId: headClusterNode
      summary: Get only the response headers
      responses: *clusterNodeResponses
    delete:
      tags: [cluster]
      operationId: removeNode
      summary: Permanently remove a running, failed or expected node
      description: The request is rejected if the removal would leave a Raft group without quorum.
      parameters:
        - name: accept_data_loss
          in: query
          schema: {type: boolean, default: false}
          description: 'Remove a permanently lost node even if shards lose quorum. Those shards continue from their most complete surviving replica in a new history, and may lose acknowledged events. Rejected while the node is reachable.'
      responses:
        '204': {description: 'The node was removed, and its replicas are moving to other nodes.'}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster/nodes/{node}/drain:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - *node
    post:
      tags: [cluster]
      operationId: drainNode
      summary: Drain a node of leadership and exclude it from new replicas
      responses: &changed
        '204': {description: 'The change is committed. Nodes usually apply it within about a second.'}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/cluster/nodes/{node}/undrain:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - *node
    post:
      tags: [cluster]
      operationId: undrainNode
      summary: Undrain a node
      responses: *changed
  /v1/shards:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
    get:
      tags: [cluster]
      operationId: listShards
      summary: List shards and their replica placement
      responses: &listShardsResponses
        '200':
          description: The shards in numeric order.
          content:
            application/json:
              schema: {type: object, required: [shards], properties: {shards: {type: array, items: {$ref: '#/components/schemas/Shard'}, description: 'The shards in numeric order.'}}}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [cluster]
      operationId: headListShards
      summary: Get only the response headers
      responses: *listShardsResponses
    post:
      tags: [cluster]
      operationId: addShard
      summary: Add a shard
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                factor: {type: integer, enum: [0, 1, 3, 5], description: 'The replication factor. If it is 0 or omitted, the node''s configured default is used.'}
      responses:
        '201':
          description: The shard.
          content: {application/json: {schema: {$ref: '#/components/schemas/Shard'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/shards/{shard}/transfer:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {name: shard, in: path, required: true, schema: {type: integer, minimum: 0}, description: 'The shard number, or 0 for the meta group.'}
    post:
      tags: [cluster]
      operationId: transferShard
      summary: Transfer a shard's leadership to a node
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, additionalProperties: false, required: [node_id], properties: {node_id: {type: string, description: 'The new leader.'}}}
      responses: *changed
  /v1/shards/{shard}/move:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {name: shard, in: path, required: true, schema: {type: integer, minimum: 1}, description: 'The shard number.'}
    post:
      tags: [cluster]
      operationId: moveShard
      summary: Move a shard's replica to another node
      description: |
        The new replica catches up and becomes a voter before the old one is removed. The request is rejected if the
        shard has no quorum or a membership change is in progress.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [from_node_id, to_node_id]
              properties: {from_node_id: {type: string, description: 'The node that gives up its replica.'}, to_node_id: {type: string, description: 'The node that receives the replica.'}}
      responses:
        '204': {description: 'The change is committed. The move completes when the new replica has caught up.'}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/shards/{shard}/replicate:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
      - {name: shard, in: path, required: true, schema: {type: integer, minimum: 1}, description: 'The shard number.'}
    post:
      tags: [cluster]
      operationId: replicateShard
      summary: Change a shard's replication factor
      description: |
        New replicas catch up before they become voters, and surplus replicas are removed. If there are fewer nodes than
        replicas, the rest are placed as nodes join. The request is rejected if the shard has no quorum or a membership
        change is in progress.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [factor]
              properties: {factor: {type: integer, enum: [1, 3, 5], description: 'The new replication factor.'}}
      responses:
        '200':
          description: The new placement. The change is committed, and nodes apply it in the background.
          content: {application/json: {schema: {$ref: '#/components/schemas/Shard'}}}
        '400': {$ref: '#/components/responses/Problem'}
        '404': {$ref: '#/components/responses/Problem'}
        '409': {$ref: '#/components/responses/Problem'}
        '415': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
  /v1/status:
    parameters:
      - {$ref: '#/components/parameters/traceparent'}
    get:
      tags: [node]
      operationId: status
      summary: Get the responding node's status
      responses: &statusResponses
        '200':
          description: The status.
          content: {application/json: {schema: {$ref: '#/components/schemas/Status'}}}
        '400': {$ref: '#/components/responses/Problem'}
        default: {$ref: '#/components/responses/Problem'}
    head:
      tags: [node]
      operationId: headStatus
      summary: Get only the response headers
      responses: *statusResponses
  /health:
    get: &health
      tags: [node]
      summary: Check liveness
      responses:
        '200':
          description: The process is running.
          content: {application/json: {schema: {type: object, required: [status], properties: {status: {const: ok, description: 'Always ok.'}}}}}
    head: *health
  /ready:
    get: &ready
      tags: [node]
      summary: Check readiness
      responses:
        '200': &readiness
          description: The result of each check. Callers with the observe permission also see why a check fails.
          content: {application/json: {schema: {$ref: '#/components/schemas/Readiness'}}}
        '503': *readiness
    head: *ready
  /version:
    get: &version
      tags: [node]
      summary: Get the server version
      responses:
        '200':
          description: The version and build information.
          content: {application/json: {schema: {$ref: '#/components/schemas/Version'}}}
    head: *version
  /metrics:
    get: &metrics
      tags: [node]
      summary: Get Prometheus metrics
      responses:
        '200': {description: 'Metrics in the Prometheus text format.', content: {text/plain: {}}}
        default: {$ref: '#/components/responses/Problem'}
    head: *metrics
  /:
    get: &index
      tags: [node]
      summary: List the available endpoints
      responses:
        '200':
          description: A map from endpoint name to path.
          content: {application/json: {schema: {type: object, additionalProperties: {type: string}}}}
    head: *index
  /openapi.yaml:
    get: &yaml
      tags: [node]
      summary: Get this OpenAPI document as YAML
      responses:
        '200': {description: This document., content: {application/yaml: {}}}
    head: *yaml
  /openapi.json:
    get: &json
      tags: [node]
      summary: Get this OpenAPI document as JSON
      responses:
        '200': {description: This document., content: {application/json: {schema: {type: object}}}}
    head: *json
  /docs:
    get: &docs
      tags: [node]
      summary: View this API reference as HTML
      responses:
        '200': {description: 'The HTML page.', content: {text/html: {}}}
    head: *docs
  /docs.js:
    get: &script
      tags: [node]
      summary: Get the script for /docs
      responses:
        '200': {description: The script., content: {text/javascript: {}}}
    head: *script
  /docs.css:
    get: &style
      tags: [node]
      summary: Get the stylesheet for /docs
      responses:
        '200': {description: 'The stylesheet.', content: {text/css: {}}}
    head: *style
components:
  parameters:
    topic:
      {name: topic, in: path, required: true, schema: {type: string, pattern: '^[a-z0-9._-]{1,128}$'}, description: 'The topic''s name.'}
    cursor:
      {name: name, in: path, required: true, schema: {type: string, pattern: '^[a-z0-9._-]{1,128}$'}, description: 'The cursor''s name.'}
    key:
      name: key
      in: path
      required: true
      schema: {type: string}
      description: The stream's key within its topic. Up to 1 KiB of UTF-8, percent-encoded (a slash is %2F). May be empty.
    kind:
      {name: kind, in: path, required: true, schema: {type: string, pattern: '^[a-z0-9._-]{1,128}$'}, description: 'The entity kind, which is the name of its topic.'}
    entityKey:
      name: key
      in: path
      required: true
      schema: {type: string}
      description: The entity's key within its kind. 1 byte to 1 KiB of UTF-8, percent-encoded (a slash is %2F).
    queryKey:
      name: key
      in: query
      schema: {type: string}
      description: The key, if the path has `-` in its place. Browsers and some proxies cannot send the keys `.` and `..`, or the empty key, in a path.
    expect:
      {name: expect, in: query, schema: {type: string, pattern: '^([0-9]+|none|any)$'}, description: 'The revision that the entity must have.'}
    ifMatch:
      name: If-Match
      in: header
      schema: {type: string, pattern: '^(\*|(W/)?"[0-9]+"( *, *(W/)?"[0-9]+")*)$'}
      description: '`"5"` requires revision 5, and a list requires any one of its revisions. `*` requires a non-empty stream. Weak tags are treated as strong tags.'
    ifNoneMatch:
      {name: If-None-Match, in: header, schema: {const: '*'}, description: 'The stream must have no events.'}
    idempotencyKey:
      name: Idempotency-Key
      in: header
      schema: {type: string}
      description: An idempotency key for the whole request, up to 256 bytes. A duplicate within the deduplication window returns the original result.
    ceType:
      name: Ce-Type
      in: header
      schema: {type: string}
      description: The event type, if the body is an event's data. The other attributes are also headers (Ce-Id, Ce-Source, Ce-Time, …).
    ceActor:
      name: Ce-Actor
      in: header
      schema: {type: string}
      description: |
        The actor that sends the command. Every `Ce-…` header becomes metadata of the command and its events, with the
        same names as in CloudEvents binary mode: `Ce-Correlationid` becomes `correlation_id`, and `Ce-Causationid`
        becomes `causation_id`. Attributes that apply only to events (Ce-Id, Ce-Type, Ce-Source, Ce-Subject, Ce-Time, …)
        are rejected.
    noCreate:
      {name: no_create, in: query, schema: {type: boolean}, description: 'Return 404 instead of creating a topic that does not exist.'}
    from:
      name: from
      in: query
      schema: {type: string}
      description: |
        The starting point: `start`, `end`, a number (a stream's revision or a shard's offset), `pos:POSITION` (resumes
        after it), `id:EVENTID` (streams only), `time:2006-01-02T15:04:05Z`, `time:2006-01-02` (UTC), or `-2h`. The
        default is `start`, or `end` when reading backwards.
    direction:
      {name: direction, in: query, schema: {enum: [forwards, backwards]}, description: 'The read direction, forwards by default. Backwards returns the newest events first.'}
    type:
      {name: type, in: query, schema: {type: array, items: {type: string}}, description: 'Return only events of this type. Repeat the parameter to allow several types.'}
    tag:
      name: tag
      in: query
      schema: {type: array, maxItems: 32, items: {type: string, minLength: 1}}
      style: form
      explode: true
      description: 'Return only events with this tag. If the parameter is repeated, all tags must match.'
    eventQuery:
      name: query
      in: query
      schema: {type: string, contentMediaType: application/json, contentSchema: {$ref: '#/components/schemas/EventQuery'}}
      description: Return only events that match this EventQuery, in JSON.
      example: '{"items":[{"types":["Enrolled"],"tags":["course:go"]}]}'
    where:
      name: where
      in: query
      schema: {type: string, minLength: 1, maxLength: 4096}
      description: |
        Return only events for which this CEL expression is true, for example `data.total > 100`. Its variables are
        `id`, `type`, `topic`, `key`, `revision`, `offset`, `source`, `time`, `recorded`, `content_type`,
        `schema_version`, `tags`, `metadata` and, for JSON payloads, `data`. An event does not match if evaluation
        fails, for example because a field is missing. The server still reads excluded events, so prefer type, tag or
        key_prefix where possible. An expression that is too expensive returns 413.
      example: 'type == "OrderPlaced" && data.total > 100'
    keyPrefix:
      {name: key_prefix, in: query, schema: {type: string}, description: 'Return only events whose key has this prefix.'}
    limit:
      name: limit
      in: query
      schema: {type: integer, minimum: 1}
      description: The maximum number of events. A page has 100 by default and 10,000 at most, and ends early at 4 MiB. Newline-delimited JSON and server-sent events are unlimited by default.
    follow:
      {name: follow, in: query, schema: {type: boolean}, description: 'Keep the response open and wait for new events, or for the topic to be created. The default is true only for server-sent events. Not supported for pages.'}
    stale:
      {name: stale, in: query, schema: {type: boolean, default: false}, description: 'Read from the local replica without confirming with the leader. A stale read is faster and works without a leader, but may miss recent events. It still returns only committed events.'}
    commitEnds:
      {name: commit_ends, in: query, schema: {type: boolean, default: false}, description: 'Mark the last matching event of each commit with `ends_commit`, or with `gestacommitend` in a CloudEvent. Not supported for backwards reads, or for a bounded search with text or where.'}
    withCaller:
      {name: with_caller, in: query, schema: {type: boolean, default: false}, description: 'Include who wrote each event, if that was recorded: as `caller`, or as `gestacaller` and `gestacallervia` in a CloudEvent.'}
    envelope:
      {name: envelope, in: query, schema: {enum: [gesta, cloudevents]}, description: 'The JSON format of each event. The default is gesta.'}
    schema:
      name: schema
      in: query
      schema: {enum: [stored, latest], default: stored}
      description: |
        With `latest`, schema migrations are applied to each event's type, data and schema version before `where` is
        evaluated. An event that cannot be migrated is returned as stored and counted in `unmigrated`.
    order:
      name: order
      in: query
      schema: {enum: [shard, recorded]}
      description: |
        How to merge the events of a partitioned topic: as they arrive from each shard, or by recorded time (descending
        when reading backwards). Ordering by recorded time cannot be combined with follow. Events of one shard always
        stay in order.
    text:
      name: text
      in: query
      schema: {type: string, minLength: 1}
      description: |
        Return only events that contain this literal text, of at most 1,024 bytes, regardless of case. It is searched for in
        the key, ID, type, source, tags, metadata values and data. Like `until`, it applies only to pages, implies
        `order=recorded`, and adds `scan` to the page.
    until:
      name: until
      in: query
      schema: {type: string}
      description: |
        End the read at this recorded time, inclusive: `time:2006-01-02T15:04:05Z`, `time:2006-01-02` (UTC) or `-2h`. In
        a backwards read, it is the oldest time. Like `max_scan` and `max_scan_ms`, it applies only to pages, implies
        `order=recorded`, and adds `scan` to the page.
      example: '-2h'
    maxScan:
      {name: max_scan, in: query, schema: {type: integer, minimum: 1}, description: 'Examine at most this many events for the page. Events that type, tag, query or key_prefix exclude do not count. If more remain, the page has `next`, even if it has no events.'}
    maxScanMillis:
      {name: max_scan_ms, in: query, schema: {type: integer, minimum: 1, maximum: 5000, default: 5000}, description: 'End the page after about this many milliseconds of scanning. If more may remain, the page has `next`, even if it is empty.'}
    maxDataBytes:
      {name: max_data_bytes, in: query, schema: {type: integer, minimum: 0}, description: 'Replace longer data with `data_size` and a preview of at most this many bytes. Not supported for CloudEvents.'}
    data:
      {name: data, in: query, schema: {enum: [auto, base64], default: auto}, description: 'With `base64`, return the exact bytes of all data in `data_base64`, without converting Protobuf messages to JSON. Not supported for CloudEvents.'}
    lastEventID:
      {name: Last-Event-ID, in: header, schema: {$ref: '#/components/schemas/Position'}, description: 'The position at which server-sent events resume. It overrides `from`.'}
    traceparent:
      name: Traceparent
      in: header
      schema: {type: string, pattern: '^[0-9a-f]{2}-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2}'}
      description: |
        The caller's W3C Trace Context. An append stores it as `traceparent` in the metadata of events that have none.
        If the server exports traces, the request's span joins this trace. A malformed value is ignored.
    pageLimit:
      {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000}, description: 'The page size. The default is 1,000.'}
  responses:
    Appended:
      description: The events are durable.
      headers: &where
        ETag: {schema: {type: string, pattern: '^"[0-9]+"$'}, description: 'The stream''s new revision, if the commit has one stream.'}
        Location: {schema: {type: string}, description: 'The URL of the events, if the commit has one stream.'}
      content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}
    Repeated:
      description: The events or the command ID are duplicates. The response is the original result.
      headers: *where
      content: {application/json: {schema: {$ref: '#/components/schemas/Outcome'}}}
    Events:
      description: Events in the format selected by Accept.
      headers:
        ETag: {schema: {type: string, pattern: '^"[0-9]+"$'}, description: 'The stream''s revision, if the page includes its latest event.'}
        Link: {schema: {type: string}, description: 'Link to the next page.'}
        Gesta-Position: {schema: {$ref: '#/components/schemas/Position'}, description: 'The position at the end of the page.'}
        Gesta-Resolved-Offset: {schema: {type: string, pattern: '^[0-9]+$'}, description: 'The first event''s offset, if the starting point fell between events.'}
        Gesta-Unmigrated: {schema: {type: string, pattern: '^[0-9]+$'}, description: 'The number of events that could not be migrated.'}
      content:
        application/json: {schema: {$ref: '#/components/schemas/Page'}}
        application/cloudevents-batch+json: {schema: {$ref: '#/components/schemas/CloudEvents'}}
        application/x-ndjson: {schema: {description: 'One event per line. If the server must stop, the last line is `{"problem": …}` and the response is aborted. A complete response may end with `{"unmigrated": …}`.'}}
        text/event-stream:
          schema:
            description: |
              Each event has its position as `id` and its JSON as `data`, so a reconnecting browser resumes after it.
              Control events: `live` means that the reader has caught up, `end` that there are no more events, `problem`
              reports why the server closes the stream, and `unmigrated` counts the events since the last report that
              could not be migrated.
              Retryable errors are always sent as `problem` events with status 200, so that browsers reconnect.
    Unchanged:
      description: Not modified. The ETag matches `If-None-Match`.
      headers: {ETag: {required: true, schema: {type: string}, description: 'The current ETag.'}}
    Changed:
      description: The current ETag does not match `If-Match`.
      headers: {ETag: {required: true, schema: {type: string}, description: 'The current ETag.'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Conflict:
      description: The precondition failed. `details.actual_revision` is the stream's current revision.
      headers: {ETag: {schema: {type: string, pattern: '^"[0-9]+"$'}, description: 'The actual revision.'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Cursor:
      description: The cursor, with its position as ETag.
      headers: {ETag: {required: true, schema: {type: string, pattern: '^"[A-Za-z0-9_-]+"$'}, description: 'The position.'}}
      content: {application/json: {schema: {$ref: '#/components/schemas/Cursor'}}}
    CursorConflict:
      description: The cursor is at another position or does not exist. `details.actual_position` is its current position.
      headers: {ETag: {schema: {type: string, pattern: '^"[A-Za-z0-9_-]+"$'}, description: 'The current position. Omitted if the cursor does not exist.'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    TryAgain:
      description: A temporary failure. Nothing was changed; retry later.
      headers: {Retry-After: {required: true, schema: {type: string, pattern: '^[0-9]+$'}, description: 'The number of seconds to wait before a retry.'}}
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
    Problem:
      description: An error. `code` identifies it, `detail` gives the cause and remedy, and `field` names the invalid input.
      content: {application/problem+json: {schema: {$ref: '#/components/schemas/Problem'}}}
  schemas:
    Position:
      {type: string, pattern: '^[A-Za-z0-9_-]+$', description: 'An opaque position in the log. Pass it as `from=pos:…` to resume reading.'}
    SQLQuery:
      type: object
      additionalProperties: false
      required: [sql]
      properties:
        sql: {type: string, description: 'One read-only statement in SQLite''s dialect.'}
        params: # without a type, because a generated Java client cannot encode the array of a oneOf
          description: 'The values of positional parameters as an array, or of named ones as an object. A value that is an array or object is passed as JSON text.'
        after: {type: [string, 'null'], description: 'A position. The query sees at least this position, without asking the leader.'}
        at: {type: [string, 'null'], description: 'Run the statement as of a past point: `time:2006-01-02T15:04:05Z`, `time:2006-01-02` (midnight UTC), `-2h` or `pos:…`. Every view in the statement needs `history: true`. It cannot be combined with after, stale or a live query.'}
        stale: {type: [boolean, 'null'], description: 'Use whatever the node has. This works without a quorum. It cannot be combined with after.'}
        typed: {type: boolean, description: 'Return expressions with their inferred types: exact decimals, timestamps and booleans.'}
        strict: {type: boolean, description: 'Fail with `invalid` instead of warning with `mismatched_comparison` or `non_numeric_operand`.'}
        tables: {type: [string, 'null'], description: 'The value that `start` has received. The statement then reads that build''s definition of each of its views.'}
    SQLResult:
      type: object
      required: [columns, rows, position, warnings]
      properties:
        columns:
          description: 'The columns of the result.'
          type: array
          items:
            type: object
            required: [name, type]
            properties:
              name: {type: string, description: 'The column''s name.'}
              type: {type: string, enum: ['', text, integer, real, boolean, timestamp, decimal, json], description: 'Empty if the column has no declared type.'}
              key_of: {type: string, description: 'If the column is the key of a view, the view''s topic.'}
        rows:
          type: array
          description: The rows, each with one value per column.
          items:
            type: array
            items: {description: 'An integer has all its digits. A timestamp (RFC 3339), a decimal and an infinity are strings. JSON is embedded, and a BLOB is an object with the member base64.'}
        position: {type: string, description: 'The position that the result reflects, for use as after. It is empty if the statement reads no table.'}
        warnings: {type: array, items: {type: string}, description: 'Problems that may make the result incomplete.'}
        warning_codes: {type: array, items: {type: string}, description: 'A stable code for each entry of `warnings`, in the same order.'}
        typed: {type: boolean, description: 'True if the request set `typed`, and otherwise absent.'}
        at: {type: string, description: 'The point that the request''s `at` resolved to: `time:` with an RFC 3339 time, or `pos:` with a position. It is absent for a query of the present.'}
    NewEvent:
      type: object
      additionalProperties: false
      required: [type]
      properties:
        id: {type: [string, 'null'], description: 'The event ID, unique within its stream during the deduplication window. It makes retries idempotent. If omitted, the server generates one.'}
        type: {type: string, description: 'The event type, for example OrderPlaced.'}
        schema_version: {type: [integer, 'null'], minimum: 0, maximum: 4294967295, description: 'The version of the data''s schema.'}
        content_type: {type: [string, 'null'], description: 'The media type of the data. The default is JSON.'}
        data: {description: 'Any JSON value, stored byte for byte. If a schema describes a Protobuf message, the value is converted to it. If content_type is not JSON, a string value is stored as its text.'}
        data_base64: {type: [string, 'null'], description: 'Base64-encoded binary data, instead of data.'}
        time: {type: [string, 'null'], format: date-time, description: 'The time at which the event occurred, according to the producer.'}
        source: {type: [string, 'null'], description: 'The producer, as a URI reference.'}
        metadata: {type: [object, 'null'], additionalProperties: {type: string}, description: 'Standard names: correlation_id, causation_id, actor, traceparent.'}
        tags: {type: [array, 'null'], items: {type: string}, description: 'The labels by which reads and append conditions select the event.'}
    Expectation:
      description: 'The precondition on the stream: an exact revision, none (no events), exists (at least one event) or any (the default).'
      oneOf:
        - {type: integer, minimum: 0}
        - {enum: [any, none, exists]}
        - {type: 'null'}
    Guard:
      description: A precondition on a stream of the same shard that the commit does not write. It requires the permission to read that stream, and returns 410 if the stream is deleted.
      type: object
      additionalProperties: false
      required: [topic, expectation]
      properties:
        topic: {type: string, description: 'The topic''s name.'}
        key: {type: [string, 'null'], description: 'The stream''s key.'}
        expectation: {oneOf: [{type: integer, minimum: 0}, {enum: [none, exists]}], description: 'An exact revision, none (no events) or exists (at least one event).'}
    EventQuery:
      description: Selects the events that match any item. An event matches an item if it has one of its types (any type if there are none) and all of its tags. A query without items matches every event.
      type: [object, 'null']
      additionalProperties: false
      properties:
        items:
          description: 'The alternatives, of which any one must match.'
          type: [array, 'null']
          maxItems: 16
          items:
            type: object
            additionalProperties: false
            properties:
              types: {type: [array, 'null'], maxItems: 256, items: {type: string}, description: 'The event must have one of these types. An empty list allows any type.'}
              tags: {type: [array, 'null'], maxItems: 32, items: {type: string}, description: 'The event must have all of these tags.'}
    AppendCondition:
      description: Fails the commit with 409 if the topic has an event that matches the query. The topic must have one partition and be on the commit's shard. It requires the permission to read the topic.
      type: object
      additionalProperties: false
      required: [topic]
      properties:
        topic: {type: string, description: 'The topic to search.'}
        fail_if_events_match: {$ref: '#/components/schemas/EventQuery'}
        after: {type: [string, 'null'], description: 'The `head` of a page. Only later events count, and the commit fails with `trimmed` if the topic has lost any of those. By default, all retained events count.'}
    StreamAppend:
      type: object
      additionalProperties: false
      required: [events]
      properties:
        events: &events {type: array, minItems: 1, items: {$ref: '#/components/schemas/NewEvent'}, description: 'The events to append, in order.'}
        expectation: {$ref: '#/components/schemas/Expectation'}
        guards: &guards {type: [array, 'null'], items: {$ref: '#/components/schemas/Guard'}, description: 'Preconditions on streams that the commit does not write.'}
        conditions: &conditions {type: [array, 'null'], maxItems: 8, items: {$ref: '#/components/schemas/AppendCondition'}, description: 'Queries that must match no event.'}
        command_id: &command {type: [string, 'null'], description: 'The same as Idempotency-Key.'}
        no_create: &create {type: [boolean, 'null'], description: 'Return 404 instead of creating a topic that does not exist.'}
    TopicAppend:
      type: object
      additionalProperties: false
      required: [events]
      properties:
        key: {type: [string, 'null'], description: 'The stream''s key. Without a key, the topic is a plain log.'}
        events: *events
        expectation: {$ref: '#/components/schemas/Expectation'}
        guards: *guards
        conditions: *conditions
        command_id: *command
        no_create: *create
    Commit:
      type: object
      additionalProperties: false
      required: [streams]
      properties:
        streams:
          description: 'The streams to append to, which must be on one shard.'
          type: array
          minItems: 1
          items:
            type: object
            additionalProperties: false
            required: [topic, events]
            properties:
              topic: {type: string, description: 'The topic''s name.'}
              key: {type: [string, 'null'], description: 'The stream''s key.'}
              expectation: {$ref: '#/components/schemas/Expectation'}
              events: *events
        guards: *guards
        conditions: *conditions
        command_id: *command
        no_create: *create
    Outcome:
      type: object
      required: [streams, position, repeated]
      properties:
        streams:
          description: 'The numbers that were assigned in each stream.'
          type: array
          minItems: 1
          items:
            type: object
            required: [topic, key, first_revision, last_revision, first_offset, last_offset]
            properties:
              topic: {type: string, description: 'The topic''s name.'}
              key: {type: string, description: 'The stream''s key.'}
              first_revision: {type: integer, minimum: 1, description: 'The revision of the first event.'}
              last_revision: {type: integer, minimum: 1, description: 'The revision of the last event.'}
              first_offset: {type: integer, minimum: 1, description: 'The offset of the first event.'}
              last_offset: {type: integer, minimum: 1, description: 'The offset of the last event.'}
        position: {$ref: '#/components/schemas/Position'}
        repeated: {type: boolean, description: 'True if the request is a duplicate of an earlier commit.'}
        created_topics: {type: array, items: {type: string}, description: 'The topics that this append created.'}
        overtaken: {type: boolean, description: 'True if the topic is Kafka-backed and another producer wrote to the same key concurrently, so the event was written although the expectation was not met. streams has its actual revision.'}
    Event:
      type: object
      required: [offset, revision, topic, key, id, type, recorded_time]
      properties:
        offset: {type: integer, minimum: 1, description: 'The event''s number in its shard.'}
        revision: {type: integer, minimum: 1, description: 'The event''s number in its stream.'}
        topic: {type: string, description: 'The topic''s name.'}
        key: {type: string, description: 'The stream''s key.'}
        id: {type: string, description: 'The event ID.'}
        type: {type: string, description: 'The event type.'}
        schema_version: {type: integer, minimum: 1, description: 'The version of the data''s schema.'}
        recorded_time: {type: string, format: date-time, description: 'The time at which the server stored the event.'}
        ends_commit: {type: boolean, description: 'With commit_ends, true for the last matching event of a commit.'}
        caller:
          type: object
          description: 'With with_caller, who wrote the event. It is absent unless the audit resource listed the topic at that time.'
          required: [subject, via]
          properties:
            subject: {type: string, description: 'The subject that made the request, or began its chain of actions.'}
            via: {type: string, description: 'How the request led to the event, such as timer:order. Empty for a direct request.'}
        time: {type: string, format: date-time, description: 'The time at which the event occurred, according to the producer.'}
        source: {type: string, description: 'The producer, as a URI reference.'}
        metadata: {type: object, additionalProperties: {type: string}, description: 'Names and values, such as correlation_id.'}
        tags: {type: array, items: {type: string}, description: 'The labels by which reads and append conditions select the event.'}
        content_type: {type: string, description: 'The media type of the data.'}
        data: {description: 'JSON data as posted (without line breaks in line-based formats), a Protobuf message converted to JSON by its schema, or a string for other text content types.'}
        data_base64: {type: string, description: 'Base64-encoded data, if it cannot be represented in data.'}
        data_size: {type: integer, minimum: 1, description: 'The size of the data in bytes, if it exceeds max_data_bytes. The event then has a preview instead of data or data_base64.'}
        data_preview: {type: string, description: 'The beginning of the data, if it is text.'}
        data_preview_base64: {type: string, description: 'The beginning of the data in base64, if it is not text.'}
        match: {$ref: '#/components/schemas/TextMatch'}
    Page:
      type: object
      required: [events]
      properties:
        events:
          description: 'The events, in the format that envelope selects.'
          type: array
          items: {oneOf: [{$ref: '#/components/schemas/Event'}, {$ref: '#/components/schemas/CloudEvent'}]}
        position: {$ref: '#/components/schemas/Position'}
        head: {type: string, pattern: '^[A-Za-z0-9_-]+$', description: 'The position for the `after` of an append condition. Use that of the last page of a forward read, or of the first page of a backward read.'}
        resolved_offset: {type: integer, minimum: 1, description: 'The first event''s offset, if the starting point fell between events.'}
        unmigrated: {$ref: '#/components/schemas/Unmigrated'}
        next: {type: string, description: 'The URL of the next page. Omitted on the last page.'}
        scan:
          type: object
          description: The progress of a read with text, until, max_scan or max_scan_ms.
          required: [examined]
          properties:
            examined: {type: integer, minimum: 0, description: 'The number of events examined for this page.'}
            time: {type: string, format: date-time, description: 'The recorded time of the last event examined.'}
            opaque: {type: integer, minimum: 1, description: 'With text, the number of events that did not match and have binary data, which may contain the text in another encoding.'}
        empty:
          enum: [no_events, no_match]
          description: 'Why the page is empty: there are no events after the starting point, or none matches the filter.'
    Unmigrated:
      type: object
      additionalProperties: false
      required: [events, first]
      description: Events that could not be migrated. They were filtered and returned in their stored form.
      properties:
        events: {type: integer, minimum: 1, description: 'The number of such events.'}
        first: {type: string, description: 'The first such event, and the reason.'}
    CloudEvent:
      type: object
      additionalProperties: true
      required: [specversion, source, type]
      description: A CloudEvent 1.0. Its subject is the stream's key. Other attributes that Gesta does not use become metadata.
      properties:
        specversion: {const: '1.0', description: 'The CloudEvents version.'}
        id: {type: string, description: 'The event ID. If it is omitted in an append, the server generates one.'}
        source: {type: string, description: 'The producer, as a URI reference.'}
        type: {type: string, description: 'The event type.'}
        subject: {type: string, description: 'The stream''s key.'}
        time: {type: string, format: date-time, description: 'The time at which the event occurred, according to the producer.'}
        datacontenttype: {type: string, description: 'The media type of the data.'}
        data: {description: 'Any JSON.'}
        data_base64: {type: string, description: 'Base64-encoded binary data, instead of data.'}
    CloudEvents: {type: array, items: {$ref: '#/components/schemas/CloudEvent'}}
    Value:
      type: object
      description: A reply or a state. `data` contains JSON and Protobuf messages that the handler has described. Other content is in `data_base64`.
      required: [content_type]
      properties:
        type: {type: string, description: 'The name of the data''s type.'}
        version: {type: integer, minimum: 1, description: 'The state''s version. Omitted if it is 0.'}
        content_type: {type: string, description: 'The media type of the data.'}
        data: {description: 'The data, as JSON.'}
        data_base64: {type: string, description: 'Base64-encoded data, if it cannot be represented in data.'}
    Executed:
      type: object
      required: [kind, key, revision, events, repeated]
      properties:
        kind: {type: string, description: 'The entity''s kind.'}
        key: {type: string, description: 'The entity''s key.'}
        revision: {type: integer, minimum: 0, description: 'The entity''s revision after the command.'}
        position: {$ref: '#/components/schemas/Position'}
        events: {type: integer, minimum: 0, description: 'The number of events that the command produced. They end at revision.'}
        repeated: {type: boolean, description: 'True if the command ID is a duplicate. The response is then the original result.'}
        reply: {$ref: '#/components/schemas/Value'}
        state: {$ref: '#/components/schemas/Value'}
        overtaken: {type: boolean, description: 'True if the kind is a Kafka-backed topic and another producer wrote to the key while the command was being decided. The command''s event follows the other records.'}
    Transaction:
      type: object
      additionalProperties: false
      required: [commands]
      properties:
        id: {type: [string, 'null'], description: 'The same as Idempotency-Key: up to 240 bytes, unique in the shard.'}
        commands:
          type: array
          minItems: 1
          description: Up to 32 commands. Those for one entity are decided in this order.
          items:
            type: object
            additionalProperties: false
            required: [kind, key, command]
            properties:
              kind: {type: string, description: 'The entity''s kind.'}
              key: {type: string, description: 'The entity''s key.'}
              command: {type: string, description: 'The command name.'}
              data: {description: 'The command''s data, if it is JSON.'}
              data_base64: {type: [string, 'null'], description: 'The command''s data in base64, in place of data.'}
              content_type: {type: [string, 'null'], description: 'The media type of the data; application/json by default.'}
              type: {type: [string, 'null'], description: 'The name of the data''s type; for Protobuf, the message name.'}
              expected_revision: {type: [integer, 'null'], minimum: 0, description: 'The revision that the entity must have after the earlier commands.'}
              metadata: {type: [object, 'null'], additionalProperties: {type: string}, description: 'The command''s metadata, which its events inherit.'}
              strict: {type: [boolean, 'null'], description: 'Fail with 503 instead of letting a build of the handler drop a field of the data.'}
    Transacted:
      type: object
      required: [results, position, repeated]
      properties:
        results:
          type: array
          description: One entry for each command, in order.
          items:
            type: object
            required: [kind, key, revision, events]
            properties:
              kind: {type: string, description: 'The entity''s kind.'}
              key: {type: string, description: 'The entity''s key.'}
              revision: {type: integer, minimum: 0, description: 'The entity''s revision after the command.'}
              events: {type: integer, minimum: 0, description: 'The number of events that the command produced. They end at revision.'}
              reply: {$ref: '#/components/schemas/Value'}
        position: {$ref: '#/components/schemas/Position'}
        repeated: {type: boolean, description: 'True if the ID is a duplicate. The response is then the original result, but has no replies from entities that the transaction did not change, and none at all if any of its events has been deleted since.'}
    EntityState:
      type: object
      required: [kind, key, revision, state]
      properties:
        kind: {type: string, description: 'The entity''s kind.'}
        key: {type: string, description: 'The entity''s key.'}
        revision: {type: integer, minimum: 1, description: 'The revision of the last event included in the state.'}
        position: {$ref: '#/components/schemas/Position'}
        state: {$ref: '#/components/schemas/Value'}
        warnings:
          type: array
          items: {type: string}
          description: Why the state may differ from the one that the entity had at the requested time.
        warning_codes: {type: array, items: {type: string}, description: 'A stable code for each warning.'}
    TextMatch:
      type: object
      description: An occurrence of the text that was searched for. The escapes of JSON strings are resolved.
      required: [field, before, text, after]
      properties:
        field: {type: string, description: 'One of key, id, type, source, tags, metadata.NAME, data or state.'}
        before: {type: string, description: 'Up to 60 characters that precede the text.'}
        text: {type: string, description: 'The text, in the case in which it is stored.'}
        after: {type: string, description: 'Up to 60 characters that follow the text.'}
    FoundEntities:
      type: object
      required: [entities, scan]
      properties:
        entities:
          description: 'The matching entities, ordered by key.'
          type: array
          items:
            type: object
            required: [key, revision, match]
            properties:
              key: {type: string, description: 'The entity''s key.'}
              revision: {type: integer, minimum: 1, description: 'The revision whose state was searched.'}
              match: {$ref: '#/components/schemas/TextMatch'}
        next: {type: string, description: 'The URL of the next page, if more entities remain. A page without matches can have one.'}
        scan:
          description: 'The progress of the search.'
          type: object
          required: [examined]
          properties:
            examined: {type: integer, minimum: 0, description: 'The number of states searched for this page.'}
            opaque: {type: integer, minimum: 1, description: 'The number of binary states that did not match. They may contain the text in another encoding.'}
            unavailable: {type: integer, minimum: 1, description: 'The number of entities that were not searched, because their states are unavailable.'}
            reason: {type: string, description: 'Why the first of those states is unavailable.'}
    EntityStates:
      type: object
      required: [kind, key, head, handler, states]
      properties:
        kind: {type: string, description: 'The entity''s kind.'}
        key: {type: string, description: 'The entity''s key.'}
        head: {type: integer, minimum: 1, description: 'The entity''s newest revision.'}
        handler: {type: boolean, description: 'True if a handler is attached for the kind.'}
        states:
          description: 'One entry for each revision, oldest first.'
          type: array
          items:
            type: object
            required: [revision, origin]
            properties:
              revision: {type: integer, minimum: 1, description: 'The revision of the last event included in the state.'}
              origin:
                enum: [handler, snapshot, deleted, unavailable]
                description: Where the state comes from, or why there is none. A snapshot may have been written by an earlier version of the handler.
              state: {$ref: '#/components/schemas/Value'}
              reason: {type: string, description: 'Why the state is unavailable.'}
        next: {type: string, description: 'The URL of the rest of the range, if the response reached 4 MiB or took 5 seconds.'}
    Topic:
      type: object
      required: [name, created, shard, partitions, events]
      properties:
        name: {type: string, description: 'The topic''s name.'}
        created: {type: string, format: date-time, description: 'The time at which the topic was created.'}
        shard: {type: integer, minimum: 1, description: 'The topic''s first shard.'}
        partitions:
          type: array
          minItems: 1
          items: {type: integer, minimum: 1}
          description: 'The shard of each partition. A key''s stream is at the zero-based index XXH64(key, seed 0) mod the number of partitions.'
        events: {type: integer, minimum: 0, description: 'The number of events, as known to the responding node. It may briefly be stale if the node was partitioned.'}
        kafka: {type: string, description: 'The backing Kafka topic, for a Kafka-backed topic. GET /v1/sources reports the ingestion lag.'}
        activity:
          type: object
          description: The events of the last five minutes, if requested. Omitted if the topic's shards do not respond within a second.
          required: [events_per_second, counts]
          properties:
            events_per_second: {type: number, minimum: 0, description: 'The average over the last 10 seconds.'}
            counts: {type: array, items: {type: integer}, description: 'The number of events in each period of 10 seconds, oldest first.'}
    TopicLayout:
      type: object
      additionalProperties: false
      description: Set at most one field. By default, the topic is placed on shard 1.
      properties:
        shards: {type: array, items: {type: integer, minimum: 1}, description: 'Create one partition on each of these shards, in this order.'}
        partitions: {type: integer, minimum: 1, description: 'Create this many partitions, on the shards with the fewest topics.'}
        colocate: {type: string, description: 'Use the same shards as this topic, so that streams with the same key are on the same shard.'}
    TopicList:
      type: object
      required: [topics]
      properties:
        topics: {type: array, items: {$ref: '#/components/schemas/Topic'}, description: 'The topics, ordered by name.'}
        next: {type: string, description: 'The URL of the next page. Omitted on the last page.'}
    Counts:
      type: object
      required: [from, to, width_seconds, counts]
      properties:
        from: {type: string, format: date-time, description: 'The start of the first bucket.'}
        to: {type: string, format: date-time, description: 'The end of the last bucket. It may be after the requested end, so that all buckets have the same width.'}
        width_seconds: {type: number, description: 'The width of a bucket.'}
        counts: {type: array, items: {type: integer}, description: 'The number of events in each bucket, oldest first.'}
    StreamList:
      type: object
      required: [streams]
      properties:
        streams:
          description: 'The streams, in byte order of their keys.'
          type: array
          items:
            type: object
            required: [key, revision, offset, recorded_time, events]
            properties:
              key: {type: string, description: 'The stream''s key.'}
              revision: {type: integer, minimum: 1, description: 'The revision of the latest event.'}
              offset: {type: integer, minimum: 1, description: 'The offset of the latest event.'}
              recorded_time: {type: string, format: date-time, description: 'The recorded time of the latest event.'}
              events: {type: string, description: 'The URL of the stream''s events.'}
        next: {type: string, description: 'The URL of the next page. Omitted on the last page.'}
    Cursor:
      type: object
      required: [name, position, updated]
      properties:
        name: {type: string, description: 'The cursor''s name.'}
        position: {$ref: '#/components/schemas/Position'}
        updated: {type: string, format: date-time, description: 'The time at which the cursor was last set.'}
    CursorMove:
      type: object
      additionalProperties: false
      required: [position]
      properties:
        position: {$ref: '#/components/schemas/Position'}
        expected_position:
          type: [string, 'null']
          description: The position that the cursor must currently have. An empty string requires that it does not exist. By default, the update is unconditional.
    CursorList:
      type: object
      required: [cursors]
      properties:
        cursors: {type: array, items: {$ref: '#/components/schemas/Cursor'}, description: 'The cursors, ordered by name.'}
        next: {type: string, description: 'The URL of the next page. Omitted on the last page.'}
    Status:
      type: object
      required: [node_id, cluster_id, version, uptime_seconds, ready, reasons, disk_free_bytes, disk_floor_bytes, topics, shards]
      properties:
        node_id: {type: string, description: 'The node''s ID.'}
        cluster_id: {type: string, description: 'The cluster''s ID.'}
        version: {type: string, description: 'The node''s release.'}
        uptime_seconds: {type: number, minimum: 0, description: 'The time since the node started.'}
        ready: {type: boolean, description: 'True if the node is ready.'}
        reasons: {type: array, items: {type: string}, description: 'Reasons why the node is not ready.'}
        disk_free_bytes: {type: integer, minimum: 0, description: 'The free space on the data volume.'}
        disk_floor_bytes: {type: integer, minimum: 0, description: 'The min_free_disk setting, below which appends fail.'}
        topics: {type: integer, minimum: 0, description: 'The number of topics.'}
        cluster_name: {type: string, description: 'The cluster''s display name, from the node''s cluster_name setting.'}
        cors_any_origin: {type: boolean, description: 'True if the node''s cors_origins setting allows all origins. Otherwise omitted.'}
        shards:
          description: 'The node''s replicas of shards.'
          type: array
          items:
            type: object
            required: [shard, history, role, leader, term, last_index, commit_index, applied_index, last_offset, segments, unsealed_segments, log_bytes, index_bytes]
            properties:
              shard: {type: integer, minimum: 1, description: 'The shard number.'}
              history: {type: string, pattern: '^[0-9a-f]+$', description: 'The ID of the shard''s history, which changes with a forced recovery or a restore.'}
              role: {enum: [leader, follower, candidate], description: 'The replica''s role in its Raft group.'}
              leader: {type: string, description: 'The leader''s node ID. Empty if it is unknown.'}
              term: {type: integer, minimum: 0, description: 'The current Raft term.'}
              last_index: {type: integer, minimum: 0, description: 'The Raft index of the log''s last entry.'}
              commit_index: {type: integer, minimum: 0, description: 'The Raft index of the last committed entry.'}
              applied_index: {type: integer, minimum: 0, description: 'The Raft index of the last applied entry.'}
              last_offset: {type: integer, minimum: 0, description: 'The offset of the newest event.'}
              segments: {type: integer, minimum: 0, description: 'The number of segment files.'}
              unsealed_segments: {type: integer, minimum: 0, description: 'The number of segments that are not sealed yet.'}
              log_bytes: {type: integer, minimum: 0, description: 'The size of the log before compression.'}
              index_bytes: {type: integer, minimum: 0, description: 'The size of the index.'}
              log_disk_bytes: {type: integer, minimum: 0, description: 'The size of the log after compression, without preallocated space.'}
              preallocated_bytes: {type: integer, minimum: 0, description: 'The space that the log has reserved for future events.'}
    Cluster:
      type: object
      required: [cluster_id, node_id, feature, nodes, tolerates, expected, groups]
      properties:
        cluster_id: {type: string, description: 'The cluster''s ID.'}
        node_id: {type: string, description: 'The ID of the responding node.'}
        feature: {type: integer, minimum: 0, description: 'The cluster''s feature level.'}
        nodes: {type: array, items: {$ref: '#/components/schemas/ClusterNode'}, description: 'The last known state of each member.'}
        tolerates: {type: integer, minimum: -1, description: 'The number of arbitrary node failures that the cluster can currently tolerate, or -1 if a group has no quorum.'}
        expected:
          type: array
          description: Nodes that have been added but have not joined yet.
          items:
            type: object
            required: [node_id, peer_address, added]
            properties:
              node_id: {type: string, description: 'The node''s ID.'}
              peer_address: {type: string, description: 'The address at which the node must join.'}
              added: {type: string, format: date-time, description: 'The time at which the node was added.'}
        groups:
          type: array
          description: The Raft groups as last reported by their leaders, starting with the meta group.
          items:
            type: object
            required: [shard, leader, voters, learners, tolerates, settled]
            properties:
              shard: {type: integer, minimum: 0, description: 'The shard number, or 0 for the meta group.'}
              leader: {type: string, description: 'The leader''s node ID. If it is empty, no leader is known and the group''s status is unavailable.'}
              voters: {type: array, items: {type: string}, description: 'The IDs of the nodes whose replicas count toward the quorum.'}
              learners: {type: array, items: {type: string}, description: 'Non-voting replicas, which are catching up or would make the number of voters even.'}
              tolerates: {type: integer, minimum: -1, description: 'The number of node failures that the group can currently tolerate, or -1 if it has no quorum.'}
              settled: {type: boolean, description: 'True if the replicas and the number of voters match the desired placement.'}
    ClusterNode:
      type: object
      required: [node_id, zone, version, grpc_address, http_address, peer_address, state, reasons, joined, started, heard, connected, round_trip_seconds, clock_offset_seconds, disk_free_bytes, disk_floor_bytes, memory_bytes, appends_per_second, processors, replicas, feature]
      properties:
        node_id: {type: string, description: 'The node''s ID.'}
        zone: {type: string, description: 'The node''s zone setting.'}
        version: {type: string, description: 'The node''s release.'}
        grpc_address: {type: string, description: 'The advertised gRPC address.'}
        http_address: {type: string, description: 'The advertised HTTP address.'}
        peer_address: {type: string, description: 'The address at which other nodes reach this node.'}
        state: {enum: [ready, not_ready, draining, stopping, silent], description: 'The node''s state. A silent node has not reported for several seconds.'}
        reasons: {type: array, items: {type: string}, description: 'Reasons why the node is not ready, and problems with its shards.'}
        joined: {type: string, format: date-time, description: 'The time at which the node joined the cluster.'}
        started: {type: [string, 'null'], format: date-time, description: 'The time at which the node''s process started.'}
        heard: {type: [string, 'null'], format: date-time, description: 'The time of the node''s last health report.'}
        connected: {type: boolean, description: 'True if the responding node has a connection to this node.'}
        round_trip_seconds: {type: number, minimum: 0, description: 'The network round trip from the responding node.'}
        clock_offset_seconds: {type: number, description: 'How far this node''s clock is ahead of the responding node''s.'}
        disk_free_bytes: {type: integer, minimum: 0, description: 'The free space on the data volume.'}
        disk_floor_bytes: {type: integer, minimum: 0, description: 'The min_free_disk setting, below which appends fail.'}
        disk_total_bytes: {type: integer, minimum: 0, description: 'The size of the data volume. Omitted if it is unknown.'}
        memory_bytes: {type: integer, minimum: 0, description: 'The memory that the node''s process uses.'}
        append_latency_seconds: {type: number, minimum: 0, description: 'The mean latency of the successful appends that the node received in the last few seconds. Omitted if there were none.'}
        appends_per_second: {type: number, minimum: 0, description: 'Successful appends per second, averaged over the last few seconds.'}
        processors: {type: number, minimum: 0, description: 'CPU usage in cores, averaged over the last few seconds.'}
        feature: {type: integer, minimum: 0, description: 'The highest feature level that the node supports.'}
        replicas:
          description: 'The node''s replicas.'
          type: array
          items:
            type: object
            required: [shard, role, term, applied_index, lag_entries, leader]
            properties:
              shard: {type: integer, minimum: 0, description: 'The shard number, or 0 for the meta group.'}
              role: {enum: [leader, follower, candidate, learner], description: 'The replica''s role in its Raft group.'}
              term: {type: integer, minimum: 0, description: 'The current Raft term.'}
              applied_index: {type: integer, minimum: 0, description: 'The Raft index of the last applied entry.'}
              lag_entries: {type: integer, minimum: 0, description: 'The number of log entries by which the replica is behind.'}
              stopped: {type: string, description: 'The reason why the replica stopped.'}
              leader: {type: string, description: 'The node that this replica considers the leader. Empty if it knows of none.'}
    Shard:
      type: object
      required: [shard, factor, leader, preferred_leader, node_ids, created]
      properties:
        shard: {type: integer, minimum: 1, description: 'The shard number.'}
        factor: {type: integer, minimum: 1, description: 'The replication factor: the desired number of replicas, given enough nodes.'}
        leader: {type: string, description: 'The leader''s node ID. Empty if it is unknown.'}
        preferred_leader: {type: string, description: 'The node that leads the shard whenever it is able to.'}
        node_ids: {type: array, items: {type: string}, description: 'The nodes to which the replicas are assigned.'}
        created: {type: string, format: date-time, description: 'The time at which the shard was created.'}
    Readiness:
      type: object
      required: [ready, checks]
      properties:
        ready: {type: boolean, description: 'True if all checks pass.'}
        checks:
          description: 'The result of each check.'
          type: array
          items:
            type: object
            required: [name, ok]
            properties:
              name: {type: string, description: 'The check''s name, such as disk.'}
              ok: {type: boolean, description: 'True if the check passes.'}
              reason: {type: string, description: 'Why the check fails.'}
    Version:
      type: object
      required: [version, go, os, arch, node_id, cluster_id]
      properties:
        version: {type: string, description: 'The node''s release.'}
        commit: {type: string, description: 'The commit from which the binary was built.'}
        go: {type: string, description: 'The Go version with which the binary was built.'}
        os: {type: string, description: 'The operating system.'}
        arch: {type: string, description: 'The CPU architecture.'}
        node_id: {type: string, description: 'The node''s ID.'}
        cluster_id: {type: string, description: 'The cluster''s ID.'}
    Problem:
      type: object
      required: [type, title, status, detail, code]
      properties:
        type: {type: string, description: 'The URL of the error code''s documentation.'}
        title: {type: string, description: 'A summary of the error code.'}
        status: {type: integer, minimum: 400, maximum: 599, description: 'The HTTP status.'}
        detail: {type: string, description: 'The cause of the error and the remedy.'}
        code:
          description: 'The error code. Match this instead of the wording of detail.'
          enum: [invalid, unauthenticated, forbidden, not_found, gone, exists, conflict, rejected, too_large, busy, no_space, trimmed,
            no_leader, unavailable, unknown_outcome, corrupt, unsupported, internal]
        field: {type: string, description: 'The invalid body field, parameter or header.'}
        details: {type: object, additionalProperties: {type: string}, description: 'Machine-readable details, such as limit, max and actual_revision.'}
