#include "agents/network/wireguard/reporter.h"

#include <boost/json/object.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

namespace kubus::network {
namespace {

constexpr bus::Duration kReportAgainAfter = std::chrono::seconds(3);

std::string patch_of(const Report& report) {
  boost::json::object annotations;
  auto set = [&](const char* key, const std::string& text) {
    annotations[key] = text.empty() ? boost::json::value() : boost::json::value(text);
  };
  const pod_network::WireguardPeer& peer = report.peer;
  set(pod_network::kWireguardKeyAnnotation, peer.key);
  set(pod_network::kWireguardPortAnnotation, peer.port == 0 ? "" : std::to_string(peer.port));
  set(pod_network::kTunnelAddressAnnotation,
      peer.tunnel_address ? ip::text_of(*peer.tunnel_address) : "");
  set(pod_network::kLocalAddressAnnotation,
      peer.local_address ? ip::text_of(*peer.local_address) : "");
  set(pod_network::kUnreachedAnnotation, report.unreached);
  boost::json::object patch{{"metadata", {{"annotations", annotations}}}};
  return boost::json::serialize(patch);
}

}  // namespace

void Reporter::set(const Report& wanted, const pod_network::WireguardPeer& published) {
  due_ |= wanted != wanted_ || wanted.peer != published;
  wanted_ = wanted;
  send();
}

void Reporter::send() {
  if (!due_ || busy_) return;
  due_ = false;
  busy_ = true;
  auto done = lifetime_.bind([this](const Result<Object>& answer) {
    if (!answer && std::exchange(refusal_, answer.error().message) != answer.error().message)
      ports_.log.warn("the Node lacks the state of the WireGuard tunnel: " + refusal_);
    if (answer) refusal_.clear();
    due_ |= !answer;
    timer_ = ports_.clock.after(answer ? bus::Duration() : kReportAgainAfter, [this] {
      busy_ = false;
      send();
    });
  });
  client_.merge_patch({&schema::builtin_kind("", "nodes"), "", node_}, patch_of(wanted_),
                      {.return_object = false}, done);
}

}  // namespace kubus::network
