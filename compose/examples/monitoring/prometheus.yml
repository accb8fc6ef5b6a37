# Scrapes the components of a cluster through its API. On another machine, replace 127.0.0.1:6443; with several
# control-plane machines, by their --api-address.
global:
  scrape_interval: 15s
rule_files: [alerts.yml]

scrape_configs:
  - job_name: kubus-control-plane
    scheme: https
    tls_config: &tls {ca_file: ca.crt, cert_file: prometheus.crt, key_file: prometheus.key}
    static_configs:
      - targets: [gateway, store, scheduler, controllers]  # also cloud and stream, if they run
    relabel_configs:
      - {source_labels: [__address__], target_label: __param_component}
      - {source_labels: [__address__], target_label: component}
      - {source_labels: [__address__], target_label: instance}
      - &api {target_label: __address__, replacement: "127.0.0.1:6443"}

  # A job for each agent of the nodes. Add images, network and ingress in the same way, if they run: ingress has the requests.
  - job_name: kubus-kubelet
    <<: &agent
      scheme: https
      tls_config: *tls
      static_configs:
        - targets: [node-1, node-2]  # the names of your nodes: Debian's Prometheus can't discover them
      relabel_configs:
        - {source_labels: [job], regex: kubus-(.*), target_label: component}
        - {source_labels: [component], target_label: __param_component}
        - {source_labels: [__address__], target_label: __param_node}
        - {source_labels: [__address__], target_label: instance}
        - *api
  - job_name: kubus-proxy
    <<: *agent
  - job_name: kubus-dns
    <<: *agent
