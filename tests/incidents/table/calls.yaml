# All Pods stay ready, so only measured calls show these faults. web calls api, which calls db.
# If a harmless release at the failing call coincides with a fault, nothing tells them apart. So `without` keeps such releases away.

inner-port-after-hiccup:
  <<: &chain
    measured: true
    given: [olga chain]
    before: [wait 60]
    after: [wait 50]
    without: 'api|db'
  when:
    - [facts: {db-answer: out of memory}, wait 10, facts: {db-answer: ""}, wait 4]
    - ann patch service/api: {spec: {ports: [{port: 80, targetPort: 9999}]}}
  cause: ann service/api
  says: connections from web to api are refused

database-fails-during-a-release-elsewhere:
  <<: *chain
  when: [bob env web RELEASE r2, facts: {db-answer: "ERROR: canceling statement due to lock timeout", db-delay: "3100"}]
  place: db
  says: web → api → db .* takes 3.1 s. Before, it took 4 ms.* lock timeout .* no change of api or db

password-set-inside-the-database:
  <<: *chain
  when: [facts: {word: other}, wait 8, bob config web BANNER sale]
  place: db
  says: db denies access

rotated-password-isnt-read:
  <<: *chain
  when: [[ann patch secret/login: {stringData: {PASSWORD: second}}, facts: {word: second}], wait 8, bob env web RELEASE r2]
  cause: ann secret/login
  advice: rollout restart deployment/api
  repair: [olga restart deployment/api]

inner-release-calls-a-wrong-name:
  <<: *chain
  when: [ann env api BACKEND http://nowhere/, bob env web RELEASE r2]
  cause: ann deployment/api
  place: api
  says: look-ups by api find no address

inner-release-calls-a-wrong-port:
  <<: *chain
  when: [ann env api BACKEND http://db:81/]
  cause: ann deployment/api
  place: api

inner-policy-beside-a-release:
  <<: *chain
  when: [bob env api RELEASE r2, ann admit only-reports db reports]
  cause: ann networkpolicy/only-reports
  proven: true

inner-service-deleted:
  <<: *chain
  when: [ann delete service/db, bob env web RELEASE r2]
  cause: ann service/db

database-scaled-away:
  <<: *chain
  when: [ann scale db: 0, bob env api RELEASE r2]
  cause: ann deployment/db
  place: db

inner-pod-loses-packets:
  <<: *chain
  when: [bob env web RELEASE r2, facts: {api-loss: "2"}]
  place: api
  says: network of api, which loses packets

logs-lead-through-tls:
  <<: *chain
  given: [facts: {db-tls: "on"}, olga chain]
  when: [bob env web RELEASE r2, facts: {db-answer: "ERROR: the disk is read-only"}]
  place: db
  says: the logs lead from api to db

neighbour-floods-the-database:
  <<: *chain
  given: [olga chain, olga app reports relay:1: {config: {BACKEND: "http://db/", PASSWORD: first}}]
  without: 'api|db|reports'
  when:
    - - ann scale reports: 16
      - up deployment/reports 20
      - facts: {db-answer: "FATAL: no free slot"}
      - whenever deployment/reports /spec/replicas 2: [facts: {db-answer: ""}]
  cause: ann deployment/reports

worker-loses-its-service:
  <<: *chain
  ask: deployment/api
  when: [ann delete service/db]
  cause: ann service/db
  place: db
