#include "agents/ingress/config/bisection.h"

#include <algorithm>

namespace kubus::ingress {

Bisection::Bisection(std::vector<Suspect> suspects)
    : suspects_(std::move(suspects)), trial_(static_cast<int>(suspects_.size())) {}

Exclusions Bisection::next_trial() const {
  Exclusions out = found_;
  for (size_t i = static_cast<size_t>(trial_); i < suspects_.size(); ++i)
    out[suspects_[i]] = Exclusion::kAbsent;
  return out;
}

// The trial that blames an object runs twice, because a machine can also be short of memory once.
// Behind that object the steps start small: bad objects often come together.
std::optional<Suspect> Bisection::record(bool accepted) {
  constexpr int kGrowth = 4;
  const int all = static_cast<int>(suspects_.size());
  std::optional<Suspect> blamed;
  if (accepted) {
    if (refused_ == trial_) refused_.reset();
    accepted_ = trial_;
    stride_ = std::min(stride_ * kGrowth, all);
  } else if (refused_ == trial_) {
    blamed = exclude_last();
    refused_.reset();
    stride_ = 1;
  } else {
    refused_ = trial_;
  }
  if (accepted_ == all) state_ = State::kDone;
  trial_ = refused_ ? (accepted_ + *refused_ + 1) / 2 : std::min(accepted_ + stride_, all);
  return blamed;
}

std::optional<Suspect> Bisection::exclude_last() {
  const Suspect* last = trial_ > 0 ? &suspects_[static_cast<size_t>(trial_ - 1)] : nullptr;
  if (!last || found_[*last] == Exclusion::kAbsent) {
    state_ = State::kFailed;
    return std::nullopt;
  }
  found_[*last] = static_cast<Exclusion>(static_cast<int>(found_[*last]) + 1);
  return *last;
}

}  // namespace kubus::ingress
