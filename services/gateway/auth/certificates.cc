#include "services/gateway/auth/certificates.h"

namespace kubus::gateway {
namespace {

constexpr bus::Duration kMaxRevocationsWait = std::chrono::seconds(2),
                        kCheckCertificatesEvery = std::chrono::seconds(2);

}  // namespace

void Certificates::authenticate(std::shared_ptr<Exchange> exchange, Done done) {
  const Peer& peer = exchange->request().peer;
  auto certificate = revocations::certificate_in(peer.user, peer.extra);
  if (certificate && !informer_) follow();
  if (wait_) {
    waiting_.emplace_back(std::move(exchange), std::move(done));
    return;
  }
  // A connection can outlast the certificate of its handshake.
  InUse use{certificate ? *std::move(certificate) : token::Certificate(), peer.expires};
  if (Status s = check(use); !s) {
    exchange->set_peer({});
    return done(s.error());
  }
  if (use.certificate.fingerprint.empty()) return done(std::move(exchange));
  const std::string key = use.certificate.fingerprint;
  in_use_.try_emplace(key, std::move(use));
  if (!sweep_) sweep_ = ports_.clock.after(kCheckCertificatesEvery, [this] { sweep(); });
  done(open_.guard(key, std::move(exchange)));
}

Status Certificates::check(const InUse& use) const {
  if (use.expires != 0 && use.expires < ports_.clock.wall_seconds())
    return Error(Code::kUnauthorized, "Unauthorized: the client certificate has expired");
  if (revoked_.covers(use.certificate)) return Error(Code::kUnauthorized, revocations::kRefusal);
  return {};
}

// What a restore removes stays in the list.
void Certificates::follow() {
  client_.emplace(ports_, options_);
  informer_.emplace(ports_, *client_, kit::InformerOptions{.kind = &revocations::kind()});
  informer_->on_change([this](const kit::Informer::Change& change) {
    if (change.now && revoked_.add(revocations::Revocation::of(change.now)))
      sweep_ = ports_.clock.after(bus::Duration(0), [this] { sweep(); });
  });
  informer_->on_synced([this] { stop_waiting(); });
  wait_ = ports_.clock.after(kMaxRevocationsWait, [this] { stop_waiting(); });
  informer_->start();
}

void Certificates::stop_waiting() {
  wait_.reset();
  for (auto& [exchange, done] : std::exchange(waiting_, {}))
    authenticate(std::move(exchange), std::exchange(done, nullptr));
}

void Certificates::sweep() {
  sweep_.reset();
  std::vector<std::string> ended;
  for (const auto& [key, use] : in_use_) {
    if (!check(use)) ended.push_back(key);
  }
  for (const std::string& key : ended) open_.end(key);
  std::erase_if(in_use_, [this](const auto& entry) { return !open_.has(entry.first); });
  if (!in_use_.empty()) sweep_ = ports_.clock.after(kCheckCertificatesEvery, [this] { sweep(); });
}

}  // namespace kubus::gateway
