// Finds the objects for which a program, such as haproxy or nft, refuses a whole configuration.
// Pure.
//
// Each trial has the first objects of a list. If the first n are accepted and n + 1 are not, the
// last of these is at fault, and the search goes on behind it. So of two objects that conflict, the
// later one is blamed. The trial with it must fail before and after a trial without it that passes:
// a passing failure, or one of the machine, blames no object.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "schemas/lib/base/lookup.h"
#include "schemas/lib/base/result.h"

namespace kubus::refusals {

template <class Key>
class RefusalSearch {
 public:
  enum class State : uint8_t { kRunning, kComplete, kInconclusive };

  // An object stays in the trials until it has been blamed `forms` times. The caller tries a
  // simpler form of it after each time.
  explicit RefusalSearch(std::vector<Key> objects, int forms = 1)
      : objects_(std::move(objects)), forms_(forms), stride_(objects_.size()) {}

  State state() const {
    if (inconclusive_) return State::kInconclusive;
    return accepted_ == objects_.size() ? State::kComplete : State::kRunning;
  }
  // The program's first complaint about each object that was blamed.
  const std::map<Key, std::string>& refused() const { return complaints_; }
  int times_blamed(const Key& object) const { return value_or_empty(times_blamed_, object); }

  // Returns the objects of the next trial. Only while it is running.
  std::set<Key> trial() const {
    std::set<Key> out;
    for (size_t i = 0, size = trial_size(); i < size; ++i) {
      if (times_blamed(objects_[i]) < forms_) out.insert(objects_[i]);
    }
    return out;
  }

  // Takes the result of that trial.
  void record(const Status& result) {
    constexpr size_t kGrowth = 8;
    const size_t size = trial_size();
    if (result) {
      if (refused_ == size) refused_.reset();
      if (size > accepted_ && times_blamed(objects_[size - 1]) == 0)
        stride_ = std::min(stride_ * kGrowth, objects_.size());
      accepted_ = size;
    } else if (size == accepted_) {
      inconclusive_ = true;
    } else if (refused_ == size) {
      blame(objects_[size - 1], result.error().message);
    } else {
      refused_ = size;
    }
    last_passed_ = result.ok();
  }

 private:
  size_t trial_size() const {
    if (!refused_) return std::min(accepted_ + stride_, objects_.size());
    if (*refused_ > accepted_ + 1) return (accepted_ + *refused_) / 2;
    return last_passed_ ? *refused_ : accepted_;
  }

  // Behind the object the steps start small, because bad objects often come together.
  void blame(const Key& object, const std::string& complaint) {
    complaints_.try_emplace(object, complaint);
    if (++times_blamed_[object] == forms_) ++accepted_;
    refused_.reset();
    stride_ = 1;
  }

  std::vector<Key> objects_;
  int forms_;
  std::map<Key, std::string> complaints_;
  std::map<Key, int> times_blamed_;
  // Numbers of objects: the largest that was accepted, the smallest that was refused, and how many
  // a trial adds while none is refused.
  size_t accepted_ = 0;
  std::optional<size_t> refused_;
  size_t stride_;
  bool last_passed_ = false, inconclusive_ = false;
};

}  // namespace kubus::refusals
