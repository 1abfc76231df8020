# Served at /openapi.yaml; a test holds it to the table of routes.
openapi: 3.1.0
info:
  title: Kafka Connect REST API of Troupe
  version: 4.4.0
  license:
    name: Apache-2.0
    identifier: Apache-2.0
  description: The REST interface of Kafka Connect 4.4. Every path also answers HEAD where it has GET, and OPTIONS; a slash at its end means nothing. Unknown
    paths are answered 404, methods that a path lacks 405, both with the body of all errors.
servers:
- url: http://localhost:8083
security:
- {}
- basic: []
- bearer: []
tags:
- name: connectors
- name: plugins
- name: worker
- name: admin
  description: Served on admin.listeners where that is set.
- name: cluster
  description: What only a cluster of nodes has; 404 in standalone and dev mode.
- name: internal
paths:
  /:
    get:
      operationId: getServer
      tags:
      - worker
      summary: The worker's version and the id of its Kafka cluster
      responses:
        '200':
          description: The worker is up.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ServerInfo'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /health:
    get:
      operationId: getHealth
      tags:
      - worker
      summary: Whether the worker can handle requests (KIP-1017)
      description: For liveness probes. During an outage of Kafka the status stays healthy, and the message describes the standstill.
      responses:
        '200':
          description: healthy
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Health'
        '500':
          description: 'unhealthy: the worker did not answer within 10 s'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Health'
        '503':
          description: starting
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Health'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
  /health/ready:
    get:
      operationId: getReadiness
      tags:
      - worker
      summary: Whether the worker can move records
      description: For readiness probes. A node of a cluster is ready while it is healthy, has a lease, and Kafka can do transactions.
      responses:
        '200':
          description: ready
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Readiness'
        '503':
          description: not ready
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Readiness'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
  /connectors:
    get:
      operationId: listConnectors
      tags:
      - connectors
      summary: The names of all connectors, or their status, configuration and numbers
      parameters:
      - name: expand
        in: query
        description: '`status`, `info`, `metrics` and `health`; may be given several times. Other values are ignored.'
        schema:
          type: array
          items:
            type: string
        style: form
        explode: true
      responses:
        '200':
          description: Names without `expand`, else an object by name. A connector without a status yet is left out of `expand=status`, unless `health` is requested too.
          content:
            application/json:
              schema:
                oneOf:
                - type: array
                  items:
                    type: string
                - type: object
                  additionalProperties:
                    $ref: '#/components/schemas/Expanded'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: createConnector
      tags:
      - connectors
      summary: Create a connector
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/CreateConnector'
            example:
              name: app-log
              config:
                connector.class: org.apache.kafka.connect.file.FileStreamSourceConnector
                tasks.max: '1'
                file: /var/log/app.log
                topic: app-log
      responses:
        '201':
          description: Created. In standalone mode the tasks have been made.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ConnectorInfo'
          headers:
            Location:
              description: The address of the connector.
              schema:
                type: string
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '409':
          $ref: '#/components/responses/Conflict'
        '413':
          $ref: '#/components/responses/TooLarge'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getConnector
      tags:
      - connectors
      summary: A connector's configuration and tasks
      parameters:
      - name: export
        in: query
        description: Marks the request as an export in the audit log. The response is the same.
        schema:
          type: boolean
          default: false
      responses:
        '200':
          description: The configuration is as it was given; references to config providers are not resolved.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ConnectorInfo'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: deleteConnector
      tags:
      - connectors
      summary: Delete a connector
      responses:
        '204':
          description: Deleted. Its offsets and consumer group stay.
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/config:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getConfig
      tags:
      - connectors
      summary: A connector's configuration
      responses:
        '200':
          description: As it was given.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Config'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
    put:
      operationId: putConfig
      tags:
      - connectors
      summary: Create a connector or replace its configuration
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ConfigInput'
            example:
              connector.class: org.apache.kafka.connect.file.FileStreamSourceConnector
              tasks.max: '1'
              file: /var/log/app.log
              topic: app-log
      responses:
        '200':
          description: Replaced.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ConnectorInfo'
        '201':
          description: Created.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ConnectorInfo'
          headers:
            Location:
              description: The address of the connector.
              schema:
                type: string
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '413':
          $ref: '#/components/responses/TooLarge'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
    patch:
      operationId: patchConfig
      tags:
      - connectors
      summary: Change some settings (KIP-477)
      description: A null value removes a setting. The result is validated as a whole.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ConfigInput'
            example:
              tasks.max: '2'
              errors.tolerance: null
      responses:
        '200':
          description: Changed.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ConnectorInfo'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '413':
          $ref: '#/components/responses/TooLarge'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/status:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getStatus
      tags:
      - connectors
      summary: The states of a connector and its tasks
      parameters:
      - name: expand
        in: query
        description: With `rollout`, the response also reports which states describe the stored configuration.
        schema:
          type: string
          enum:
          - rollout
      responses:
        '200':
          description: Tasks are sorted by number.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ConnectorStatus'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/restart:
    parameters:
    - $ref: '#/components/parameters/connector'
    post:
      operationId: restartConnector
      tags:
      - connectors
      summary: Restart a connector, or it and its tasks (KIP-745)
      parameters:
      - name: includeTasks
        in: query
        description: Restart the tasks too.
        schema:
          type: boolean
          default: false
      - name: onlyFailed
        in: query
        description: Restart only what is FAILED.
        schema:
          type: boolean
          default: false
      responses:
        '202':
          description: 'With a flag: what is restarted shows RESTARTING.'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ConnectorStatus'
        '204':
          description: 'Without flags: the connector has been restarted, its tasks have not.'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/stop:
    parameters:
    - $ref: '#/components/parameters/connector'
    put:
      operationId: stopConnector
      tags:
      - connectors
      summary: Stop a connector and take its tasks away (KIP-875)
      responses:
        '204':
          description: Stopping.
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/pause:
    parameters:
    - $ref: '#/components/parameters/connector'
    put:
      operationId: pauseConnector
      tags:
      - connectors
      summary: Pause a connector and its tasks
      responses:
        '202':
          description: Pausing.
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/resume:
    parameters:
    - $ref: '#/components/parameters/connector'
    put:
      operationId: resumeConnector
      tags:
      - connectors
      summary: Resume a connector that is paused or stopped
      responses:
        '202':
          description: Resuming.
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/tasks:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getTasks
      tags:
      - connectors
      summary: The tasks with their configurations
      responses:
        '200':
          description: References to config providers are not resolved.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/TaskInfo'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: putTaskConfigs
      tags:
      - internal
      summary: Between the nodes of a cluster
      description: 'The node that runs a connector''s instance gives the leader the configurations of its tasks so (KIP-507). The request is signed with
        the session key, in the headers X-Connect-Authorization and X-Connect-Request-Signature-Algorithm of Kafka Connect and in X-Troupe-Request and
        X-Troupe-Signature, which bind the signature to the method, the path and the time. Refused where there is no cluster.'
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: array
              items:
                $ref: '#/components/schemas/Config'
      responses:
        '204':
          description: Taken.
        '400':
          $ref: '#/components/responses/BadRequest'
        '403':
          $ref: '#/components/responses/Forbidden'
        '409':
          $ref: '#/components/responses/NotHere'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '413':
          $ref: '#/components/responses/TooLarge'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/fence:
    parameters:
    - $ref: '#/components/parameters/connector'
    put:
      operationId: fence
      tags:
      - internal
      summary: Between Kafka Connect workers; refused here
      description: 'No node sends it: the leader fences by itself. Without a signature it is answered 400, with one 403.'
      responses:
        '400':
          $ref: '#/components/responses/BadRequest'
        '403':
          $ref: '#/components/responses/Forbidden'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/tasks/{task}/status:
    parameters:
    - $ref: '#/components/parameters/connector'
    - $ref: '#/components/parameters/task'
    get:
      operationId: getTaskStatus
      tags:
      - connectors
      summary: The state of one task
      responses:
        '200':
          description: What was asked for.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/TaskStatus'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/tasks/{task}/restart:
    parameters:
    - $ref: '#/components/parameters/connector'
    - $ref: '#/components/parameters/task'
    post:
      operationId: restartTask
      tags:
      - connectors
      summary: Restart one task
      responses:
        '204':
          description: Restarting.
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/lag:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getLag
      parameters:
      - name: at
        in: query
        description: earliest, latest or a time as RFC 3339. Each partition of a sink then has the offset of that time in `at`.
        schema:
          type: string
      tags:
      - connectors
      summary: How far a connector is behind
      description: A sink's position is what is committed, so that it is there too while the connector is stopped. A partition without a committed offset counts from its start.
      responses:
        '200':
          description: For a sink by partition, for a source the age of its newest record.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Lag'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/series:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getSeries
      tags:
      - connectors
      summary: Throughput, lag and errors of a connector in the last hour
      description: 240 values of 15 seconds each, with marks for restarts and configuration changes.
      responses:
        '200':
          description: The series.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Series'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/history:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getHistory
      tags:
      - connectors
      summary: The last 20 configurations of a connector
      description: Newest first, also after the connector was deleted. The status is 503 if the worker runs without history.
      responses:
        '200':
          description: The revisions.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/History'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /series:
    get:
      operationId: getSparklines
      tags:
      - connectors
      summary: Recent throughput of all connectors
      description: At most 30 values for each connector. A connector without a known value is omitted.
      parameters:
      - name: minutes
        in: query
        description: How far back the series reach.
        schema:
          type: integer
          minimum: 1
          maximum: 60
          default: 15
      responses:
        '200':
          description: The series by connector.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Sparklines'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /flow:
    get:
      operationId: getFlow
      tags:
      - connectors
      summary: The graph of connectors and topics
      description: Sources, topics, sinks and dead letter queues, with current rates and lag.
      responses:
        '200':
          description: The graph.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Flow'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /cluster/instances:
    get:
      operationId: getOwnInstances
      tags:
      - internal
      summary: Between the nodes of a cluster
      description: Returns the advice for this node's connector instances that have failed or wait. The request must be signed.
      responses:
        '200':
          description: One object for each instance, with connector, worker_id, state, text and advice.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
        '400':
          $ref: '#/components/responses/BadRequest'
        '403':
          $ref: '#/components/responses/Forbidden'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /cluster/series:
    get:
      operationId: getSeriesSince
      tags:
      - internal
      summary: Between the nodes of a cluster
      description: Returns the samples that the calling node lacks. The request must be signed.
      parameters:
      - name: have
        in: query
        required: true
        description: A JSON object with the last step that the caller has of each origin.
        schema:
          type: string
      responses:
        '200':
          description: The missing samples, by the process that took them.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/SeriesDeltas'
        '400':
          $ref: '#/components/responses/BadRequest'
        '403':
          $ref: '#/components/responses/Forbidden'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/audit:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getAudit
      tags:
      - connectors
      summary: What became of the records of a connector
      description: The account of each partition of a source or sink up to its stored offset. It goes on over restarts and moves, and begins anew when a user or Kafka Connect sets the offset.
      responses:
        '200':
          description: The sums, and each partition.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Audit'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/events:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getEvents
      tags:
      - connectors
      summary: What has happened to a connector
      description: Changes of state, moves to other nodes, and what somebody has asked for. A node that was restarted knows what the internal topics still have.
      responses:
        '200':
          description: The last 200 events, the latest first.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Event'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/tap:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: tapConnector
      tags: [connectors]
      summary: Samples of records, after each stage
      description: Tasks take samples for 5 s after each request. Ask again, and leave out the ids that you know.
      parameters:
      - name: unmask
        in: query
        schema: {type: boolean}
        description: Show the real values. The audit log records it. The default is true only in troupe dev.
      responses:
        '200':
          description: The last 20 of each task.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/Tapped'}
        '404': {$ref: '#/components/responses/NotFound'}
  /connectors/{connector}/explain:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: explainConnector
      tags:
      - connectors
      summary: Why a connector does not move, in plain words
      responses:
        '200':
          description: What holds it up, the worst first; no reasons when nothing does.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Explanation'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/dlq:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getDeadLetters
      tags:
      - connectors
      summary: The dead letters of a connector
      description: The records of its dead letter queue, the newest first. Values are masked, and field names are kept, unless the connector has errors.deadletterqueue.preview=text.
      parameters:
      - name: limit
        in: query
        description: How many at most.
        schema:
          type: integer
          minimum: 1
          maximum: 500
          default: 20
      - name: before
        in: query
        description: What the page before has as `next`.
        schema:
          type: string
      - name: task
        in: query
        description: Only those of a task.
        schema:
          type: integer
      - name: stage
        in: query
        description: Only those that failed there, such as VALUE_CONVERTER, TRANSFORMATION or TASK_PUT.
        schema:
          type: string
      - name: all
        in: query
        description: Also those that were replayed or discarded.
        schema:
          type: boolean
          default: false
      responses:
        '200':
          description: A page. One that was filtered may have fewer letters than the limit although older ones follow.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DeadLetters'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/dlq/replay:
    parameters:
    - $ref: '#/components/parameters/connector'
    post:
      operationId: replayDeadLetters
      tags:
      - connectors
      summary: Send dead letters through the connector's pipeline again
      description: With the configuration of today, and never to the topic that the records are from. A letter that was replayed does not come a second time. The connector's first task pauses meanwhile. A request begins with letters for 30 seconds; `next` of its answer asks for the rest.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ReplayRequest'
      responses:
        '200':
          description: What came of them.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ReplayAnswer'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '409':
          $ref: '#/components/responses/Conflict'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/dlq/discard:
    parameters:
    - $ref: '#/components/parameters/connector'
    post:
      operationId: discardDeadLetters
      tags:
      - connectors
      summary: Give up dead-letter records
      description: A discarded record no longer awaits replay, and is never replayed. It stays in the topic. The connector may be in any state. A request reads the queue for 30 seconds; `next` of its response continues it.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/DiscardRequest'
      responses:
        '200':
          description: The number of discarded records.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/DiscardResult'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '409':
          $ref: '#/components/responses/Conflict'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/findings:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getFindings
      tags:
      - connectors
      summary: The losses and risks of a connector
      description: A loss makes the health INCOMPLETE until it is cured or dismissed. A risk disappears with its cause.
      responses:
        '200':
          description: At most 100 findings, and one with the code more_findings that counts the others.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Findings'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: importFindings
      tags:
      - connectors
      summary: Restore the losses and dismissals of a backup
      description: Risks, and losses that the connector already has, are ignored.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Findings'
      responses:
        '200':
          description: They are stored.
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/findings/dismiss:
    parameters:
    - $ref: '#/components/parameters/connector'
    post:
      operationId: dismissFindings
      tags:
      - connectors
      summary: Dismiss findings, or undo a dismissal
      description: Nothing is changed unless every ID is known.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/DismissRequest'
      responses:
        '200':
          description: The findings that were dismissed, and the dismissals that were stored or removed.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Findings'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/signals:
    parameters:
    - $ref: '#/components/parameters/connector'
    post:
      operationId: sendSignal
      tags:
      - connectors
      summary: Start, pause, resume or stop a snapshot of a change data capture connector
      description: The node that runs the task delivers the signal. The request succeeds once the task has stored it in its offset. After a 500 the signal may or may not take effect. Members of `data` other than `type`, `data-collections` and `message` need the role editor.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/Signal'
      responses:
        '200':
          description: The task has accepted the signal.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/SignalResponse'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '409':
          $ref: '#/components/responses/Conflict'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/verify:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getVerification
      tags:
      - connectors
      summary: The current or last comparison of a sink's copy with its source
      parameters:
      - name: rows
        in: query
        description: Include `rows` and `error`. This needs the role operator on the sink and its sources, and is audited.
        schema:
          type: boolean
      responses:
        '200':
          description: The progress or the result.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Verification'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
    post:
      operationId: startVerification
      tags:
      - connectors
      summary: Compare a sink's copy with its source, and optionally repair it
      description: Needs the role operator on the sink and its sources, or editor for a repair. A pipeline that cannot be verified gets a 400 with the reason. The run replaces a scheduled one.
      requestBody:
        content:
          application/json:
            schema:
              type: object
              properties:
                tables: {type: array, items: {type: string}, description: Source tables or targets; by default all.}
                repair: {type: boolean}
                force: {type: boolean, description: Let the repair delete more than a tenth of a table.}
      responses:
        '202':
          description: The run has started.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Verification'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '409':
          $ref: '#/components/responses/Conflict'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: cancelVerification
      tags:
      - connectors
      summary: Cancel the comparison
      responses:
        '204':
          description: No run is in progress.
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/remainders:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getRemainders
      tags:
      - connectors
      summary: The objects that a connector's deletion leaves in its database
      responses:
        '200':
          description: The replication slot and the publication of a PostgreSQL capture; empty for other connectors.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Remainders'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: dropRemainders
      tags:
      - connectors
      summary: Drop a stopped connector's objects from its database, unless another reader needs them
      responses:
        '200':
          description: The replication slot and the publication of a PostgreSQL capture; empty for other connectors.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Remainders'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '409':
          $ref: '#/components/responses/Conflict'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/topics:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getTopics
      tags:
      - connectors
      summary: The topics that a connector has used (KIP-558)
      responses:
        '200':
          description: By the connector's name. A connector that does not exist has none.
          content:
            application/json:
              schema:
                type: object
                additionalProperties:
                  type: object
                  required:
                  - topics
                  properties:
                    topics:
                      type: array
                      items:
                        type: string
        '400':
          $ref: '#/components/responses/BadRequest'
        '403':
          $ref: '#/components/responses/Forbidden'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/topics/reset:
    parameters:
    - $ref: '#/components/parameters/connector'
    put:
      operationId: resetTopics
      tags:
      - connectors
      summary: Forget the topics that a connector has used
      responses:
        '202':
          description: Forgotten.
        '400':
          $ref: '#/components/responses/BadRequest'
        '403':
          $ref: '#/components/responses/Forbidden'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/offsets:
    parameters:
    - $ref: '#/components/parameters/connector'
    get:
      operationId: getOffsets
      tags:
      - connectors
      summary: A connector's offsets (KIP-875)
      responses:
        '200':
          description: In any state of the connector.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Offsets'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
    patch:
      operationId: alterOffsets
      tags:
      - connectors
      summary: Change offsets of a stopped connector
      description: A null offset removes that of its partition. The connector must be STOPPED.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/OffsetsInput'
            example:
              offsets:
              - partition:
                  filename: /var/log/app.log
                offset:
                  position: 0
      responses:
        '200':
          description: Changed.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Message'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '413':
          $ref: '#/components/responses/TooLarge'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
    delete:
      operationId: resetOffsets
      tags:
      - connectors
      summary: Remove all offsets of a stopped connector
      responses:
        '200':
          description: Removed.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Message'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connector-plugins:
    get:
      operationId: listPlugins
      tags:
      - plugins
      summary: The plugins
      parameters:
      - name: connectorsOnly
        in: query
        description: false lists transforms, predicates and converters too.
        schema:
          type: boolean
          default: true
      responses:
        '200':
          description: Sinks, sources, then the other kinds.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Plugin'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connector-plugins/{plugin}/config:
    parameters:
    - $ref: '#/components/parameters/plugin'
    get:
      operationId: getPluginConfig
      tags:
      - plugins
      summary: The settings of a plugin (KIP-769)
      parameters:
      - name: version
        in: query
        description: A version range as Maven writes it, or `latest` (KIP-891).
        schema:
          type: string
      responses:
        '200':
          description: What was asked for.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/Key'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connector-plugins/{plugin}/config/validate:
    parameters:
    - $ref: '#/components/parameters/plugin'
    put:
      operationId: validate
      tags:
      - plugins
      summary: Validate a configuration
      description: References to config providers are resolved; values of PASSWORD settings are hidden.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ConfigInput'
            example:
              connector.class: FileStreamSource
              topic: t
      responses:
        '200':
          description: 'The configuration may well be wrong: see error_count.'
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Validation'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '413':
          $ref: '#/components/responses/TooLarge'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /plugins:
    get:
      operationId: summarizePlugins
      tags:
      - plugins
      summary: Each plugin once, with a description
      responses:
        '200':
          description: Sinks, sources, then the other kinds.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/PluginSummary'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /copies:
    post:
      operationId: startCopy
      tags:
      - connectors
      summary: Create or extend the tables and connectors of a database copy
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/CopyRequest'
      responses:
        '200':
          description: The plan that was applied.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/CopyPlan'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '409':
          $ref: '#/components/responses/Conflict'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/mirror:
    parameters:
    - {name: connector, in: path, required: true, schema: {type: string}}
    get:
      operationId: getMirror
      tags:
      - connectors
      summary: The lag, gaps and consumer groups of a MirrorSourceConnector
      responses:
        '200':
          description: The state of both clusters.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/MirrorStatus'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /connectors/{connector}/mirror/cutover:
    parameters:
    - {name: connector, in: path, required: true, schema: {type: string}}
    post:
      operationId: cutOverMirror
      tags:
      - connectors
      summary: Try once to move consumer groups to the target cluster
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                groups: {type: array, items: {type: string}, description: Move only these groups while the copy continues.}
                dry_run: {type: boolean}
                force: {type: boolean, description: 'Accept gaps, approximate offsets and an unreachable source.'}
      responses:
        '200':
          description: Nothing is committed if there are `problems` or `waiting` entries. After a commit, the client stops the connectors in `stop`.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/MirrorCutover'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /mirror/flows:
    get:
      operationId: getMirrorFlows
      tags:
      - connectors
      summary: The REST port of each flow of troupe mirror run
      responses:
        '200':
          description: Ports by flow. Other workers have none.
          content:
            application/json:
              schema:
                {type: object, additionalProperties: {type: integer}}
        '406':
          $ref: '#/components/responses/NotAcceptable'
  /copies/plan:
    post:
      operationId: planCopy
      tags:
      - connectors
      summary: Check both servers of a database copy, and change nothing
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/CopyRequest'
      responses:
        '200':
          description: The plan, with any problems.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/CopyPlan'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '409':
          $ref: '#/components/responses/Conflict'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /copies/{copy}/progress:
    parameters:
    - {name: copy, in: path, required: true, schema: {type: string}}
    get:
      operationId: getCopyProgress
      tags:
      - connectors
      summary: The position of each table of a database copy
      responses:
        '200':
          description: A table's snapshot is in the target when `written` has reached the `sent` of a response in which `read` was true.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/CopyProgress'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /topics:
    get:
      operationId: listTopics
      tags: [connectors]
      summary: The topics that the user's connectors may use
      responses:
        '200':
          description: The sorted names, without internal topics.
          content:
            application/json:
              schema: {type: array, items: {type: string}}
        '500': {$ref: '#/components/responses/Failure'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /topics/{topic}/records:
    parameters:
    - {name: topic, in: path, required: true, schema: {type: string}}
    get:
      operationId: readRecords
      tags: [connectors]
      summary: Decoded records of a topic
      description: The newest committed records, or those from one of offset, time and cursor. The audit log records it.
      parameters:
      - {name: limit, in: query, schema: {type: integer, default: 20, minimum: 1, maximum: 200}}
      - {name: partition, in: query, schema: {type: integer}}
      - {name: offset, in: query, schema: {type: integer}, description: The first offset in each partition.}
      - {name: time, in: query, schema: {type: string, format: date-time}}
      - {name: cursor, in: query, schema: {type: string}, description: The value of next in a response.}
      responses:
        '200':
          description: The records, oldest first.
          content:
            application/json:
              schema: {$ref: '#/components/schemas/RecordPage'}
        '400': {$ref: '#/components/responses/BadRequest'}
        '404': {$ref: '#/components/responses/NotFound'}
        '500': {$ref: '#/components/responses/Failure'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /cluster/usage:
    get:
      operationId: getUsage
      tags: [cluster]
      summary: The CPU and memory of each node's process
      parameters:
      - {name: local, in: query, schema: {type: boolean}, description: Report only this node.}
      responses:
        '200':
          description: The nodes that have responded. A worker without a cluster has an empty id.
          content:
            application/json:
              schema:
                type: array
                items:
                  properties:
                    node: {type: string}
                    cpu_percent: {type: number, description: 100 is one core.}
                    cores: {type: integer}
                    memory_bytes: {type: integer, description: Resident memory.}
        '500': {$ref: '#/components/responses/Failure'}
        '503': {$ref: '#/components/responses/Unavailable'}
  /config/tables:
    post:
      operationId: listTables
      tags: [plugins]
      summary: The tables that a change data capture could select
      description: Only the class and the settings of the connection must be complete. Stores nothing.
      requestBody:
        required: true
        content:
          application/json:
            schema: {type: object, additionalProperties: {type: string}}
      responses:
        '200':
          description: Each table, with the pattern that selects it.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: object
                  properties:
                    name: {type: string}
                    value: {type: string}
        '400': {$ref: '#/components/responses/BadRequest'}
  /config/check:
    post:
      operationId: checkConfig
      tags:
      - plugins
      summary: The errors and warnings of a configuration
      description: Stores nothing. References to config providers are resolved.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              $ref: '#/components/schemas/ConfigInput'
            example:
              name: rows
              connector.class: FileStreamSource
              topic: t
      responses:
        '200':
          description: The worker accepts the configuration if errors is empty.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/ConfigCheck'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '413':
          $ref: '#/components/responses/TooLarge'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /admin/loggers:
    get:
      operationId: listLoggers
      tags:
      - admin
      summary: The levels of the log
      responses:
        '200':
          description: By logger.
          content:
            application/json:
              schema:
                type: object
                additionalProperties:
                  $ref: '#/components/schemas/LoggerLevel'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /admin/loggers/{logger}:
    parameters:
    - $ref: '#/components/parameters/logger'
    get:
      operationId: getLogger
      tags:
      - admin
      summary: The level of one logger
      responses:
        '200':
          description: What was asked for.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/LoggerLevel'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
    put:
      operationId: setLogger
      tags:
      - admin
      summary: Change a level (KIP-495, KIP-976)
      parameters:
      - name: scope
        in: query
        description: '`cluster` changes the level on every worker.'
        schema:
          type: string
          default: worker
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              required:
              - level
              properties:
                level:
                  type: string
                  description: OFF, FATAL, ERROR, WARN, INFO, DEBUG, TRACE or ALL, in any case.
            example:
              level: DEBUG
      responses:
        '200':
          description: The loggers whose level has changed, sorted.
          content:
            application/json:
              schema:
                type: array
                items:
                  type: string
        '204':
          description: With scope=cluster.
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '413':
          $ref: '#/components/responses/TooLarge'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /cluster:
    get:
      operationId: getCluster
      tags:
      - cluster
      summary: Who is there, who leads, what runs where and why
      description: As the node that answers sees it. 404 where there is no cluster.
      parameters:
      - name: units
        in: query
        description: '`false` leaves out `units`, the part that grows with the cluster.'
        schema:
          type: boolean
          default: true
      - name: wait
        in: query
        description: '`false` responds without waiting up to 250 ms for a probe of the other nodes.'
        schema:
          type: boolean
          default: true
      - name: connector
        in: query
        description: Only the units and moves of this connector.
        schema:
          type: string
      responses:
        '200':
          description: The view of this node.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/Cluster'
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /cluster/tasks:
    get:
      operationId: getOwnTasks
      tags:
      - cluster
      summary: What the node that answers knows of its tasks
      parameters:
      - name: connector
        in: query
        description: Only the tasks of this connector.
        schema:
          type: string
      responses:
        '200':
          description: One object a task. Standalone workers answer too.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/TaskReport'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /login:
    get:
      operationId: beginLogin
      tags: [worker]
      summary: Start a browser's login at the OIDC provider
      parameters:
      - {name: view, in: query, description: The URL fragment of the web UI to return to., schema: {type: string}}
      responses:
        '302': {description: To the provider.}
        '404': {description: The worker has no single sign-on.}
        '503': {description: The provider is unavailable.}
  /login/callback:
    get:
      operationId: finishLogin
      tags: [worker]
      summary: The redirect URI of the OIDC client
      responses:
        '302': {description: 'To the web UI, with the session cookie.'}
        '401': {description: The login failed.}
        '404': {description: The worker has no single sign-on.}
  /logout:
    post:
      operationId: logout
      tags: [worker]
      summary: End the session of the request's cookie on all nodes
      responses:
        '204': {description: The request no longer has a session.}
        '404': {description: The worker has no single sign-on.}
  /password-login:
    get:
      operationId: passwordLogin
      tags: [worker]
      summary: Make a browser ask for a password, although the worker has single sign-on
      responses:
        '302': {description: To the web UI.}
  /whoami:
    get:
      operationId: getIdentity
      tags: [worker]
      summary: The user of this request and its roles
      responses:
        '200':
          description: Without roles, every user is an admin.
          content:
            application/json:
              schema:
                type: object
                required: [user, method, roles, grants]
                properties:
                  user: {type: string}
                  method: {type: string, enum: [password, token, oidc, session, none]}
                  roles: {type: boolean, description: Whether roles are on.}
                  grants:
                    type: array
                    items:
                      type: object
                      required: [role, connectors]
                      properties:
                        role: {type: string, enum: [viewer, operator, editor, admin]}
                        connectors:
                          type: array
                          description: Name patterns, in which * matches any text and ? one character.
                          items: {type: string}
                        topics:
                          type: array
                          description: Topic patterns; absent if the role covers all topics.
                          items: {type: string}
  /errors:
    get:
      operationId: getErrors
      tags: [connectors]
      summary: What went wrong in the last day
      responses:
        '200':
          description: One object for each connector and cause.
          content:
            application/json:
              schema: {type: array, items: {$ref: '#/components/schemas/RecentError'}}
  /events:
    get:
      operationId: followEvents
      tags: [connectors]
      summary: The events of all connectors from now on
      responses:
        '200':
          description: Server-sent events with an Event each, and one named alive every 3 s.
          content: {text/event-stream: {}}
  /ui:
    get:
      operationId: getPage
      tags: [worker]
      summary: The page, if rest.ui.enable is true
      responses:
        '302': {description: To /ui/.}
  /ui/{file}:
    parameters:
    - {name: file, in: path, required: true, schema: {type: string}}
    get:
      operationId: getPageFile
      tags: [worker]
      summary: A file of the page
      responses:
        '200': {description: The file.}
  /ui/{folder}/{file}:
    parameters:
    - {name: folder, in: path, required: true, schema: {type: string}}
    - {name: file, in: path, required: true, schema: {type: string}}
    get:
      operationId: getPageFolderFile
      tags: [worker]
      summary: A file in a folder of the web UI
      responses:
        '200': {description: The file.}
  /cluster/logs:
    get:
      operationId: getClusterLogs
      tags: [worker]
      summary: The log lines of all nodes
      description: The newest 1,000 lines of GET /logs on all nodes. It also works on a standalone worker.
      parameters:
      - {name: after, in: query, description: Only lines after this time., schema: {type: string, format: date-time}}
      - {name: level, in: query, description: Only lines from this level on., schema: {type: string, default: INFO}}
      - {name: connector, in: query, description: Only lines of this connector., schema: {type: string}}
      responses:
        '200':
          description: The lines, oldest first, and the nodes that did not respond within 2 seconds.
          content:
            application/json:
              schema:
                type: object
                required: [lines, silent_nodes]
                properties:
                  lines: {type: array, items: {$ref: '#/components/schemas/LogLine'}}
                  silent_nodes: {type: array, items: {type: string}}
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
  /logs:
    get:
      operationId: getLogs
      tags:
      - worker
      summary: What the node that answers has logged
      description: The last 2 MB, without the lines about requests.
      parameters:
      - name: after
        in: query
        description: Only what was logged after this time, as RFC 3339.
        schema:
          type: string
          format: date-time
      - name: level
        in: query
        description: Only lines from this level on.
        schema:
          type: string
          default: INFO
      - name: connector
        in: query
        description: Only lines of this connector.
        schema:
          type: string
      responses:
        '200':
          description: The latest last.
          content:
            application/json:
              schema:
                type: array
                items:
                  $ref: '#/components/schemas/LogLine'
        '400':
          $ref: '#/components/responses/BadRequest'
        '406':
          $ref: '#/components/responses/NotAcceptable'
  /cluster/signals:
    post:
      operationId: deliverSignal
      tags:
      - internal
      summary: Between the nodes of a cluster
      description: A node that verifies a copy sends a signal to a source task on this node. Signed as POST of tasks.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                connector: {type: string}
                task: {type: integer}
                signal: {type: object}
      responses:
        '200':
          description: The task has finished the signal, unless the response has `pending`.
          content:
            application/json:
              schema:
                $ref: '#/components/schemas/SignalResponse'
        '400':
          $ref: '#/components/responses/BadRequest'
        '403':
          $ref: '#/components/responses/Forbidden'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '409':
          $ref: '#/components/responses/Conflict'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /cluster/acks:
    post:
      operationId: acknowledge
      tags:
      - internal
      summary: Between the nodes of a cluster
      description: A node tells the leader what it has stopped and committed. Signed as POST of tasks.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: array
              items:
                $ref: '#/components/schemas/Ack'
      responses:
        '204':
          description: Taken.
        '400':
          $ref: '#/components/responses/BadRequest'
        '403':
          $ref: '#/components/responses/Forbidden'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '409':
          $ref: '#/components/responses/NotHere'
        '413':
          $ref: '#/components/responses/TooLarge'
        '415':
          $ref: '#/components/responses/UnsupportedMediaType'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /cluster/nodes/{node}/drain:
    parameters:
    - $ref: '#/components/parameters/node'
    post:
      operationId: drainNode
      tags:
      - cluster
      summary: Take a node's work away
      description: Its connectors and tasks move to the other nodes one by one; it stays in the cluster and gets none.
      responses:
        '202':
          description: Begun; GET /cluster shows how far it is.
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /cluster/nodes/{node}/undrain:
    parameters:
    - $ref: '#/components/parameters/node'
    post:
      operationId: undrainNode
      tags:
      - cluster
      summary: Let a node have work again
      description: The opposite of drain.
      responses:
        '202':
          description: Begun; GET /cluster shows how far it is.
        '400':
          $ref: '#/components/responses/BadRequest'
        '404':
          $ref: '#/components/responses/NotFound'
        '406':
          $ref: '#/components/responses/NotAcceptable'
        '500':
          $ref: '#/components/responses/Failure'
        '503':
          $ref: '#/components/responses/Unavailable'
  /openapi.yaml:
    get:
      operationId: getOpenAPI
      tags:
      - worker
      summary: This document
      responses:
        '200':
          description: OpenAPI 3.1
          content:
            application/yaml:
              schema:
                type: string
  /metrics:
    get:
      operationId: getMetrics
      tags:
      - worker
      summary: Metrics in Prometheus' text format
      responses:
        '200':
          description: Only with rest.metrics.enable=true.
          content:
            text/plain:
              schema:
                type: string
components:
  parameters:
    connector:
      name: connector
      in: path
      required: true
      description: The connector's name, percent-encoded.
      schema:
        type: string
    task:
      name: task
      in: path
      required: true
      description: The task's number.
      schema:
        type: integer
        format: int32
    plugin:
      name: plugin
      in: path
      required: true
      description: A class, or an alias such as FileStreamSource.
      schema:
        type: string
    logger:
      name: logger
      in: path
      required: true
      description: A logger's name; root is all of them.
      schema:
        type: string
    node:
      name: node
      in: path
      required: true
      description: A node's id, percent-encoded.
      schema:
        type: string
  securitySchemes:
    basic:
      type: http
      scheme: basic
      description: 'With rest.users.file or the basic authentication extension, a request without valid credentials gets 401, "User cannot access the
        resource." as text/plain. A request that the user''s roles do not allow gets 403.'
    bearer:
      type: http
      scheme: bearer
      description: A token of `troupe users token`, or of the OIDC provider.
  responses:
    BadRequest:
      description: The request is not valid.
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Forbidden:
      description: Switched off, or not for users.
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    NotFound:
      description: There is no such thing.
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    NotAcceptable:
      description: Only application/json is answered. Without Content-Type header, as 404 and 405 of the interface itself.
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Conflict:
      description: It exists already.
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    TooLarge:
      description: The body has more than 16 MiB, or the configuration is larger than the config topic takes.
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    NotHere:
      description: 'The node is not, or no longer, the one to do it, and nothing was done. The header X-Troupe-Not-Here says so to the node that asked.
        Users do not see it: that node waits and tries again.'
      headers:
        X-Troupe-Not-Here:
          description: role, no-key or signature.
          schema:
            type: string
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    UnsupportedMediaType:
      description: The body is not application/json.
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Failure:
      description: A plugin, Kafka or the worker failed; also a request that took longer than 90 s. Where another node was to carry the request out the
        message says that nothing was done, or that it may or may not have been.
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
    Unavailable:
      description: The worker is starting or ending.
      content:
        application/json:
          schema:
            $ref: '#/components/schemas/Error'
  schemas:
    Error:
      type: object
      required:
      - error_code
      - message
      properties:
        error_code:
          type: integer
          description: The HTTP status.
        message:
          type: string
    Message:
      type: object
      required:
      - message
      properties:
        message:
          type: string
    ServerInfo:
      type: object
      required:
      - version
      - commit
      - kafka_cluster_id
      properties:
        version:
          type: string
          description: Of the Kafka Connect whose interface this is.
        commit:
          type: string
        kafka_cluster_id:
          type: string
    DeadLetters:
      type: object
      required:
      - name
      - topic
      - letters
      - next
      - end
      properties:
        end:
          type: string
          description: Marks the end of the queue at the time of this page. A discard takes it.
        name:
          type: string
        topic:
          type: string
          description: The dead letter queue.
        letters:
          type: array
          items:
            $ref: '#/components/schemas/DeadLetter'
        next:
          type:
          - string
          - 'null'
          description: The parameter `before` that asks for older ones; null if there are none.
    DeadLetter:
      type: object
      required:
      - id
      - tries
      - replayed
      - discarded
      - failed_at
      - partition
      - offset
      - task
      - record
      - stage
      - class
      - exception
      - message
      - key
      - value
      - value_bytes
      properties:
        id:
          type: string
          description: Stays the same when the letter is replayed and fails again.
        tries:
          type: integer
          description: How often the record has failed.
        replayed:
          type: boolean
        discarded:
          type: boolean
        failed_at:
          type:
          - string
          - 'null'
          format: date-time
          description: Null for what Kafka Connect has written.
        partition:
          type: integer
          description: Of the queue.
        offset:
          type: integer
          description: In the queue.
        task:
          type:
          - integer
          - 'null'
        record:
          oneOf:
          - type: 'null'
          - $ref: '#/components/schemas/DeadRecord'
        stage:
          type: string
          description: Where it failed; empty where no header tells. So are the next three.
        class:
          type: string
        exception:
          type: string
        message:
          type: string
        key:
          type:
          - string
          - 'null'
          description: The beginning of it, by its form.
        value:
          type:
          - string
          - 'null'
          description: The beginning of it, by its form.
        value_bytes:
          type: integer
    DeadRecord:
      type: object
      required:
      - topic
      - partition
      - offset
      - timestamp
      properties:
        topic:
          type: string
        partition:
          type:
          - integer
          - 'null'
        offset:
          type:
          - integer
          - 'null'
          description: Null for a source's record, which is not in the topic yet.
        timestamp:
          type:
          - string
          - 'null'
          format: date-time
        source_partition:
          description: Of a source's record, as in the connector's offsets.
        source_offset:
          description: Of a source's record, as in the connector's offsets.
    DiscardRequest:
      type: object
      description: Either letters, or all with end. At most 64 KiB.
      properties:
        letters:
          type: array
          items:
            type: string
          description: Ids.
        all:
          type: boolean
        end:
          type: string
          description: The `end` of a listing. Records that arrived later are kept.
        next:
          type: string
          description: From the previous response.
    DiscardResult:
      type: object
      required:
      - discarded
      - next
      properties:
        discarded:
          type: integer
        next:
          type:
          - string
          - 'null'
    ReplayRequest:
      type: object
      description: Either letters or all.
      properties:
        letters:
          type: array
          items:
            type: string
          description: Ids.
        all:
          type: boolean
        next:
          type: string
          description: That of the answer before.
    ReplayAnswer:
      type: object
      required:
      - replayed
      - written
      - failed
      - filtered
      - unknown
      - next
      properties:
        replayed:
          type: integer
          description: The sum of the next three.
        written:
          type: integer
        failed:
          type: integer
          description: Again. They are new letters with the same ids.
        filtered:
          type: integer
          description: By a transform.
        unknown:
          type: integer
          description: Letters that are left as they are, because no header tells of which topic they are and the connector reads several, or whose they are and several have the queue.
        next:
          type:
          - string
          - 'null'
    Lag:
      type: object
      required:
      - name
      - type
      - records
      - seconds
      - partitions
      properties:
        name:
          type: string
        type:
          type: string
        records:
          type:
          - integer
          - 'null'
          description: Of a sink, over all partitions. Null if unknown for any of them.
        seconds:
          type:
          - number
          - 'null'
          description: Of a sink, age of the oldest record that is not committed; of a source, of its newest record.
        partitions:
          type: array
          items:
            $ref: '#/components/schemas/PartitionLag'
    History:
      type: object
      required: [name, revisions]
      properties:
        name: {type: string}
        revisions:
          type: array
          items:
            type: object
            required: [revision, at, deleted]
            properties:
              revision: {type: integer}
              at: {type: string, format: date-time}
              user: {type: string}
              from: {type: string, description: The address of the client.}
              deleted: {type: boolean, description: A deletion has no configuration.}
              config: {type: object, additionalProperties: {type: string}}
    SeriesValues:
      type: array
      description: Value i covers step seconds from start + i * step. Null means unknown.
      items:
        type: [number, 'null']
    Series:
      type: object
      required: [name, start, step, records_per_second, written_per_second, lag_records, errors, marks, silent_nodes]
      properties:
        name: {type: string}
        start: {type: integer, description: Unix time in seconds.}
        step: {type: integer, description: Seconds.}
        records_per_second: {$ref: '#/components/schemas/SeriesValues'}
        written_per_second: {$ref: '#/components/schemas/SeriesValues'}
        lag_records: {$ref: '#/components/schemas/SeriesValues'}
        errors: {$ref: '#/components/schemas/SeriesValues'}
        marks:
          type: array
          items:
            type: object
            required: [at, what]
            properties:
              at: {type: integer, description: Unix time in seconds.}
              what:
                enum: [created, changed, deleted, paused, resumed, stopped, restarted, failed, moved]
              task: {type: integer}
              user: {type: string}
              settings: {type: string, description: The names of the changed settings.}
              node: {type: string, description: The destination of a move.}
        silent_nodes: {type: array, items: {type: string}}
    Sparklines:
      type: object
      required: [start, step, connectors, silent_nodes]
      properties:
        start: {type: integer, description: Unix time in seconds.}
        step: {type: integer, description: Seconds.}
        connectors:
          type: object
          additionalProperties:
            type: object
            required: [records_per_second, written_per_second]
            properties:
              written_per_second: {$ref: '#/components/schemas/SeriesValues'}
              records_per_second: {$ref: '#/components/schemas/SeriesValues'}
        silent_nodes: {type: array, items: {type: string}}
    SeriesDeltas:
      type: array
      items:
        type: object
        required: [origin, after, through]
        properties:
          origin: {type: string}
          after: {type: integer}
          through: {type: integer}
          tracks: {type: object}
    Flow:
      type: object
      description: A rate or a lag of null is unknown.
      required: [connectors, topics, edges, silent_nodes]
      properties:
        connectors:
          type: array
          items:
            type: object
            required: [name, type, class, records_per_second, lag_records]
            properties:
              name: {type: string}
              type: {enum: [source, sink, unknown]}
              class: {type: string}
              pattern: {type: string, description: The setting topics.regex.}
              records_per_second: {type: [number, 'null']}
              lag_records: {type: [integer, 'null']}
        topics:
          type: array
          items:
            type: object
            required: [name, records_per_second]
            properties:
              name: {type: string}
              records_per_second: {type: [number, 'null'], description: Written by the connectors of the graph.}
        edges:
          type: array
          items:
            type: object
            required: [connector, topic, kind, active, records_per_second, lag_records]
            properties:
              connector: {type: string}
              topic: {type: string}
              kind: {enum: [writes, reads, dead_letters]}
              active: {type: boolean, description: False if no record is known to have passed.}
              records_per_second: {type: [number, 'null']}
              lag_records: {type: [integer, 'null']}
        silent_nodes: {type: array, items: {type: string}}
    Audit:
      type: object
      required:
      - name
      - in
      - filtered
      - failed
      - acknowledged
      - missing
      - uncounted
      - discarded
      - partitions
      properties:
        discarded:
          type: integer
          description: Dead-letter records that users have discarded. A reset of the offsets does not reset it.
        name:
          type: string
        in:
          type: integer
          description: Records that the source has returned, or the sink has consumed.
        filtered:
          type: integer
          description: Of those, dropped by a transform.
        failed:
          type: integer
          description: Of those, skipped since errors are tolerated. The dead letter queue has them, if there is one.
        acknowledged:
          type: integer
          description: Of those, in Kafka, or in the sink's target.
        missing:
          type: integer
          description: Of those, what is none of the others. It is 0, unless Troupe has lost some.
        uncounted:
          type: integer
          description: Offsets that a sink has skipped, as one that keeps its own offsets does after a crash. They are not part of `in`.
        partitions:
          type: array
          items:
            $ref: '#/components/schemas/PartitionAudit'
    PartitionAudit:
      type: object
      required:
      - partition
      - offset
      - since
      - in
      - filtered
      - failed
      - acknowledged
      - missing
      - uncounted
      properties:
        partition:
          type:
          - object
          - 'null'
        offset:
          type:
          - object
          - 'null'
        since:
          type:
          - string
          - 'null'
          format: date-time
          description: When the account began; null where there is none yet.
        in:
          type: integer
        filtered:
          type: integer
        failed:
          type: integer
        acknowledged:
          type: integer
        missing:
          type: integer
        uncounted:
          type: integer
    PartitionLag:
      type: object
      required:
      - topic
      - partition
      - committed
      - end
      - records
      - seconds
      properties:
        topic:
          type: string
        partition:
          type: integer
        committed:
          type:
          - integer
          - 'null'
          description: Null where nothing is.
        at:
          type: integer
          description: Offset at the time that was asked for.
        end:
          type: integer
          description: Offset of the next record that will be written.
        records:
          type: [integer, 'null']
          description: Offsets from the first record that is not committed to the end. Null if unknown.
        seconds:
          type: [number, 'null']
          description: Age of that record, or 0 if there is none. Null if unknown.
    RecordPart:
      properties:
        format: {type: string, enum: ['null', text, binary, json, avro, protobuf, json_schema]}
        text: {type: string, description: 'Hexadecimal for binary, and JSON for the last four formats.'}
        size: {type: integer, description: The bytes in Kafka.}
        truncated: {type: boolean}
        problem: {type: string, description: Why data that names a schema was not decoded.}
    RecordPage:
      properties:
        next: {type: string, description: The cursor of the following records.}
        more: {type: boolean, description: Whether offsets follow that cursor.}
        partial: {type: boolean, description: Whether a limit of time or bytes ended the search.}
        open_transaction: {type: boolean, description: Whether an open transaction hides newer records.}
        partitions:
          type: array
          items:
            properties:
              partition: {type: integer}
              start: {type: integer}
              end: {type: integer}
        records:
          type: array
          items:
            properties:
              partition: {type: integer}
              offset: {type: integer}
              timestamp: {type: integer, description: 'Unix milliseconds, or -1.'}
              key: {$ref: '#/components/schemas/RecordPart'}
              value: {$ref: '#/components/schemas/RecordPart'}
              omitted_headers: {type: integer}
              headers:
                type: array
                items:
                  properties:
                    name: {type: string}
                    value: {$ref: '#/components/schemas/RecordPart'}
    Tapped:
      properties:
        masked: {type: boolean}
        silent_nodes: {type: array, items: {type: string}}
        samples: {type: array, items: {$ref: '#/components/schemas/Sample'}}
    Sample:
      properties:
        id: {type: string}
        task: {type: integer}
        at: {type: string, format: date-time}
        record: {type: string}
        stages:
          type: array
          description: Each has stage, and either topic, key, value and headers, or then and error.
          items: {type: object, additionalProperties: {type: string}}
    RecentError:
      properties:
        connector: {type: string}
        cause: {type: string}
        then: {enum: [retried, skipped, restarts, failed]}
        count: {type: integer}
        first: {type: string, format: date-time}
        last: {type: string, format: date-time}
    Event:
      type: object
      required:
      - at
      - task
      - what
      - text
      properties:
        connector: {type: string}
        at:
          type:
          - string
          - 'null'
          format: date-time
        task:
          type:
          - integer
          - 'null'
          description: Null for the connector itself.
        what:
          type: string
          description: A state in capitals, or created, changed, deleted, paused, resumed, stopped, moved, loss, cleared, dismissed, undismissed.
        text:
          type: string
          description: Why, or which settings were changed.
        worker_id:
          type: string
          description: Of a state, who says so.
        node:
          type: string
          description: Of a move, where to.
        user:
          type: string
          description: Who has asked for it.
        from:
          type: string
          description: The address that the request came from.
    Signal:
      type: object
      required:
      - type
      additionalProperties: false
      properties:
        id:
          type: string
          maxLength: 200
          description: The worker generates one if it is absent.
        type:
          type: string
          enum:
          - execute-snapshot
          - stop-snapshot
          - pause-snapshot
          - resume-snapshot
          - log
        data:
          type: object
          description: As in Debezium's signal table, for example `{"type":"incremental","data-collections":["public.orders"]}`.
    CopyRequest:
      type: object
      required: [name, source, target]
      properties:
        name: {type: string}
        source: {type: string, description: The URL of a database.}
        target: {type: string, description: The URL of a database.}
        source_password: {type: string}
        target_password: {type: string}
        tables: {type: array, items: {type: string}, description: Omit it for all present and future tables.}
        registry: {type: string, description: The URL of a schema registry.}
        allow_rows: {type: boolean, description: Accepts target tables that have rows.}
        source_settings: {type: object, additionalProperties: {type: string}}
        sink_settings: {type: object, additionalProperties: {type: string}}
    CopyPlan:
      type: object
      required: [problems, notes, tables, skipped, ddl, connectors]
      properties:
        problems:
          type: array
          items:
            type: object
            properties:
              side: {type: string, enum: [source, target]}
              cause: {type: string}
              message: {type: string}
        notes: {type: array, items: {type: string}}
        tables:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              target: {type: string}
              estimated_rows: {type: integer}
              refill: {type: boolean, description: The target table was emptied. Send the source a signal for its snapshot.}
        skipped:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              reason: {type: string}
        ddl: {type: array, items: {type: string}}
        connectors:
          type: array
          description: The configurations of the source and the sink, with their secrets hidden.
          items: {type: object, additionalProperties: {type: string}}
    MirrorStatus:
      type: object
      properties:
        source: {type: string}
        target: {type: string}
        partitions:
          type: array
          items:
            type: object
            properties:
              topic: {type: string}
              partition: {type: integer}
              remote_topic: {type: string}
              position: {type: integer, format: int64}
              end: {type: integer, format: int64}
              lag: {type: integer, format: int64}
              lag_seconds: {type: number}
              gaps: {type: integer}
              error: {type: string}
        groups: {type: array, items: {$ref: '#/components/schemas/MirrorGroup'}}
        gaps: {type: array, items: {type: string}}
        acls_not_copied: {type: array, items: {type: string}}
        acls_only_at_target: {type: array, items: {type: string}}
    MirrorGroup:
      type: object
      properties:
        name: {type: string}
        source_members: {type: integer}
        target_members: {type: integer}
        moved: {type: boolean, description: The group already consumes at the target.}
        offsets:
          type: array
          items:
            type: object
            properties:
              remote_topic: {type: string}
              partition: {type: integer}
              source: {type: integer, format: int64}
              translated: {type: integer, format: int64}
              accuracy: {type: string, enum: [exact, behind, approximate, expired]}
              target: {type: integer, format: int64, description: -1 if the group has no offset at the target.}
              checkpoint_time: {type: string, format: date-time}
    MirrorCutover:
      type: object
      properties:
        problems: {type: array, items: {type: string}}
        waiting: {type: array, items: {type: string}}
        committed: {type: boolean}
        groups: {type: array, items: {$ref: '#/components/schemas/MirrorGroup'}}
        stop: {type: array, items: {type: string}}
    CopyProgress:
      type: object
      required: [tables]
      properties:
        tables:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              read: {type: boolean, description: Kafka has the whole snapshot.}
              sent: {type: integer, description: The end offset of the topic.}
              written: {type: integer, description: The offset that the sink has committed.}
    Remainders:
      type: object
      required:
      - remainders
      properties:
        remainders:
          type: array
          items:
            $ref: '#/components/schemas/Remainder'
    Remainder:
      type: object
      required:
      - kind
      - name
      - dropped
      properties:
        kind:
          type: string
          description: '`replication slot` or `publication`.'
        name:
          type: string
        dropped:
          type: boolean
        reason:
          type: string
          description: Why a cleanup keeps the object.
        cost:
          type: string
          description: The effect of keeping it.
        sql:
          type: string
          description: The statement that drops it.
    Verification:
      type: object
      required: [name, state, rows_read, targets]
      properties:
        name: {type: string}
        id: {type: string}
        state: {type: string, enum: [none, running, equal, different, incomplete]}
        sources: {type: array, items: {type: string}}
        tables: {type: array, items: {type: string}}
        repair: {type: boolean}
        force: {type: boolean}
        scheduled: {type: boolean}
        started: {type: string, format: date-time}
        ended: {type: string, format: date-time}
        last_completed: {type: string, format: date-time, description: The end of the last run over all tables.}
        activity: {type: string}
        reason: {type: string, description: Why the run has not compared everything.}
        error: {type: string}
        rows_read: {type: integer}
        estimated_rows: {type: integer}
        refused: {type: array, items: {type: string}}
        notes: {type: array, items: {type: string}}
        targets:
          type: array
          items:
            type: object
            properties:
              name: {type: string}
              state: {type: string, enum: [running, equal, different, incomplete]}
              tables: {type: array, items: {type: object, properties: {source: {type: string}, name: {type: string}}}}
              topics: {type: array, items: {type: string}}
              counts: {type: object, additionalProperties: {type: integer}, description: Rows by result; zeros are omitted.}
              as_of: {type: string, format: date-time}
              ignored_columns: {type: array, items: {type: string}}
              rounded_columns: {type: array, items: {type: string}}
              values_skipped: {type: string}
              extras_skipped: {type: string}
        rows:
          type: array
          description: Absent while the run is in progress, and after the connector has moved to another node.
          items:
            type: object
            properties:
              target: {type: string}
              table: {type: string}
              key: {type: string}
              result: {type: string, enum: [missing, changed, extra, collision, unfit, busy]}
              columns: {type: array, items: {type: string}}
              stage: {type: string, enum: [source, sink, unknown]}
              record: {type: object, properties: {topic: {type: string}, partition: {type: integer}, offset: {type: integer}}}
              dead_letter: {type: string}
              repaired: {type: boolean}
              obstacle: {type: string, description: Why a repair does not fix the row.}
    SignalResponse:
      type: object
      required:
      - id
      - message
      - tables
      properties:
        id:
          type: string
        message:
          type: string
        tables:
          type: array
          description: The tables to which the signal applies.
          items:
            type: string
    Capture:
      type: object
      description: The state of a change data capture connector.
      required:
      - signals
      properties:
        signals:
          type: boolean
          description: The task accepts signals.
        snapshot:
          type: object
          description: The current or last snapshot since the task started.
          properties:
            kind:
              type: string
              description: initial, incremental or blocking.
            state:
              type: string
              description: running, paused, completed or aborted.
            started:
              type: string
              format: date-time
            tables:
              type: integer
            tables_done:
              type: integer
            rows:
              type: integer
            estimated_rows:
              type: integer
              description: From the database's statistics. Absent if unknown.
            current:
              type: array
              description: The tables that are being read.
              items:
                type: string
        log:
          type: object
          description: The part of the database's log that the connector still needs.
          properties:
            slot:
              type: string
              description: PostgreSQL's replication slot.
            retained_bytes:
              type: integer
              description: WAL that the slot retains; 0 for a binlog.
            safe_bytes:
              type: integer
              description: WAL that can be written before the server invalidates the slot.
            file:
              type: string
              description: The binlog file of the stored offset.
            purge_at:
              type: string
              format: date-time
              description: The earliest time at which the server may purge that file.
        warnings:
          type: array
          description: Only in a task's report. An explanation has them among its own warnings.
          items:
            type: object
            properties:
              setting:
                type: string
              message:
                type: string
    Explanation:
      type: object
      required:
      - name
      - type
      - state
      - health
      - healthy
      - cause
      - summary
      - reasons
      - warnings
      - dead_letters
      - silent_nodes
      properties:
        name:
          type: string
        type:
          type: string
        state:
          type: string
          description: 'Of the worst reason: FAILED, RESTARTING, UNASSIGNED, STALLED, WAITING, STOPPED, PAUSED; else RUNNING.'
        health:
          $ref: '#/components/schemas/ConnectorHealth'
        healthy:
          type: boolean
          description: True for RUNNING, THROTTLED, STARTING, PAUSED and STOPPED.
        cause:
          type: string
          description: The cause code of the first reason, or none.
        summary:
          type: string
          description: One line that begins with the cause.
        quoted:
          type: string
          description: The part of summary that quotes an error. Viewers do not get it if a task reported the error.
        notes:
          type: array
          description: Sentences about the class that runs, the snapshot and the database's log.
          items:
            type: string
        capture:
          $ref: '#/components/schemas/Capture'
        findings:
          type: array
          description: The losses, and then the risks.
          items:
            $ref: '#/components/schemas/Finding'
        dismissals:
          type: array
          items:
            $ref: '#/components/schemas/Dismissal'
        warnings:
          type: array
          description: Each finding in one line, and settings that are probably mistakes. The list of all connectors lacks the latter.
          items:
            type: object
            properties:
              finding:
                type: string
                description: The ID of the finding that the warning repeats.
              setting:
                type: string
              message:
                type: string
        dead_letters:
          type:
          - integer
          - 'null'
          description: Dead-letter records that await replay. Null without a queue, and until they are counted.
        dead_letters_discarded:
          type: integer
          description: Dead-letter records that users have discarded. Absent if it is 0, or if dead_letters is null.
        dead_letters_capped:
          type: boolean
          description: The count stopped early, so there may be more.
        reasons:
          type: array
          items:
            $ref: '#/components/schemas/Reason'
        silent_nodes:
          type: array
          items:
            type: string
          description: Nodes that have not answered.
    Findings:
      type: object
      properties:
        findings:
          type: array
          items:
            $ref: '#/components/schemas/Finding'
        dismissals:
          type: array
          items:
            $ref: '#/components/schemas/Dismissal'
    Finding:
      type: object
      required: [id, kind, code, subject, message, count, cure, first, last]
      properties:
        id:
          type: string
          description: Derived from the code and the subject.
        kind:
          type: string
          enum: [loss, risk]
        code:
          type: string
        subject:
          type: string
          description: A table, column, topic partition or file.
        message:
          type: string
        count:
          type: integer
          description: The affected records, or the occurrences if their number is unknown.
        offsets:
          type: object
          description: The first and the last affected offset or byte position. Absent if they are unknown.
          properties:
            first:
              type: integer
            last:
              type: integer
        cure:
          $ref: '#/components/schemas/Cure'
        first:
          type: string
          format: date-time
        last:
          type: string
          format: date-time
    Dismissal:
      type: object
      required: [id, code, at]
      properties:
        id:
          type: string
          description: The ID of the finding, or its code if all subjects are dismissed.
        code:
          type: string
        subject:
          type: string
        user:
          type: string
        at:
          type: string
          format: date-time
    DismissRequest:
      type: object
      required: [ids]
      properties:
        ids:
          type: array
          description: IDs of findings, or codes, which select all findings with that code.
          items:
            type: string
        always:
          type: boolean
          description: Also dismiss later findings. A risk is always dismissed in this way.
        undo:
          type: boolean
          description: Remove the dismissals with these IDs or codes instead.
    ConnectorHealth:
      type: string
      description: The worst first.
      enum: [FAILED, RESTARTING, UNASSIGNED, STALLED, WAITING, UNKNOWN, INCOMPLETE, SKIPPING, FILTERING, STOPPED, PAUSED, STARTING, THROTTLED, RUNNING]
    Cure:
      type: object
      required:
      - text
      properties:
        text:
          type: string
        action:
          type: string
          description: Absent if the cure lies outside Troupe.
          enum: [set, edit, restart, resume, replay, discard, tap, logs, nodes, snapshot, reset_offsets, dismiss, repair]
        settings:
          type: object
          description: For set, the settings to apply.
          additionalProperties:
            type: string
        tables:
          type: array
          description: For snapshot, the tables to read again.
          items:
            type: string
        finding:
          type: string
          description: For dismiss, the ID of the finding.
        unset:
          type: array
          description: For set, the settings to remove.
          items:
            type: string
        edit:
          type: array
          description: For edit, the settings whose values the user supplies.
          items:
            type: string
        letters:
          type: array
          description: For discard, the ids of up to 10 dead-letter records that failed again at a replay.
          items:
            type: string
    Reason:
      type: object
      required:
      - state
      - health
      - cause
      - cures
      - task
      - since
      - what
      - failure
      - next_at
      - next
      - do
      properties:
        state:
          type: string
          description: Like the state of the explanation, or SKIPPING.
        health:
          $ref: '#/components/schemas/ConnectorHealth'
        cause:
          type: string
          description: A cause code, as in the metric troupe_connector_health.
        quoted:
          type: string
          description: The part of what that quotes an error. Viewers do not get it if a task reported the error.
        stage:
          type: string
          description: The part at fault. One of connector, kafka, dlq, a converter's setting, or transforms.ALIAS.
        cures:
          type: array
          description: Alternatives, the best first.
          items:
            $ref: '#/components/schemas/Cure'
        task:
          type:
          - integer
          - 'null'
          description: Null for the connector itself.
        worker_id:
          type: string
        since:
          type:
          - string
          - 'null'
          format: date-time
        what:
          type: string
        failure:
          type:
          - object
          - 'null'
          description: As those of TaskReport.
        next_at:
          type:
          - string
          - 'null'
          format: date-time
          description: When it is tried again.
        next:
          type: string
          description: What happens without anybody.
        do:
          type: string
          description: What to change.
    Metrics:
      type: object
      description: Sums over all tasks.
      required:
      - records_per_second
      - records
      - in_flight
      - skipped
      - errors
      - restarts
      - lag_records
      - lag_seconds
      - newest_record_seconds
      - tasks
      - silent_nodes
      properties:
        records_per_second:
          type: number
          description: Written to Kafka or put, of the last seconds.
        records:
          type: integer
          description: Written to Kafka or put since the task came to its node.
        written:
          type: [integer, 'null']
          description: Accepted by the destination since the task came to its node. Null while a node of an earlier release runs a task.
        read:
          type: integer
          description: Polled or consumed. Tasks on nodes of earlier releases are missing from it.
        filtered:
          type: integer
          description: Dropped by transforms.
        in_flight:
          type: integer
          description: Read and not written, or not committed.
        skipped:
          type: integer
        errors:
          type: integer
        restarts:
          type: integer
          description: By themselves.
        lag_records:
          type:
          - integer
          - 'null'
          description: Of a sink, records that are not put. While it waits for its destination, also those that it buffers.
        lag_seconds:
          type:
          - number
          - 'null'
          description: Age of the oldest of them.
        newest_record_seconds:
          type:
          - number
          - 'null'
          description: Of a source, age of its newest record.
        tasks:
          type: array
          items:
            $ref: '#/components/schemas/TaskReport'
        silent_nodes:
          type: array
          items:
            type: string
          description: Nodes that have not answered, so that their tasks are missing.
    TaskReport:
      type: object
      required:
      - id
      - node
      - worker_id
      - state
      - since
      - stalled_since
      - records_per_second
      - records
      - in_flight
      - skipped
      - errors
      - restarts
      - lag_records
      - lag_seconds
      - newest_record_seconds
      - retries
      - batch_ms
      - failures
      - restart_at
      properties:
        connector:
          type: string
          description: Left out within an object by connector.
        lag_records_by_topic:
          type: object
          description: Only for a sink that may read several topics.
          additionalProperties:
            type: integer
        id:
          type: integer
        node:
          type: string
        worker_id:
          type: string
        state:
          type: string
        since:
          type:
          - string
          - 'null'
          format: date-time
        waiting:
          type: string
          description: The trace of a running task that waits; left out otherwise.
        waits:
          type: array
          description: The present waits, the most specific first, each with text, since and advice.
          items:
            type: object
        written:
          type: integer
          description: Accepted by the destination. Absent for a node of an earlier release.
        read:
          type: integer
          description: Polled or consumed. Absent for a node of an earlier release.
        filtered:
          type: integer
        filtered_by:
          type: array
          description: Aliases of the native transforms that have dropped records.
          items:
            type: string
        dead_letter_failures:
          type: integer
          description: Skipped records that the dead letter queue did not accept.
        last_commit:
          type: string
          format: date-time
          description: The time of the last commit of an Iceberg sink's task, since the task started.
        class_note:
          type: string
          description: Why the connector's class runs natively or from a jar, where both are possible.
        risks:
          type: array
          description: The risks that the task's current run has found.
          items:
            $ref: '#/components/schemas/Finding'
        capture:
          $ref: '#/components/schemas/Capture'
        no_progress:
          type: boolean
          description: The task has failed and has had no record acknowledged or committed since.
        empty_topics:
          type: boolean
          description: No partition of the sink task has ever had a record.
        stalled_since:
          type:
          - string
          - 'null'
          format: date-time
          description: Since when nothing gets done although records are in flight, once that has lasted for task.stall.timeout.ms.
        records_per_second:
          type: number
          description: Written to Kafka or put, of the last seconds.
        records:
          type: integer
          description: Written to Kafka or put since the task came to its node.
        in_flight:
          type: integer
          description: Read and not written, or not committed.
        skipped:
          type: integer
        errors:
          type: integer
        restarts:
          type: integer
          description: By themselves.
        partitions:
          type: integer
          description: Assigned to a sink task. Absent if there are none.
        lag_records:
          type:
          - integer
          - 'null'
          description: Of a sink, records that are not put.
        lag_seconds:
          type:
          - number
          - 'null'
          description: Age of the oldest of them.
        newest_record_seconds:
          type:
          - number
          - 'null'
          description: Of a source, age of its newest record.
        retries:
          type: integer
        batch_ms:
          type: number
          description: From poll or consume until the batch is done, on average.
        failures:
          type: array
          items:
            $ref: '#/components/schemas/TaskFailure'
          description: The last of each kind, the latest first.
        restart_at:
          type:
          - string
          - 'null'
          format: date-time
    TaskFailure:
      type: object
      required:
      - at
      - count
      - then
      - exception
      - message
      properties:
        first: {type: string, format: date-time}
        at:
          type: string
          format: date-time
        count:
          type: integer
          description: How often in a row.
        then:
          type: string
          description: retried, skipped, restarts or failed.
        exception:
          type: string
          description: As Kafka Connect would name it.
        message:
          type: string
        setting:
          type: string
          description: That is to blame, if it is known.
        stage:
          type: string
        class:
          type: string
          description: Of the plugin.
        record:
          type: string
          description: Where it is from.
        sample:
          type: string
          description: The form of its value, with x for each letter and 9 for each digit.
    LogLine:
      type: object
      required:
      - at
      - level
      - message
      properties:
        at:
          type: string
          format: date-time
        level:
          type: string
        logger:
          type: string
        node:
          type: string
        connector:
          type: string
        task:
          type: integer
        trace:
          type: string
          description: Id of the trace that shows more.
        message:
          type: string
        attributes:
          type: object
          additionalProperties: true
        durations:
          type: object
          description: The readable form, such as 31s, of each attribute that is a duration in nanoseconds.
          additionalProperties: {type: string}
    Health:
      type: object
      required:
      - status
      - message
      properties:
        status:
          type: string
          enum:
          - healthy
          - starting
          - unhealthy
        message:
          type: string
    Readiness:
      type: object
      required:
      - ready
      - message
      - standstill
      properties:
        ready:
          type: boolean
        message:
          type: string
        standstill:
          $ref: '#/components/schemas/Standstill'
    Standstill:
      description: Why the responding node moves no records; null or absent while it has a lease.
      type:
      - object
      - 'null'
      required:
      - node
      - state
      - since
      - cause
      - coordinator
      properties:
        node:
          type: string
        state:
          type: string
          enum:
          - holding
          - stopped
        since:
          type: string
          format: date-time
        cause:
          type: string
        coordinator:
          type: string
          description: The address of the group's coordinator if it does not respond, else empty.
    Config:
      type: object
      additionalProperties:
        type: string
    ConfigInput:
      type: object
      description: Numbers and booleans are taken as their text.
      additionalProperties:
        type:
        - string
        - number
        - boolean
        - 'null'
    CreateConnector:
      type: object
      required:
      - name
      - config
      additionalProperties: false
      properties:
        name:
          type: string
        config:
          $ref: '#/components/schemas/ConfigInput'
        initial_state:
          type:
          - string
          - 'null'
          description: RUNNING, PAUSED or STOPPED, in any case (KIP-980).
    TaskId:
      type: object
      required:
      - connector
      - task
      properties:
        connector:
          type: string
        task:
          type: integer
    ConnectorInfo:
      type: object
      required:
      - name
      - config
      - tasks
      - type
      properties:
        name:
          type: string
        config:
          $ref: '#/components/schemas/Config'
        tasks:
          type: array
          items:
            $ref: '#/components/schemas/TaskId'
        type:
          type: string
          enum:
          - source
          - sink
          - unknown
    TaskInfo:
      type: object
      required:
      - id
      - config
      properties:
        id:
          $ref: '#/components/schemas/TaskId'
        config:
          $ref: '#/components/schemas/Config'
    InstanceStatus:
      type: object
      required:
      - state
      - worker_id
      - version
      properties:
        state:
          type: string
          enum:
          - RUNNING
          - PAUSED
          - STOPPED
          - FAILED
          - RESTARTING
          - UNASSIGNED
        worker_id:
          type: string
        version:
          type:
          - string
          - 'null'
          description: Of the plugin.
        trace:
          type: string
          description: 'Why it failed. The first line is Kafka Connect''s: the class of the exception and its message.'
    TaskStatus:
      allOf:
      - type: object
        required:
        - id
        properties:
          id:
            type: integer
      - $ref: '#/components/schemas/InstanceStatus'
    UnitRollout:
      type: object
      required:
      - task
      - run
      - current
      properties:
        task:
          type: integer
          description: The task's number, or -1 for the connector instance.
        run:
          type: string
          description: Changes with each start and each requested restart. Empty if the status does not record it.
        current:
          type: boolean
          description: The run uses the stored configuration.
    Rollout:
      type: object
      required:
      - caught_up
      - target
      - tasks
      - units
      properties:
        caught_up:
          type: boolean
          description: The node has read the config topic to its end.
        target:
          type: string
          enum:
          - RUNNING
          - PAUSED
          - STOPPED
        tasks:
          type: integer
          description: The number of tasks of the stored configuration, or -1 until the connector has generated them.
        units:
          type: array
          items:
            $ref: '#/components/schemas/UnitRollout'
    ConnectorStatus:
      type: object
      required:
      - name
      - connector
      - tasks
      - type
      properties:
        rollout:
          $ref: '#/components/schemas/Rollout'
        name:
          type: string
        connector:
          $ref: '#/components/schemas/InstanceStatus'
        tasks:
          type: array
          items:
            $ref: '#/components/schemas/TaskStatus'
        type:
          type: string
          enum:
          - source
          - sink
          - unknown
    Expanded:
      type: object
      properties:
        status:
          $ref: '#/components/schemas/ConnectorStatus'
        info:
          $ref: '#/components/schemas/ConnectorInfo'
        metrics:
          $ref: '#/components/schemas/Metrics'
        health:
          $ref: '#/components/schemas/Explanation'
    Offsets:
      type: object
      required:
      - offsets
      properties:
        offsets:
          type: array
          items:
            type: object
            required:
            - partition
            - offset
            properties:
              partition:
                type:
                - object
                - 'null'
              offset:
                type: object
    OffsetsInput:
      type: object
      required:
      - offsets
      additionalProperties: false
      properties:
        offsets:
          type: array
          minItems: 1
          items:
            type: object
            additionalProperties: false
            properties:
              partition:
                type:
                - object
                - 'null'
                description: Of a source as its plugin makes them; of a sink kafka_topic and kafka_partition.
              offset:
                type:
                - object
                - 'null'
                description: Of a sink kafka_offset.
    Plugin:
      type: object
      required:
      - class
      - type
      properties:
        class:
          type: string
        type:
          type: string
          enum:
          - sink
          - source
          - transformation
          - predicate
          - converter
          - header_converter
        version:
          type: string
    PluginSummary:
      type: object
      required: [class, name, type, version, builtin, description, also]
      properties:
        class:
          type: string
        name:
          type: string
          description: The shortest name that a configuration can use.
        type:
          type: string
        version:
          type: string
        builtin:
          type: boolean
        description:
          type: string
          description: One sentence; empty for a plugin from plugin.path.
        also:
          type: array
          description: Other vendors' classes that the same built-in connector implements.
          items:
            type: string
        suggested:
          type: object
          additionalProperties: {type: string}
          description: Settings that a new connector should have, where compatibility keeps a worse default.
        keywords: {type: array, items: {type: string}, description: Further words that a search should find.}
        inert: {type: array, items: {type: string}, description: Settings that are accepted and have no effect.}
        form:
          type: array
          description: The settings that a user chooses, in their order. A plugin that runs from a jar has none.
          items:
            type: object
            properties:
              name: {type: string}
              required: {type: boolean}
              help: {type: string}
              offers: {type: string, enum: [topic, topics, tables, recommended]}
        default_for:
          type: array
          description: The settings, such as value.converter, for which this worker uses the plugin by default.
          items:
            type: string
    ConfigCheck:
      type: object
      required: [errors, warnings]
      properties:
        errors:
          type: array
          items:
            $ref: '#/components/schemas/ConfigProblem'
        warnings:
          type: array
          items:
            $ref: '#/components/schemas/ConfigProblem'
    ConfigProblem:
      type: object
      required: [setting, message]
      properties:
        setting:
          type: string
        message:
          type: string
        suggestion:
          type: string
          description: The setting that was probably meant.
    Key:
      type: object
      required:
      - name
      - type
      - required
      - default_value
      - importance
      - documentation
      - group
      - order_in_group
      - width
      - display_name
      - dependents
      - order
      properties:
        name:
          type: string
        type:
          type: string
        required:
          type: boolean
        default_value:
          type:
          - string
          - 'null'
        importance:
          type: string
          enum:
          - HIGH
          - MEDIUM
          - LOW
        documentation:
          type: string
        group:
          type:
          - string
          - 'null'
        order_in_group:
          type: integer
        width:
          type: string
        display_name:
          type: string
        dependents:
          type: array
          items:
            type: string
        order:
          type: integer
          description: the same as order_in_group, by its name up to Kafka Connect 4.1
    Validation:
      type: object
      required:
      - name
      - error_count
      - groups
      - configs
      properties:
        name:
          type: string
        error_count:
          type: integer
        groups:
          type: array
          items:
            type: string
        configs:
          type: array
          items:
            type: object
            required:
            - definition
            - value
            properties:
              definition:
                oneOf:
                - $ref: '#/components/schemas/Key'
                - type: 'null'
              value:
                type: object
                required:
                - name
                - value
                - recommended_values
                - errors
                - visible
                properties:
                  name:
                    type: string
                  value:
                    type:
                    - string
                    - 'null'
                  recommended_values:
                    type: array
                    items:
                      type: string
                  errors:
                    type: array
                    items:
                      type: string
                  visible:
                    type: boolean
    LoggerLevel:
      type: object
      required:
      - level
      - last_modified
      properties:
        level:
          type: string
        last_modified:
          type:
          - integer
          - 'null'
          description: Milliseconds since the epoch.
    Ack:
      type: object
      required:
      - connector
      - task
      - epoch
      properties:
        connector:
          type: string
        task:
          type: integer
          description: -1 is the connector's instance.
        epoch:
          type: integer
          format: int64
          description: Of the stay that has ended.
    Cluster:
      type: object
      required:
      - group
      - node
      - generation
      - leader
      - lease_ms
      - nodes
      - unreachable
      - moves
      properties:
        group:
          type: string
          description: group.id
        node:
          type: string
          description: The node that answers.
        generation:
          type: integer
          description: Of the group.
        leader:
          type:
          - string
          - 'null'
          description: A node's id; null while there is none.
        lease_ms:
          type: integer
          description: What is left of this node's good standing; negative since it was lost.
        standstill:
          $ref: '#/components/schemas/Standstill'
        nodes:
          type: array
          items:
            $ref: '#/components/schemas/Node'
        users_differ:
          type: array
          description: The ids of the nodes whose users or roles differ from the responding node's.
          items: {type: string}
        users_digest:
          type: string
          description: Identifies the node's users and roles. Only other nodes receive it.
        unreachable_nodes:
          type: array
          description: Pairs of nodes between which REST requests fail.
          items:
            type: object
            properties:
              from:
                type: string
              to:
                type: string
              url:
                type: string
              error:
                type: string
              since:
                type: string
                format: date-time
        unreachable:
          type: array
          description: Addresses of members that gossip does not reach from this node.
          items:
            type: string
        moves:
          type: array
          description: The latest assignments, newest first.
          items:
            $ref: '#/components/schemas/Move'
        units:
          type: array
          description: Not with units=false.
          items:
            $ref: '#/components/schemas/Unit'
    Node:
      type: object
      required:
      - id
      - member
      - boot
      - url
      - gossip
      - version
      - state
      - capacity
      - labels
      - connectors
      - tasks
      properties:
        id:
          type: string
          description: node.id
        member:
          type: string
          description: The member id in the group.
        boot:
          type: string
          description: Names one life of the node.
        url:
          type: string
          description: Of its REST interface.
        gossip:
          type: string
          description: Its address.
        version:
          type: string
        state:
          type: string
          description: running, draining, joining, leaving, or silent, which is in the group and not in gossip.
        capacity:
          type: number
        labels:
          type: object
          additionalProperties:
            type: string
        connectors:
          type: integer
        tasks:
          type: integer
    Unit:
      type: object
      required:
      - connector
      - node
      - epoch
      - state
      - reason
      - since
      properties:
        connector:
          type: string
        task:
          type: integer
          description: Missing for the connector's instance.
        node:
          type:
          - string
          - 'null'
          description: A node's id; null when nobody has it.
        epoch:
          type: integer
          format: int64
        state:
          type: string
          description: assigned, revoking, quarantined or unplaced
        reason:
          type: string
        since:
          type:
          - string
          - 'null'
          format: date-time
    Move:
      type: object
      required:
      - connector
      - from
      - to
      - reason
      - at
      - epoch
      properties:
        connector:
          type: string
        task:
          type: integer
          description: Missing for the connector's instance.
        from:
          type:
          - string
          - 'null'
        to:
          type:
          - string
          - 'null'
        reason:
          type: string
        at:
          type:
          - string
          - 'null'
          format: date-time
        epoch:
          type: integer
          format: int64
