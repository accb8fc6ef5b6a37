#include "agents/kubelet/storage/standbys/source_lease.h"

#include <fmt/format.h>

#include <boost/json/serialize.hpp>

#include "services/common/kinds/backups/restores.h"

namespace kubus::kubelet {
namespace {

// A waiver must arrive within kWaiveWithLeft, also if the store elects a leader meanwhile. After a
// waiver, only a quick round takes a lease again, or slow ones would alternate between the two.
constexpr std::chrono::seconds kLeaseTime{standbys::kLeaseSeconds}, kWaiveWithLeft{6},
    kRearmWithLeft{12};
constexpr std::chrono::seconds kRenewalTakes{2}, kAskStoreAfter{1}, kFenceAgainAfter{10};

}  // namespace

void call_standby(const StandbyEdges& edges, const StandbyRecord& record, PairCall call,
                  std::function<void(const Result<PairReply>&)> done) {
  call.uid = record.uid;
  call.key = record.pair_key;
  edges.files.ask({record.peer, record.endpoint}, call.text(),
                  [done = std::move(done)](const Result<PeerAnswer>& answer) {
                    if (!answer) return done(answer.error());
                    done(PairReply::of_text(answer->reply));
                  });
}

SourceLease::SourceLease(const StandbyEdges& edges, const StandbyRecord& record,
                         std::string overrule_file)
    : edges_(edges),
      record_(record),
      overrule_file_(std::move(overrule_file)),
      fences_(edges, record) {
  timer_ = edges_.ports.clock.after({}, [this] { watch(); });
}

void SourceLease::enter(State state) {
  of_state_.end_callbacks();
  state_ = state;
  entered_at_ = edges_.ports.clock.now();
  search_ = {};
  if (state != State::kWaived && state != State::kAbandoned) return;
  for (const auto& done : std::exchange(waiting_, {})) done();
}

void SourceLease::watch() {
  constexpr std::chrono::milliseconds kWatchEvery{500};
  timer_.reset();
  if (record_.pair_key.empty()) return;
  timer_ = edges_.ports.clock.after(kWatchEvery, [this] { watch(); });
  fences_.sync();
  if (std::exchange(holds_pods_, false)) edges_.wake_pods();
  if (is_closed()) {
    if (!was_closed_lately())
      edges_.ports.log.warn(fmt::format(
          "the lease of {}/{} has ended, so its Pods are fenced. {}{} anyway, run `touch {}` there "
          "as root",
          record_.ns, record_.name, standbys::kHowToOverrule, edges_.node, overrule_file_));
    closed_at_ = edges_.ports.clock.now();
  }
  // Only the kubelet has restarted, or the claim has just asked for an automatic failover.
  if (!is_free_ && !fences_.end() && !edges_.containers_of(record_).empty()) set_free();
  if (state_ == State::kRenewing && edges_.ports.clock.now() - entered_at_ >= kRenewalTakes)
    enter(State::kUnsure);
  if (needs_waiver()) enter(State::kWaiving);
  if (state_ == State::kWaiving) seek_waiver();
}

bool SourceLease::wants_lease() const {
  return record_.is_automatic && !is_ending_ && waiting_.empty() &&
         edges_.ports.clock.now() >= fence_again_at_;
}

bool SourceLease::needs_waiver() const {
  if (state_ != State::kUnsure && state_ != State::kGranted) return false;
  return !wants_lease() || !fences_.end() ||
         fences_.end()->left(edges_.ports.clock) <= kWaiveWithLeft;
}

// ---- the lease ----

pool::LeaseEnd SourceLease::end_for_new_round() const {
  // A slow clock must not stretch the time whose writes a failover loses.
  constexpr bus::Duration kTime = bus::Duration(kLeaseTime) * 99 / 100;
  const bus::Clock& clock = edges_.ports.clock;
  return {clock.now() + kTime, clock.wall_ns() + kTime.count(), edges_.is_confined(record_.ns)};
}

// The fences stand before the standby counts on them, and are extended only once it has agreed.
void SourceLease::renew(const pool::LeaseEnd& end) {
  if (!wants_lease() || state_ == State::kAbandoned) return;
  // Only a waiver that has arrived shows that there is a way out of the fences.
  const bool was_waived = state_ == State::kWaived;
  if (!fences_.end() && !was_waived) return;
  if (end.left(edges_.ports.clock) <= (was_waived ? kRearmWithLeft : kWaiveWithLeft)) return;
  enter(State::kRenewing);
  auto on_fenced = [this, end, was_waived](const Status& status) {
    if (status) return send_renewal(end, /*attempts=*/2);
    on_fence_failed(status.error());
    was_waived ? on_waived() : enter(State::kUnsure);
  };
  fences_.set(fences_.end().value_or(end), of_state_.bind(on_fenced));
}

void SourceLease::send_renewal(const pool::LeaseEnd& end, int attempts) {
  if (record_.rounds.empty()) return enter(State::kUnsure);
  const PairCall call{.kind = PairCall::Kind::kRenew,
                      .round = record_.rounds.front(),
                      .restore = record_.restore,
                      .nonce = nonce_,
                      .duration = end.at - edges_.ports.clock.now()};
  auto on_reply = [this, end, attempts](const Result<PairReply>& reply) {
    const bool has_new_nonce = reply && std::exchange(nonce_, reply->nonce) != reply->nonce;
    if (has_new_nonce && attempts > 1) return send_renewal(end, attempts - 1);
    if (!reply || !reply->is_granted) return enter(State::kUnsure);
    enter(State::kGranted);
    has_pool_failed_ = false;
    fences_.set(end, [this](const Status& status) {
      status ? fence_error_.clear() : on_fence_failed(status.error());
    });
  };
  call_standby(edges_, record_, call, of_state_.bind(on_reply));
}

void SourceLease::on_fence_failed(const Error& error) {
  fence_again_at_ = edges_.ports.clock.now() + kFenceAgainAfter;
  if (std::exchange(fence_error_, error.message) != error.message)
    edges_.ports.log.warn(
        fmt::format("fencing the Pods of {}/{}: {}", record_.ns, record_.name, fence_error_));
}

// The revision keeps a late write from clearing a later waiver.
void SourceLease::publish(const Object& object) {
  if (record_.pair_key.empty()) return;
  if (!timer_) watch();
  const standbys::Standby standby(object);
  const bool clears = standby.is_alone && state_ == State::kGranted;
  const std::string digest = digest_of_pair_key(record_.pair_key);
  if (!clears && standby.key_digest == digest) return;
  boost::json::object lease{{"keyDigest", digest}};
  if (clears) lease["alone"] = nullptr;
  write_status(std::move(lease), clears ? object.revision() : Revision(), [](const auto&) {});
}

void SourceLease::write_status(boost::json::object lease, Revision revision,
                               kit::Client::Done<Object> done) const {
  boost::json::object patch;
  patch["status"].emplace_object()["lease"] = std::move(lease);
  edges_.client.merge_patch(record_.key(), boost::json::serialize(patch),
                            {.subresource = "status", .uid = record_.uid, .revision = revision},
                            std::move(done));
}

// ---- waivers ----

// A source with a dead disk must not rule out the failover.
void SourceLease::seek_waiver() {
  if (!search_.has_probed && !is_ending_ && edges_.leases != nullptr) {
    if (std::exchange(search_.probes, true)) return;
    return edges_.leases->probe_pool(of_state_.bind([this](const Status& status) {
      if (!status && !has_pool_failed_) edges_.ports.log.error(status.error().message);
      search_.probes = false;
      search_.has_probed = status.ok();
      has_pool_failed_ = !status;
      if (status) seek_waiver();
    }));
  }
  if (!std::exchange(search_.asks_standby, true)) {
    call_standby(edges_, record_, {.kind = PairCall::Kind::kWaive},
                 of_state_.bind([this](const Result<PairReply>& reply) {
                   search_.asks_standby = false;
                   if (reply && reply->is_granted) on_waived();
                 }));
  }
  if (edges_.ports.clock.now() - entered_at_ >= kAskStoreAfter) ask_store();
}

// A new text makes a new revision, also if `alone` was set. A restore may have hidden a failover
// from the store, so its waiver counts only if the source has dealt with the last restore.
void SourceLease::ask_store() {
  if (search_.other_restore.value_or(record_.restore) != record_.restore) return;
  if (std::exchange(search_.asks_store, true)) return;
  auto on_error = [this](const std::string& why) {
    search_.asks_store = false;
    if (!std::exchange(search_.has_warned, true))
      edges_.ports.log.warn(
          fmt::format("waiving the lease of {}/{}: {}", record_.ns, record_.name, why));
  };
  auto on_system = [this, on_error](const Result<Object>& system) {
    if (!system && system.error().code != Code::kNotFound) return on_error(system.error().message);
    const std::string restore = moves::restore_of(system ? *system : Object());
    if (restore == record_.restore) return on_waived();
    search_.other_restore = restore;
    on_error("the cluster was restored, so only the standby knows of a failover");
  };
  write_status({{"alone", edges_.ports.random.uuid()}}, {},
               of_state_.bind([this, on_error, on_system](const Result<Object>& written) {
                 if (!written) return on_error(written.error().message);
                 edges_.client.get(backups::system_namespace(), of_state_.bind(on_system));
               }));
}

void SourceLease::on_waived() {
  if (fences_.end())
    edges_.ports.log.info(fmt::format("{}/{} runs without a lease", record_.ns, record_.name));
  fences_.set(std::nullopt);
  set_free();
  enter(State::kWaived);
}

void SourceLease::set_free() {
  is_free_ = true;
  edges_.wake_pods();
}

void SourceLease::waive(std::function<void()> done) {
  if (record_.pair_key.empty() || state_ == State::kWaived || state_ == State::kAbandoned)
    return done();
  waiting_.push_back(std::move(done));
  if (state_ != State::kWaiving) enter(State::kWaiving);
  seek_waiver();
}

void SourceLease::waive_for_good(std::function<void()> done) {
  if (has_pool_failed_) return done();
  is_ending_ = true;
  waive([this, done = std::move(done)] {
    fences_.set(fences_.end(), [done](const Status&) { done(); });
  });
}

void SourceLease::abandon() {
  if (state_ != State::kAbandoned) enter(State::kAbandoned);
}

void SourceLease::overrule() {
  enter(State::kUnsure);
  fences_.set(std::nullopt);
  set_free();
}

bool SourceLease::lift() {
  abandon();
  fences_.set(std::nullopt);
  return fences_.are_lifted();
}

// ---- Pods ----

bool SourceLease::admits(const std::string& sandbox) {
  if (record_.pair_key.empty()) return true;
  fences_.sync();
  const bool may_run = fences_.end() ? !is_closed() : is_free_;
  const bool is_admitted = may_run && fences_.is_ready(sandbox);
  holds_pods_ |= !is_admitted;
  return is_admitted;
}

bool SourceLease::is_closed() const {
  return fences_.end() && fences_.end()->left(edges_.ports.clock) <= bus::Duration();
}

bool SourceLease::was_closed_lately() const {
  constexpr std::chrono::seconds kLately{30};
  return closed_at_ && edges_.ports.clock.now() - *closed_at_ < kLately;
}

void SourceLease::add_to(standbys::Report* report) const {
  report->has_pool_failed = has_pool_failed_;
  report->fence_error = fence_error_;
}

}  // namespace kubus::kubelet
