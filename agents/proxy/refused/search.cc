#include "agents/proxy/refused/search.h"

#include <utility>

namespace kubus::proxy {

Search::Search(std::vector<std::string> objects) {
  if (objects.empty()) state_ = State::kComplete;
  groups_.push_back(std::move(objects));
}

std::set<std::string> Search::trial() const {
  std::set<std::string> out;
  if (together_) out.insert(accepted_.begin(), accepted_.end());
  if (step_ != Step::kWithout) out.insert(groups_.back().begin(), groups_.back().end());
  return out;
}

void Search::record(const Status& result) {
  std::vector<std::string>& group = groups_.back();
  if (step_ == Step::kWithout) {
    step_ = Step::kAgain;
    if (!result) state_ = State::kInconclusive;
  } else if (result) {
    accepted_.insert(accepted_.end(), group.begin(), group.end());
    next_group();
  } else if (group.size() > 1) {
    auto middle = group.begin() + std::ssize(group) / 2;
    std::vector<std::string> first_half(group.begin(), middle);
    group.erase(group.begin(), middle);
    groups_.push_back(std::move(first_half));
  } else if (step_ == Step::kGroup) {
    step_ = Step::kWithout;
  } else {
    refused_[group.front()] = result.error().message;
    next_group();
  }
}

void Search::next_group() {
  step_ = Step::kGroup;
  groups_.pop_back();
  if (!groups_.empty()) return;
  if (together_ || accepted_.empty()) {
    state_ = State::kComplete;
    return;
  }
  together_ = true;
  groups_.push_back(std::exchange(accepted_, {}));
}

}  // namespace kubus::proxy
