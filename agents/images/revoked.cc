#include "agents/images/revoked.h"

#include <utility>

#include "schemas/lib/base/lookup.h"
#include "services/common/kinds/guests/guests.h"

namespace kubus::images {
namespace {

constexpr bus::Duration kListLasts = std::chrono::seconds(5);

kit::ClientOptions impatient(kit::ClientOptions options) {
  options.timeout = std::chrono::seconds(3);
  return options;
}

}  // namespace

RevocationGate::RevocationGate(bus::Ports ports, kit::ClientOptions options,
                               http::HttpServer::Handler next)
    : clock_(ports.clock), client_(ports, impatient(std::move(options))), next_(std::move(next)) {}

void RevocationGate::handle(std::shared_ptr<http::Exchange> exchange) {
  const http::Peer& peer = exchange->request().peer;
  if (is_among(peer.groups, guests::kGroup))
    return exchange->respond(403, "text/plain", "a guest can't read the cluster's images\n");
  if (!revocations::certificate_in(peer.user, peer.extra)) return next_(std::move(exchange));
  if (revoked_ && clock_.now() - listed_ < kListLasts) return decide(std::move(exchange));
  waiting_.push_back(std::move(exchange));
  if (waiting_.size() > 1) return;
  client_.list_all(revocations::kind(), "", "", "",
                   lifetime_.bind([this](const Result<kit::Page>& page) { on_listed(page); }));
}

// A store of an earlier release doesn't know the kind.
void RevocationGate::on_listed(const Result<kit::Page>& page) {
  listed_ = clock_.now();
  if (!revoked_ && (page || page.error().code == Code::kNotFound)) revoked_.emplace();
  for (size_t i = 0; page && i < page->items.size(); ++i)
    revoked_->add(revocations::Revocation::of(page->items[i]));
  for (auto& exchange : std::exchange(waiting_, {})) decide(std::move(exchange));
}

void RevocationGate::decide(std::shared_ptr<http::Exchange> exchange) {
  const http::Peer& peer = exchange->request().peer;
  if (!revoked_) return exchange->respond(503, "text/plain", "the store doesn't answer\n");
  if (revoked_->covers(*revocations::certificate_in(peer.user, peer.extra)))
    return exchange->respond(401, "text/plain", std::string(revocations::kRefusal) + "\n");
  next_(std::move(exchange));
}

}  // namespace kubus::images
