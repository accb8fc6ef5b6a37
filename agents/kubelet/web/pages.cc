#include "agents/kubelet/web/pages.h"

#include <fmt/format.h>

#include <boost/beast/http/error.hpp>

#include "agents/kubelet/web/reports.h"
#include "bus/metrics/metrics.h"
#include "schemas/lib/codec/codec.h"
#include "services/common/net/http/request_parser.h"

namespace kubus::kubelet {
namespace {

constexpr const char* kPrometheusType = "text/plain; version=0.0.4; charset=utf-8";
constexpr const char* kJsonType = "application/json";
constexpr size_t kMaxProxiedBytes = 64 << 10;  // of a request's headers, and of its body
constexpr size_t kMaxMeasuring = 32;

}  // namespace

struct WebPages::Proxied {
  std::unique_ptr<stream::Stream> stream;
  http::RequestParser parser{kMaxProxiedBytes, kMaxProxiedBytes};
  std::string unparsed;
  bool complete = false;
};

WebPages::WebPages(bus::Ports ports, Edges edges, Identity identity, Machine machine,
                   std::string sandbox_image)
    : edges_(std::move(edges)),
      node_(identity.node),
      sandbox_image_(sandbox_image.empty() ? "pause" : std::move(sandbox_image)),
      snapshots_(ports, {edges_.runtime, edges_.gauges, [this] { return running_pods(); }},
                 std::move(identity), std::move(machine)),
      volumes_(ports.clock, [this](const Object& pod, auto found) {
        edges_.workers.mounts().locate_claims(pod, std::move(found));
      }) {}

WebPages::~WebPages() = default;

void WebPages::get(std::string_view method, std::string_view path, Done done) {
  if (method != "GET" && method != "HEAD") return done({405, "only GET is allowed\n"});
  if (path == "/healthz") {
    std::string failure = edges_.pods.list_failure();
    return done(failure.empty() ? WebPage{200, "ok"} : WebPage{500, failure + "\n"});
  }
  if (path == "/metrics") {
    if (metering_ >= kMaxMeasuring) return done({429, "too many requests wait for volumes\n"});
    ++metering_;
    return volumes_.measure(pods_with_containers(), [this, done](const VolumeUses& volumes) {
      --metering_;
      done({200, own_metrics() + volume_metrics(volumes), kPrometheusType});
    });
  }
  if (path == "/metrics/probes")
    return done({200, probe_metrics(running_pods(), edges_.workers.prober()), kPrometheusType});
  if (path == "/pods") return done({200, pod_list(), kJsonType});
  auto* report = path == "/metrics/cadvisor"   ? cadvisor_metrics
                 : path == "/metrics/resource" ? resource_metrics
                 : path == "/stats/summary"    ? stats_summary
                                               : nullptr;
  if (report == nullptr) {
    return done({404,
                 "not found; a node serves /healthz, /metrics, /metrics/cadvisor, "
                 "/metrics/probes, /metrics/resource, /pods and /stats/summary\n"});
  }
  if (measuring_ >= kMaxMeasuring) return done({429, "too many requests wait for the runtime\n"});
  ++measuring_;
  snapshots_.take([this, report, done = std::move(done)](const NodeSnapshot& node) {
    --measuring_;
    done({200, report(node), report == stats_summary ? kJsonType : kPrometheusType});
  });
}

std::vector<PodSnapshot> WebPages::running_pods() const {
  std::vector<PodSnapshot> out;
  for (const auto& [name, pod] : edges_.pods.all()) {
    PodWorkers::View view = edges_.workers.view(pod);
    const SandboxStatus* sandbox = view.observed.sandbox();
    if (sandbox == nullptr || !sandbox->ready) continue;
    PodSnapshot one{std::string(pod.ns()), std::string(pod.name()), std::string(pod.uid()),
                    sandbox->created_at, sandbox->ips.empty()};
    one.containers.push_back({sandbox->id, "", sandbox_image_, sandbox->created_at});
    for (const ContainerStatus& c : view.observed.containers) {
      if (runs(c)) one.containers.push_back({c.id, c.name, noted(c, kImage), c.started_at});
    }
    out.push_back(std::move(one));
  }
  return out;
}

// A Pod's volumes are mounted before its first container starts. Simulated Pods have none.
std::vector<Object> WebPages::pods_with_containers() const {
  std::vector<Object> out;
  if (!edges_.workers.identity().on_disk()) return out;
  for (const auto& [name, pod] : edges_.pods.all()) {
    PodWorkers::View view = edges_.workers.view(pod);
    const SandboxStatus* sandbox = view.observed.sandbox();
    if (sandbox != nullptr && sandbox->ready && !view.observed.containers.empty())
      out.push_back(pod);
  }
  return out;
}

std::string WebPages::own_metrics() const {
  std::vector<PodSnapshot> pods = running_pods();
  size_t containers = 0;
  for (const PodSnapshot& pod : pods) containers += pod.containers.size() - 1;
  metrics::gauge("kubelet_node_name", "Has the node's name as a label.", {{"node", node_}}).Set(1);
  metrics::gauge("kubelet_running_pods", "Pods with a running sandbox.")
      .Set(static_cast<double>(pods.size()));
  metrics::gauge("kubelet_running_containers", "Running containers.",
                 {{"container_state", "running"}})
      .Set(static_cast<double>(containers));
  return metrics::text();
}

std::string WebPages::pod_list() const {
  std::string out = R"({"kind":"PodList","apiVersion":"v1","metadata":{},"items":[)";
  for (const auto& [name, pod] : edges_.pods.all()) {
    if (out.back() != '[') out += ',';
    codec::to_json(pod.kind(), pod.bytes(), {.type_meta = false}, &out);
  }
  return out + "]}";
}

void WebPages::serve(std::unique_ptr<stream::Stream> stream) {
  auto proxied = proxied_.emplace_back(std::make_shared<Proxied>());
  proxied->stream = std::move(stream);
  std::weak_ptr<Proxied> weak = proxied;
  stream::Stream::Handlers h;
  h.data = [this, weak](stream::Channel, std::string_view bytes) {
    if (auto p = weak.lock(); p && !p->complete) on_proxied_bytes(p, bytes);
  };
  h.ended = [this, weak](const stream::End&) { proxied_.remove(weak.lock()); };
  proxied->stream->listen(std::move(h));
  proxied->stream->open();
}

void WebPages::on_proxied_bytes(const std::shared_ptr<Proxied>& proxied, std::string_view bytes) {
  proxied->unparsed += bytes;
  boost::beast::error_code code;
  proxied->unparsed.erase(0, proxied->parser.put(boost::asio::buffer(proxied->unparsed), code));
  // The parser stops after the headers. No page needs a body.
  if (code == boost::beast::http::error::need_more) return;
  proxied->complete = true;
  http::HttpRequest request;
  bool valid = !code && proxied->parser.take(&request);
  auto answer = [this, weak = std::weak_ptr(proxied),
                 only_head = request.method == "HEAD"](const WebPage& page) {
    auto p = weak.lock();
    if (!p) return;
    p->stream->write(stream::Channel::kOut,
                     fmt::format("HTTP/1.1 {} \r\nContent-Type: {}\r\nContent-Length: {}\r\n\r\n",
                                 page.status, page.type, page.body.size()));
    if (!only_head) p->stream->write(stream::Channel::kOut, page.body);
    p->stream->end({});
    proxied_.remove(p);
  };
  if (!valid) return answer({400, "the request is malformed or larger than 64 KiB\n"});
  get(request.method, request.path, answer);
}

}  // namespace kubus::kubelet
