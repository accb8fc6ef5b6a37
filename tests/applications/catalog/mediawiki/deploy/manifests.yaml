apiVersion: v1
kind: Secret
metadata: {name: database}
stringData:
  password: tiger-lily-42
---
apiVersion: v1
kind: Service
metadata: {name: db}
spec:
  selector: {app: db}
  ports: [{port: 3306, targetPort: 3306}]
---
apiVersion: apps/v1
kind: StatefulSet
metadata: {name: db}
spec:
  selector: {matchLabels: {app: db}}
  template:
    metadata: {labels: {app: db}}
    spec:
      containers:
        - name: mariadb
          image: kubus.local/mariadb:10.11
          args:
            - --port=3306
            - --bind-address=0.0.0.0
            - --max-connections=40
            - --innodb-buffer-pool-size=32M
            - --max-allowed-packet=16M
            - --read-only=0
          env:
            - {name: MARIADB_USER, value: wiki}
            - {name: MARIADB_DATABASE, value: wiki}
            - {name: MARIADB_PASSWORD, valueFrom: {secretKeyRef: {name: database, key: password}}}
          readinessProbe: {exec: {command: [sh, -c, mariadb -u root -e 'select 1']}, periodSeconds: 5, timeoutSeconds: 5}
          resources:
            requests: {cpu: 10m, memory: 8Mi}
            limits: {cpu: 1, memory: 400Mi}
          volumeMounts: [{name: data, mountPath: /data}]
  volumeClaimTemplates:
    - metadata: {name: data}
      spec: {storageClassName: snapshots, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
---
apiVersion: v1
kind: Service
metadata: {name: cache}
spec:
  selector: {app: cache}
  ports: [{port: 11211, targetPort: 11211}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: cache}
spec:
  selector: {matchLabels: {app: cache}}
  template:
    metadata: {labels: {app: cache}}
    spec:
      containers:
        - name: memcached
          image: kubus.local/memcached:1.6
          args:
            - --port=11211
            - --memory-limit=32
          readinessProbe: {tcpSocket: {port: 11211}, periodSeconds: 5}
          resources:
            requests: {cpu: 10m, memory: 8Mi}
            limits: {cpu: 1, memory: 100Mi}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: mediawiki}
spec: {storageClassName: snapshots, accessModes: [ReadWriteOnce], resources: {requests: {storage: 256Mi}}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: wiki-settings}
data:
  LocalSettings.php: |
    <?php
    $wgSitename = "Notes";
    $wgServer = "http://mediawiki.test";
    $wgScriptPath = "";
    $wgDBtype = "mysql";
    $wgDBserver = "db:3306";
    $wgDBname = "wiki";
    $wgDBuser = "wiki";
    $wgDBpassword = getenv("DB_PASSWORD");
    $wgSecretKey = "signs-the-sessions";
    $wgMainCacheType = CACHE_MEMCACHED;
    $wgMemCachedServers = ["cache:11211"];
    $wgCacheDirectory = "/data/cache";
    $wgUploadDirectory = "/data/images";
    $wgMemoryLimit = "128M";
    $wgMaxArticleSize = 2048;
    $wgGroupPermissions["*"]["edit"] = true;
    $wgRateLimits = [];
    $wgDefaultSkin = "vector";
    wfLoadSkin("Vector");
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: mediawiki}
spec:
  strategy: {type: Recreate}
  selector: {matchLabels: {app: mediawiki}}
  template:
    metadata: {labels: {app: mediawiki}}
    spec:
      initContainers:
        - name: install
          image: kubus.local/mediawiki:1.39
          command:
            - sh
            - -c
            - >-
              test -e /data/LocalSettings.php || php /var/www/site/maintenance/install.php --confpath /data --dbserver db --dbname wiki
              --dbuser wiki --dbpass "$DB_PASSWORD" --pass correct-horse Notes Admin
          env: [{name: DB_PASSWORD, valueFrom: {secretKeyRef: {name: database, key: password}}}]
          volumeMounts: [{name: data, mountPath: /data}]
      containers:
        - name: mediawiki
          image: kubus.local/mediawiki:1.39
          env:
            - {name: DB_PASSWORD, valueFrom: {secretKeyRef: {name: database, key: password}}}
            - {name: TZ, value: UTC}
          readinessProbe: {httpGet: {path: /api.php, port: 8080}, periodSeconds: 5, timeoutSeconds: 5}
          livenessProbe: {tcpSocket: {port: 8080}, initialDelaySeconds: 30}
          resources:
            requests: {cpu: 10m, memory: 8Mi}
            limits: {cpu: 1, memory: 500Mi}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: settings, mountPath: /etc/mediawiki}
      volumes:
        - {name: data, persistentVolumeClaim: {claimName: mediawiki}}
        - {name: settings, configMap: {name: wiki-settings}}
---
apiVersion: v1
kind: Service
metadata: {name: mediawiki}
spec:
  selector: {app: mediawiki}
  ports: [{port: 80, targetPort: 8080}]
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: {name: mediawiki}
spec:
  rules:
    - host: mediawiki.test
      http: {paths: [{path: /, pathType: Prefix, backend: {service: {name: mediawiki, port: {number: 80}}}}]}
