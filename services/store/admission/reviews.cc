#include "services/store/admission/reviews.h"

#include <algorithm>
#include <utility>

namespace kubus::store {
namespace {

// In each round one of the concurrent writers of an object succeeds.
constexpr int kMaxReviewRestarts = 128;

}  // namespace

void Reviews::begin_operation(size_t index) {
  operation_ = index;
  drawn_ = 0;
}

uint64_t Reviews::next() {
  std::vector<uint64_t>& numbers = numbers_[operation_];
  if (drawn_ == numbers.size()) numbers.push_back(random_.next());
  return numbers[drawn_++];
}

Result<PhaseProgress*> Reviews::progress(Phase phase, std::string name,
                                         PhaseProgress::Basis basis) {
  Entry& entry = entries_[{operation_, phase, std::move(name)}];
  if (entry.progress.begun && entry.progress.basis != basis) {
    if (++entry.restarts > kMaxReviewRestarts)
      return Error(Code::kConflict, "the object kept changing during admission");
    entry.progress = {};
  }
  entry.progress.basis = std::move(basis);
  return &entry.progress;
}

std::optional<Revision> Reviews::reviewed_revision(const std::string& name) const {
  std::optional<Revision> out;
  for (Phase phase : {Phase::kMutate, Phase::kValidate}) {
    auto found = entries_.find({operation_, phase, name});
    if (found == entries_.end()) continue;
    out = std::max(out.value_or(Revision()), Revision(found->second.progress.basis.revision));
  }
  return out;
}

std::function<void()> Reviews::await(const std::shared_ptr<ReviewStep>& step) {
  step->open = true;
  auto place = awaited_.insert(step->reviewer->name());
  return [weak = weak_from_this(), step, place] {
    step->open = false;
    std::shared_ptr<Reviews> self = weak.lock();
    if (!self) return;
    self->awaited_.erase(place);
    if (self->awaited_.empty()) self->resume_();
  };
}

}  // namespace kubus::store
