# The author is a program. The steps write what the tools write.

pipeline:
  when: [bob release web, up deployment/web 15, ci container web: {image: "web:broken"}]
  cause: serviceaccount:tools:ci deployment/web

person-before-pipeline:
  when: [ann config web PORT http, wait 10, ci container web: {image: "web:2"}]
  cause: ann configmap/web

helm-upgrade:
  given:
    - olga-helm app web web:1: {metadata: {annotations: {meta.helm.sh/release-name: shop, meta.helm.sh/release-namespace: shop}}}
    - olga-helm create secret/sh.helm.release.v1.shop.v1: {metadata: {labels: {owner: helm, name: shop, status: deployed, version: "1"}}}
  when:
    - ann-helm create secret/sh.helm.release.v1.shop.v2: {metadata: {labels: {owner: helm, name: shop, status: pending-upgrade, version: "2"}}}
    - ann-helm config web PORT http
    - ann-helm patch deployment/web: {spec: {template: {metadata: {annotations: {checksum: 9f2c}}}}}
    - ann-helm label secret/sh.helm.release.v1.shop.v1 status superseded
    - ann-helm label secret/sh.helm.release.v1.shop.v2 status deployed
  cause: ann configmap/web
  advice: helm rollback shop 1 -n shop
  repair: olga-helm config web PORT 8080

gitops:
  given: &argo
    - olga create namespace/argocd
    - olga define Application applications argoproj.io
    - olga create application/argocd/storefront: {spec: {source: {repoURL: "https://git.example/shop.git"}}}
    - facts: {db.example.net: up}
    - argo app web caller:1:
        metadata: {annotations: {argocd.argoproj.io/tracking-id: "storefront:apps/Deployment:shop/web"}}
        config: {BACKEND: "db.example.net:5432"}
    - argo status application/argocd/storefront: {status: {history: [{revision: &good a11ce00000000000000000000000000000000000}]}}
  when:
    - &begin {argo merge application/argocd/storefront: {operation: {sync: {revision: &bad badc0de000000000000000000000000000000000}}}}
    - argo container web: {image: "web:broken"}
    - &end
      - argo merge application/argocd/storefront: {operation: null}
      - argo status application/argocd/storefront: {status: {history: [{revision: *good}, {revision: *bad}]}}
  cause: .*argocd-application-controller deployment/web
  says: storefront
  advice: in Git.*badc0de
  lists: in Git.*badc0de
  repair: {argo container web: {image: "caller:1"}}
  unknown: [0, 1, 2]  # the error may be about the outside database

gitops-release-lacks-module:
  given: *argo
  when: [*begin, argo container web: {image: "web:incomplete"}, *end]
  cause: .*argocd-application-controller deployment/web
  says: storefront
  advice: in Git.*badc0de
  repair: {argo container web: {image: "caller:1"}}

gitops-innocent-commit:
  given: *argo
  when: [*begin, argo container web: {image: "caller:2"}, *end, up deployment/web 30, facts: {db.example.net: i/o timeout}]
  fault: outside

flux:
  given:
    - olga create namespace/flux-system
    - olga define Kustomization kustomizations kustomize.toolkit.fluxcd.io
    - olga create kustomization/flux-system/storefront: {spec: {path: ./shop}}
    - flux app web web:1: {metadata: {labels: {kustomize.toolkit.fluxcd.io/name: storefront, kustomize.toolkit.fluxcd.io/namespace: flux-system}}}
  when:
    - flux status kustomization/flux-system/storefront: {status: {lastAppliedRevision: *good, lastAttemptedRevision: *bad}}
    - flux config web PORT http
    - flux status kustomization/flux-system/storefront: {status: {lastAppliedRevision: *bad}}
    - bob release web
  cause: .*kustomize-controller configmap/web
  says: storefront
  advice: in Git.*badc0de
  repair: flux config web PORT 8080
