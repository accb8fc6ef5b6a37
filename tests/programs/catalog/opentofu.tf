# A small shop. Each turn changes the site, a Secret, the Job, the schedule, the manifests and the release.
terraform {
  required_providers {
    kubernetes = { source = "mirror.test/hashicorp/kubernetes" }
    helm       = { source = "mirror.test/hashicorp/helm" }
  }
}

variable "turn" { type = number }

locals {
  namespace = kubernetes_namespace_v1.shop.metadata[0].name
  idle      = ["sh", "-c", "trap exit TERM; sleep infinity & wait"]
}

resource "kubernetes_namespace_v1" "shop" {
  metadata { name = "opentofu" }
  wait_for_default_service_account = true
}

resource "kubernetes_resource_quota_v1" "shop" {
  metadata {
    name      = "shop"
    namespace = local.namespace
  }
  spec {
    hard = { pods = 30, "requests.storage" = "2Gi" }
  }
}

resource "kubernetes_limit_range_v1" "shop" {
  metadata {
    name      = "shop"
    namespace = local.namespace
  }
  spec {
    limit {
      type            = "Container"
      default         = { memory = "128Mi" }
      default_request = { cpu = "10m", memory = "8Mi" }
    }
  }
}

resource "kubernetes_priority_class_v1" "shop" {
  metadata { name = "opentofu" }
  value = 100
}

resource "kubernetes_service_account_v1" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
}

resource "kubernetes_secret_v1" "token" {
  metadata {
    name        = "web-token"
    namespace   = local.namespace
    annotations = { "kubernetes.io/service-account.name" = kubernetes_service_account_v1.web.metadata[0].name }
  }
  type = "kubernetes.io/service-account-token"
}

resource "kubernetes_role_v1" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
  rule {
    api_groups = [""]
    resources  = ["configmaps"]
    verbs      = ["get", "list"]
  }
}

resource "kubernetes_role_binding_v1" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
  role_ref {
    api_group = "rbac.authorization.k8s.io"
    kind      = "Role"
    name      = kubernetes_role_v1.web.metadata[0].name
  }
  subject {
    kind      = "ServiceAccount"
    name      = kubernetes_service_account_v1.web.metadata[0].name
    namespace = local.namespace
  }
}

resource "kubernetes_config_map_v1" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
  data        = { GREETING = "shop" }
  binary_data = { "logo.bin" = "AAEC" }
}

resource "kubernetes_secret_v1" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
  data = { TURN = var.turn }
}

resource "kubernetes_deployment_v1" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
  spec {
    replicas = 2
    selector { match_labels = { app = "web" } }
    template {
      metadata {
        labels      = { app = "web" }
        annotations = { turn = var.turn }
      }
      spec {
        service_account_name = kubernetes_service_account_v1.web.metadata[0].name
        priority_class_name  = kubernetes_priority_class_v1.shop.metadata[0].name
        container {
          name    = "web"
          image   = "busybox:1"
          command = ["sh", "-c", "echo $GREETING $TURN >/tmp/index.html; trap exit TERM; httpd -f -p 8080 -h /tmp & wait"]
          port { container_port = 8080 }
          env_from {
            config_map_ref { name = kubernetes_config_map_v1.web.metadata[0].name }
          }
          env_from {
            secret_ref { name = kubernetes_secret_v1.web.metadata[0].name }
          }
          resources {
            requests = { cpu = "0.05", memory = "16Mi" }
          }
          readiness_probe {
            http_get {
              path = "/"
              port = 8080
            }
            period_seconds = 3
          }
          volume_mount {
            name       = "pages"
            mount_path = "/tmp"
          }
        }
        volume {
          name = "pages"
          empty_dir {}
        }
      }
    }
  }
}

resource "kubernetes_service_v1" "web" {
  for_each = toset(["ClusterIP", "NodePort", "LoadBalancer"])
  metadata {
    name      = lower(each.key)
    namespace = local.namespace
  }
  spec {
    type     = each.key
    selector = kubernetes_deployment_v1.web.spec[0].selector[0].match_labels
    port {
      port        = 8280
      target_port = 8080
    }
  }
}

resource "kubernetes_ingress_v1" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
  spec {
    rule {
      host = "shop.opentofu.test"
      http {
        path {
          path = "/"
          backend {
            service {
              name = kubernetes_service_v1.web["ClusterIP"].metadata[0].name
              port { number = 8280 }
            }
          }
        }
      }
    }
  }
  wait_for_load_balancer = true
}

resource "kubernetes_horizontal_pod_autoscaler_v2" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
  spec {
    min_replicas = 2
    max_replicas = 3
    scale_target_ref {
      api_version = "apps/v1"
      kind        = "Deployment"
      name        = kubernetes_deployment_v1.web.metadata[0].name
    }
    metric {
      type = "Resource"
      resource {
        name = "cpu"
        target {
          type          = "AverageValue"
          average_value = "1"
        }
      }
    }
  }
}

resource "kubernetes_pod_disruption_budget_v1" "web" {
  metadata {
    name      = "web"
    namespace = local.namespace
  }
  spec {
    max_unavailable = "50%"
    selector { match_labels = { app = "web" } }
  }
}

resource "kubernetes_network_policy_v1" "database" {
  metadata {
    name      = "database"
    namespace = local.namespace
  }
  spec {
    policy_types = ["Ingress"]
    pod_selector { match_labels = { app = "database" } }
    ingress {
      from {
        pod_selector { match_labels = { app = "web" } }
      }
      ports { port = 5432 }
    }
  }
}

resource "kubernetes_service_v1" "database" {
  metadata {
    name      = "database"
    namespace = local.namespace
  }
  spec {
    cluster_ip = "None"
    selector   = { app = "database" }
    port { port = 5432 }
  }
}

resource "kubernetes_persistent_volume_claim_v1" "dumps" {
  metadata {
    name      = "dumps"
    namespace = local.namespace
  }
  spec {
    access_modes = ["ReadWriteOnce"]
    resources { requests = { storage = "64Mi" } }
  }
  wait_until_bound = false # it is bound for its first Pod
}

resource "kubernetes_stateful_set_v1" "database" {
  metadata {
    name      = "database"
    namespace = local.namespace
  }
  spec {
    service_name = kubernetes_service_v1.database.metadata[0].name
    selector { match_labels = { app = "database" } }
    template {
      metadata { labels = { app = "database" } }
      spec {
        container {
          name    = "database"
          image   = "busybox:1"
          command = local.idle
          volume_mount {
            name       = "data"
            mount_path = "/data"
          }
          volume_mount {
            name       = "dumps"
            mount_path = "/dumps"
          }
        }
        volume {
          name = "dumps"
          persistent_volume_claim { claim_name = kubernetes_persistent_volume_claim_v1.dumps.metadata[0].name }
        }
      }
    }
    volume_claim_template {
      metadata { name = "data" }
      spec {
        access_modes = ["ReadWriteOnce"]
        resources { requests = { storage = "64Mi" } }
      }
    }
  }
}

resource "kubernetes_daemon_set_v1" "agent" {
  metadata {
    name      = "agent"
    namespace = local.namespace
  }
  spec {
    selector { match_labels = { app = "agent" } }
    template {
      metadata { labels = { app = "agent" } }
      spec {
        container {
          name    = "agent"
          image   = "busybox:1"
          command = local.idle
        }
      }
    }
  }
}

resource "kubernetes_job_v1" "migration" {
  metadata {
    name      = "migration-${var.turn}"
    namespace = local.namespace
  }
  spec {
    template {
      metadata {}
      spec {
        restart_policy = "Never"
        container {
          name    = "migration"
          image   = "busybox:1"
          command = ["true"]
        }
      }
    }
  }
  timeouts { create = "5m" }
}

resource "kubernetes_cron_job_v1" "report" {
  metadata {
    name      = "report"
    namespace = local.namespace
  }
  spec {
    schedule = "${var.turn} 3 1 1 *"
    job_template {
      metadata {}
      spec {
        template {
          metadata {}
          spec {
            restart_policy = "OnFailure"
            container {
              name    = "report"
              image   = "busybox:1"
              command = ["true"]
            }
          }
        }
      }
    }
  }
}

# The provider derives the type of a manifest from the server's OpenAPI document, and plans it with a dry run.
# With `wait { rollout = true }` an update fails, also on Kubernetes: hashicorp/terraform-provider-kubernetes#2808.
resource "kubernetes_manifest" "worker" {
  manifest = {
    apiVersion = "apps/v1"
    kind       = "Deployment"
    metadata   = { name = "worker", namespace = local.namespace }
    spec = {
      selector = { matchLabels = { app = "worker" } }
      strategy = { rollingUpdate = { maxSurge = "50%", maxUnavailable = 0 } }
      template = {
        metadata = { labels = { app = "worker" } }
        spec = {
          containers = [{
            name      = "worker"
            image     = "busybox:1"
            command   = local.idle
            env       = [{ name = "TURN", value = tostring(var.turn) }]
            ports     = [{ containerPort = 8080 }]
            resources = { requests = { cpu = "10m" }, limits = { memory = "64Mi" } }
          }]
        }
      }
    }
  }
}

resource "kubernetes_manifest" "definition" {
  manifest = yamldecode(<<-YAML
    apiVersion: apiextensions.k8s.io/v1
    kind: CustomResourceDefinition
    metadata: {name: offers.opentofu.test}
    spec:
      group: opentofu.test
      scope: Namespaced
      names: {kind: Offer, plural: offers}
      versions:
      - name: v1
        served: true
        storage: true
        schema:
          openAPIV3Schema:
            type: object
            properties:
              spec:
                type: object
                properties:
                  turn: {type: integer, minimum: 0}
                  currency: {type: string, default: EUR}
                  discount: {x-kubernetes-int-or-string: true}
  YAML
  )
  wait {
    condition {
      type   = "Established"
      status = "True"
    }
  }
}

resource "kubernetes_manifest" "offer" {
  manifest = {
    apiVersion = "opentofu.test/v1"
    kind       = "Offer"
    metadata   = { name = "spring", namespace = local.namespace }
    spec       = { turn = var.turn, discount = "10%" }
  }
  depends_on = [kubernetes_manifest.definition]
}

resource "helm_release" "blog" {
  name      = "blog"
  namespace = local.namespace
  chart     = "${path.module}/blog"
  set       = [{ name = "turn", value = var.turn }]
}
