// The lease that a standby has granted. It isn't stored, so a standby that has restarted, perhaps
// from an older disk, promotes nothing by itself. Pure.
#pragma once

#include <algorithm>

#include "agents/kubelet/storage/standbys/leases/pair_call.h"
#include "services/common/kinds/storage/standbys.h"

namespace kubus::kubelet {

class LeaseGrant {
 public:
  // For clocks that drift, and packets that are under way.
  static constexpr std::chrono::seconds kMargin{2};

  // A renewal must quote the nonce, and each waiver changes it. So a renewal that arrives after a
  // later waiver can't make an unfenced source look fenced.
  LeaseGrant(std::string nonce, bus::Instant now)
      : nonce_(std::move(nonce)),
        unknown_until_(now + (std::chrono::seconds(standbys::kLeaseSeconds) + kMargin)) {}

  const std::string& nonce() const { return nonce_; }
  const std::string& restore() const { return restore_; }
  standbys::Lease state(bus::Instant now) const {
    if (!end_) return standbys::Lease::kNone;
    return now < *end_ ? standbys::Lease::kHeld : standbys::Lease::kEnded;
  }
  // Also counts a lease that an earlier kubelet may have granted.
  bool may_be_held(bus::Instant now) const {
    return now < unknown_until_ || state(now) == standbys::Lease::kHeld;
  }

  // `copy`: the round that a failover would promote.
  bool renew(const PairCall& call, const std::string& copy, bus::Instant now) {
    if (call.nonce != nonce_ || copy.empty() || call.round != copy ||
        call.duration > std::chrono::seconds(standbys::kLeaseSeconds))
      return false;
    end_ = std::max(end_.value_or(now), now + (call.duration + kMargin));
    restore_ = call.restore;
    return true;
  }

  void waive(std::string next_nonce) {
    end_.reset();
    unknown_until_ = {};
    nonce_ = std::move(next_nonce);
  }

 private:
  std::string nonce_, restore_;
  bus::Instant unknown_until_;
  std::optional<bus::Instant> end_;
};

}  // namespace kubus::kubelet
