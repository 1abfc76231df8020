# Where the answers of the REST interface differ from those that were recorded from
# Kafka Connect 4.4, and why. docs/rest.md shows this list (a test holds the two
# equal); TestGoldenRest waives exactly what it covers, counts how often each rule
# was used, and reports one that never was.
#
# A rule names requests by method and path, and Kafka Connect's answer by status,
# content type and message. Members that are left out match everything; path,
# content_type and message are regular expressions for the whole text. `ours` is what
# is answered here instead: the status by method (`any` for all others).

- name: unreadable-body
  title: A body that is missing, null, not JSON, of the wrong shape or with an unknown field
  reason: This is a client error, so Troupe returns 400; Kafka Connect returns 500 with the message of its JSON parser or of a NullPointerException.
  methods: [POST, PUT, PATCH]
  recorded:
    status: 500
    message: '(Cannot invoke "|Cannot deserialize |Cannot construct instance |Unrecognized (field|token) |Unexpected |No content to map |Illegal unquoted |Invalid (UTF-8|numeric)|Duplicate field ).*'
  ours: {any: 400}

- name: empty-log-level
  title: An empty log level
  reason: This is a client error, so Troupe returns 400 with the same message.
  methods: [PUT]
  path: '/admin/loggers/[^/]+'
  recorded:
    status: 500
    message: 'Illegal null or empty Level name\.'
  ours: {any: 400}

- name: refused-names
  title: Connector names with a slash, a percent sign, a backslash, or of two dots
  reason: Kafka Connect creates such connectors, but its HTTP server rejects every URI that names them, so they can be neither read nor deleted. In Troupe they are addressable, percent-encoded like any other name.
  path: '/connectors/[^/?]*(?i:%2F|%25|%5C|%2E)[^/?]*([/?].*)?'
  recorded:
    status: 400
    content_type: 'text/html.*'
  ours: {GET: 200, HEAD: 200, PUT: 202, DELETE: 204, POST: 204, any: 200}

- name: error-page
  title: Paths that both servers reject
  reason: The status is the same; the error page of Kafka Connect's HTTP server is replaced by the JSON of all other errors, or by net/http's line of text where the request cannot even be read.
  recorded:
    status: 400
    content_type: 'text/html.*'
  ours: {any: 400}

- name: braces
  title: Creating a connector whose name has braces
  reason: Kafka Connect creates the connector and then fails to build the Location header from its name; Troupe responds as for any other name.
  methods: [POST, PUT]
  recorded:
    status: 500
    message: "The template variable '.*' has no value"
  ours: {any: 201}

- name: no-leader
  title: A 409 because the leader is unknown
  reason: Kafka Connect returns 409 for a few seconds after its group has changed; Troupe immediately returns the response that a retry would get.
  recorded:
    status: 409
    message: 'Cannot complete request (momentarily )?(due to|because of) .*'
  ours: {any: '!409'}

- name: added-plugins
  title: Lists of plugins
  reason: The list includes Troupe's own plugins. Entries with Kafka Connect's class names (org.apache.kafka…) are identical.
  methods: [GET]
  path: '/connector-plugins/?(\?.*)?'
  recorded: {status: 200}
  ours: {any: same}

- name: added-settings
  title: Settings that Kafka Connect lacks
  reason: They come last, in a group of their own named "Troupe", a transform's after its other settings; recommended classes include Troupe's. A setting's position in its group, `order_in_group`, also appears as `order`, its name up to Kafka Connect 4.1. The rest of a description or validation result is identical.
  path: '/connector-plugins/.*/config(/validate)?(\?.*)?'
  recorded: {status: 200}
  ours: {any: same}

- name: loggers-list
  title: The list of loggers
  reason: It lists the loggers of Troupe and of running Java plugins; root and the format are the same.
  methods: [GET]
  path: '/admin/loggers/?'
  recorded: {status: 200}
  ours: {any: same}

- name: released-version
  title: A plugin of Kafka Connect's in version 4.1.0
  reason: Configurations from earlier releases request that version, so the plugins accept it; they report version 4.4.0.
  methods: [GET]
  path: '/connector-plugins/.*/config\?version=4\.1\.0'
  recorded:
    status: 400
    message: '.* not found that matches the version range \[4\.1\.0,4\.1\.0\].*'
  ours: {any: 200}
