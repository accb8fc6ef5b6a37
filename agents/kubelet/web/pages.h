// What the kubelet answers over HTTP, to clients that are authorized already. Loop thread only.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>

#include "agents/kubelet/web/snapshot.h"
#include "agents/kubelet/web/volume_meter.h"
#include "agents/kubelet/workers/pod_workers.h"
#include "bus/kit/informer.h"
#include "services/common/net/bytestream/stream.h"

namespace kubus::kubelet {

struct WebPage {
  int status = 200;
  std::string body;
  const char* type = "text/plain; charset=utf-8";
};

class WebPages {
 public:
  struct Edges {
    Runtime& runtime;
    std::shared_ptr<Gauges> gauges;
    const kit::Informer& pods;
    PodWorkers& workers;
  };
  using Done = std::function<void(WebPage)>;

  WebPages(bus::Ports ports, Edges edges, Identity identity, Machine machine,
           std::string sandbox_image);
  ~WebPages();
  WebPages(const WebPages&) = delete;
  WebPages& operator=(const WebPages&) = delete;

  // Calls `done` once, now or later, unless this is destroyed. `path` has no trailing slash.
  void get(std::string_view method, std::string_view path, Done done);
  // Answers the one HTTP request that a gateway sends for nodes/proxy.
  void serve(std::unique_ptr<stream::Stream> stream);

 private:
  struct Proxied;
  void on_proxied_bytes(const std::shared_ptr<Proxied>& proxied, std::string_view bytes);
  std::vector<PodSnapshot> running_pods() const;
  std::vector<Object> pods_with_containers() const;
  std::string own_metrics() const;
  std::string pod_list() const;

  Edges edges_;
  std::string node_, sandbox_image_;
  SnapshotTaker snapshots_;
  VolumeMeter volumes_;
  size_t measuring_ = 0;  // requests that wait for a snapshot
  size_t metering_ = 0;   // and for volumes
  std::list<std::shared_ptr<Proxied>> proxied_;
};

}  // namespace kubus::kubelet
