#include "services/gateway/guests/stand_in.h"

#include <boost/json/serialize.hpp>

#include "services/common/kinds/guests/guests.h"
#include "services/common/kinds/guests/stand_in.h"
#include "services/common/net/bytestream/keys.h"
#include "services/common/net/bytestream/server.h"

namespace kubus::gateway {

StandIn::StandIn(boost::asio::io_context& loop, bus::Ports ports, kit::ClientOptions client,
                 stream::StreamDialer& streams, StandInOptions options)
    : loop_(loop),
      ports_(ports),
      options_(std::move(options)),
      client_(ports, std::move(client)),
      dialer_(reach::make_dialer(loop, ports, client_, streams)),
      revocations_(ports, client_, {.kind = &revocations::kind()}),
      guest_nodes_(ports, client_, {.kind = &guests::kind()}) {
  constexpr uint16_t kUsualPort = 4230;
  auto server = stream::StreamServer::open(loop, ports, {options_.address, kUsualPort});
  if (!server) server = stream::StreamServer::open(loop, ports, {options_.address});
  if (!server) {
    ports.log.error("can't serve the streams of guests: " + server.error().message);
    return;
  }
  host_ = *std::move(server);
  revocations_.on_change([this](const kit::Informer::Change& change) {
    if (change.now) revoked_.add(revocations::Revocation::of(change.now));
  });
  guest_nodes_.on_change([this](const kit::Informer::Change& change) {
    if (change.before && (!change.now || change.now.uid() != change.before.uid()))
      guests_.erase(std::string(change.before.uid()));
    add_guests();
  });
  for (kit::Informer* informer : {&revocations_, &guest_nodes_}) {
    informer->on_synced([this] { start_election(); });
    informer->start();
  }
}

void StandIn::start_election() {
  if (election_ || !revocations_.synced() || !guest_nodes_.synced()) return;
  election_ = std::make_unique<kit::Election>(
      ports_, client_,
      kit::ElectionOptions{guests::kStandInLease, options_.identity, options_.lease_ttl,
                           options_.lease_ttl / 3, options_.expects_no_rival},
      [this](const kit::Fence& fence) {
        add_guests();
        announce(fence);
      },
      [this] { guests_.clear(); });
}

void StandIn::announce(const kit::Fence& fence) {
  boost::json::object patch;
  make_object(patch, "metadata")["annotations"] =
      boost::json::object{{stream::kEndpointAnnotation, host_->endpoint()},
                          {stream::kKeyAnnotation, host_->public_key()}};
  auto on_written = [this, fence](const Result<Object>& lease) {
    if (lease || lease.error().code == Code::kConflict || !election_->leader()) return;
    ports_.log.warn("can't announce the streams of guests: " + lease.error().message);
    retry_ = ports_.clock.after(options_.lease_ttl, [this, fence] { announce(fence); });
  };
  client_.merge_patch(
      {&schema::builtin_kind("coordination.k8s.io", "leases"), "kube-system", fence.lease},
      boost::json::serialize(patch), {.fence = fence}, lifetime_.bind(on_written));
}

void StandIn::add_guests() {
  if (!election_ || !election_->leader()) return;
  const Guest::Parts parts{loop_, ports_, client_, *dialer_, *host_, revoked_, options_.files};
  for (const auto& [name, node] : guest_nodes_.all())
    guests_.try_emplace(std::string(node.uid()), parts, node);
}

}  // namespace kubus::gateway
