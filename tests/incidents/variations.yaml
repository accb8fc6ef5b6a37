# What must not matter to an answer. A variation applies about two of three patterns, each with one of its replacements.

# In the JSON of the row and of common.yaml.
names:
  '\bweb\b': [front, server, portal-2]
  '\bapi\b': [orders, connection, b7]
  'db\.example\.net': [pg.eu-1.provider.io, auth.example.org]
  '\bdb\b': [store, pg-main]
  '192\.0\.2\.9': [172.30.4.17, 198.51.100.200]
  '203\.0\.113\.5:443': ["127.0.0.1:5000", "localhost:5000", "[2001:db8::5]:443"]
  '\b5432\b': ["3306", "27017"]
  '\b8080\b': ["3000", "18443"]
  '\bPORT\b': [HTTP_AT, SOCKET, BUILD_PORT]
  '\bBACKEND\b': [PEER, TEAM_API, STORE_DSN]
  '\bRELEASE\b': [STAMP, SERVER_VERSION, CACHE_KEY]
  '\bBANNER\b': [MOTTO, USER_NOTICE, HOST_TEXT]
  '\bLOG_LEVEL\b': [CHATTER, REPORT_LEVEL]
  '\bCACHE_MB\b': [KEEP, LOG_WINDOW]
  '\bPRELOAD_ITEMS\b': [PRELOAD_SECTIONS, ROWS]
  '\bPASSWORD\b': [PHRASE, API_TOKEN]
  '\b(SMTP|MAIL)_PASSWORD\b': [NEWSLETTER_PASSWORD, FEEDBACK_KEY]
  '\bSIGNING_KEY\b': [SALT, REGION_ID]
  'app\.conf': [settings, main.ini]

# In the JSON of the row: the errors of runtimes, registries, operators and outside servers.
faults:
  '429 Too Many Requests: you have reached your pull rate limit': ["unexpected status: 503 Slow Down", "402 Payment Required", "daily allowance used up"]
  'failed to do request: dial tcp': ["failed to do request: read tcp", "proxyconnect tcp"]
  'error setting cgroup config for procHooks process[^"]*': ["unable to apply apparmor profile: invalid argument", "command of the hook failed"]
  'mkdir /var/lib/containerd/snapshots/412': ["mkdir /srv/runtime/412"]
  'a snapshot was lost': ["invalid answer of the storage", "the ttl of a lock ran out", "a snapshot is too large"]
  'cannot execute UPDATE in a read-only transaction': ["writes are not supported on a standby", "invalid transaction state"]
  'sorry, too many clients already': ["no free slot, see the config", "pool exhausted"]
  'ledger closed, failed': ["unknown account", "version 1 of this API is not supported", "come back tomorrow"]
  'order 4711 has no items': ["invalid page size in order 4711", "missing locale of user 50", "unknown currency"]

# In each error that a program prints.
output:
  '401 Unauthorized': ["403 Forbidden", "HTTP 401", "who are you?"]
  'error: 401': ["error: 403", "error: 402", "error: 400 invalid key", "error: 404 not found"]
  '503 Service Unavailable': ["502 Bad Gateway", "status 500", "try later"]
  'connect: connection refused': [ECONNREFUSED, "Verbindungsaufbau abgelehnt", "nobody listens"]
  'i/o timeout': ["context deadline exceeded", "gave up after 30 s"]
  'password authentication failed for user': ["Access denied for user", "invalid login of"]
  'cannot listen on': ["bad address", "failed to open", "unusable value"]
  'panic: assignment to entry in nil map': ["TypeError: undefined is not a function", "giving up"]
  '^Get ("[^"]*"): ': ['request to \1 failed: ', 'could not load the settings from \1: ', 'startup failed: ']
  '^.+$': ['level=error \0', 'panic: \0', '\0 (check the config)', '2031-04-05 10:50:30 [main] \0']

# Each variation has one of these changes. $app is a workload of the row. $word and $WORD are from the row's errors, or from `words`.
words: error connection refused timeout failed memory image ready
decoys:
  - dave config $app $WORD_TEXT $word
  - dave env $app SHOW_$WORD $word
  - dave env $app CONNECTION_TIMEOUT 30
  - dave env $app MAX_ROWS 401
  - dave env $app STATUS_PAGE https://status.example.com/$word
  - dave env $app OLD_BACKEND db.example.net:5432
  - [dave config $app LOCALE $word, dave restart deployment/$app]
  - [dave config $app ADMIN_PORT 7002, dave restart deployment/$app]
  - [dave config $app THUMBNAIL_SIZE 1024, dave restart deployment/$app]
  - [dave config $app MAIL_USER office, dave restart deployment/$app]
  - dave create configmap/$app-$word: {data: {PORT: http}}
  - dave create secret/$app-login: {stringData: {PASSWORD: $word}}
  - [dave create service/$app-old: {spec: {selector: {app: old}, ports: [{port: 80}]}}, wait 2, dave delete service/$app-old]
  - dave job pod-count: [count, $word, $app]
  - dave create deployment/$app-pod-viewer:
      spec:
        selector: {matchLabels: {app: viewer}}
        template: {metadata: {labels: {app: viewer}}, spec: {containers: [{name: app, image: "web:1", args: [--PORT=80, "--SHOWS=db.example.net:5432"]}]}}
