openapi: 3.1.0
info:
  title: Gesta HTTP handler
  version: '1'
  description: |
    The API that a service implements to handle entity commands over HTTP. Gesta calls it with POST requests. The service
    is stateless: each request contains the latest known state and the events after it. Deciding and folding must be
    pure, because Gesta can send the same request twice. A response fails if it has a misspelling of a known member, such as
    rejection or onFailure, while the known member is absent and the value would change the outcome. Other unknown members
    are ignored and logged.
paths:
  /:
    post:
      operationId: decide
      summary: Fold the events, then decide each command on the state that the previous command produced
      description: Gesta sends the request to the configured URL, with the configured Authorization header.
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: '#/components/schemas/Request'}}}
      responses:
        '200':
          description: One decision per command, in order, or the state if want_state is set.
          content: {application/json: {schema: {$ref: '#/components/schemas/Answer'}}}
        '422':
          description: Rejects every command in the request.
          content: {application/json: {schema: {$ref: '#/components/schemas/Rejection'}}}
        '429': {description: 'Gesta resends every command after the number of seconds in Retry-After (default: 1).'}
        '503': {description: 'Same as 429.'}
        '502': {description: 'The service is unreachable. Callers receive the error unavailable, and nothing is written.'}
        '504': {description: 'Same as 502.'}
        default: {description: 'The request failed. Callers receive the error internal, and nothing is written. Redirects are not followed.'}
components:
  schemas:
    Data:
      type: object
      description: A payload. JSON is in data, and any other content is in data_base64.
      properties:
        content_type: {type: string, description: 'Defaults to application/json.'}
        data: {}
        data_base64: {type: string}
    Request:
      type: object
      required: [kind, key, revision, events, commands]
      properties:
        kind: {type: string}
        key: {type: string}
        revision: {type: integer, description: 'The stream revision at which to decide the commands. 0 means that the entity has no state yet.'}
        state: {$ref: '#/components/schemas/State', description: 'The state to start from. If absent, start without a state.'}
        events: {type: array, items: {$ref: '#/components/schemas/Recorded'}, description: 'The events to fold into the state, in order.'}
        commands: {type: array, items: {$ref: '#/components/schemas/Command'}}
        want_state: {type: boolean, description: 'If true, return the state at revision. The request then has no commands.'}
        state_at: {type: integer, description: 'The first decision that reaches or passes this revision must include the state. If 0 or absent, the state is optional.'}
        every_state:
          type: boolean
          description: 'If true, Gesta stores a snapshot after each event. Every decision with events should include state and earlier_states.'
    State:
      allOf: [{$ref: '#/components/schemas/Data'}]
      type: object
      properties:
        type: {type: string, description: 'The state type that is configured for the entity kind.'}
        version: {type: integer}
        revision: {type: integer, description: 'The revision of the last event that the state includes. Optional in responses.'}
    Recorded:
      allOf: [{$ref: '#/components/schemas/Data'}]
      type: object
      required: [revision, type, schema_version, recorded_time]
      properties:
        revision: {type: integer}
        id: {type: string}
        type: {type: string}
        schema_version: {type: integer}
        recorded_time: {type: string, format: date-time}
        metadata: {type: object, additionalProperties: {type: string}}
    Command:
      allOf: [{$ref: '#/components/schemas/Data'}]
      type: object
      required: [id, name, received]
      properties:
        id: {type: string}
        name: {type: string}
        type: {type: string, description: 'The type name of the command data.'}
        metadata: {type: object, additionalProperties: {type: string}}
        return_state: {type: boolean, description: 'If true and the command is accepted, the decision must include the state.'}
        received: {type: string, format: date-time, description: 'The time at which Gesta received the command. Use it as the current time when deciding.'}
    Answer:
      type: object
      properties:
        decisions: {type: array, items: {$ref: '#/components/schemas/Decision'}}
        state: {$ref: '#/components/schemas/State'}
    Decision:
      type: object
      description: An acceptance has any of events, actions, reply, state and delete. Any other decision has one of reject, retry and failure.
      properties:
        events: {type: array, items: {$ref: '#/components/schemas/Event'}}
        reply: {$ref: '#/components/schemas/Reply'}
        state: {$ref: '#/components/schemas/State', description: 'The state after the events.'}
        earlier_states:
          type: array
          items: {$ref: '#/components/schemas/State'}
          description: 'The state after each event except the last, if every_state is set.'
        actions:
          type: array
          maxItems: 100
          items: {$ref: '#/components/schemas/Action'}
          description: 'Commands to send, and timers to set or cancel. They require at least one event, or delete.'
        delete: {type: boolean, description: 'If true, Gesta deletes the entity by writing a tombstone after the events.'}
        reject: {$ref: '#/components/schemas/Rejection'}
        retry: {$ref: '#/components/schemas/Retry'}
        failure: {type: string, description: 'The reason that the handler failed. The caller receives the error internal.'}
    Event:
      allOf: [{$ref: '#/components/schemas/Data'}]
      type: object
      required: [type]
      properties:
        id: {type: string, description: 'Derived from the command ID by default.'}
        type: {type: string}
        schema_version: {type: integer}
        metadata: {type: object, additionalProperties: {type: string}}
        tags: {type: array, items: {type: string}}
    Action:
      type: object
      description: An action has either send or cancel. An action with a name or a time is a timer.
      properties:
        name: {type: string, description: 'The name by which a later action can replace or cancel the timer: up to 256 bytes.'}
        send: {$ref: '#/components/schemas/Send'}
        cancel: {type: boolean, description: 'If true, Gesta cancels the timer with this name, if there is one.'}
    Send:
      allOf: [{$ref: '#/components/schemas/Data'}]
      type: object
      description: A command for an entity, with up to 64 KiB of data.
      required: [command]
      properties:
        kind: {type: string, description: 'The kind of the target, which must be listed in sends. Without kind and key, the target is the deciding entity.'}
        key: {type: string}
        command: {type: string}
        type: {type: string, description: 'The type name of the command data.'}
        at: {type: string, format: date-time, description: 'When to send the command. By default, it is sent immediately.'}
        metadata: {type: object, additionalProperties: {type: string}}
        on_failure: {type: string, description: 'The command that the deciding entity receives if this one is rejected or abandoned, or if its target has been deleted.'}
    Reply:
      allOf: [{$ref: '#/components/schemas/Data'}]
      type: object
      properties:
        type: {type: string}
    Rejection:
      type: object
      required: [code]
      properties:
        code: {type: string, description: 'A machine-readable code, such as insufficient_funds. For a malformed command, use the code invalid and set details.field. The caller then receives the error invalid.'}
        message: {type: string, description: 'A human-readable explanation.'}
        details: {type: object, additionalProperties: {type: string}}
    Retry:
      type: object
      properties:
        after_ms: {type: integer, description: 'The delay before the retry, from 1 to 60,000 milliseconds.'}
        message: {type: string}
