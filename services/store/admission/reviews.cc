#include "services/store/admission/reviews.h"

#include <algorithm>
#include <utility>

namespace kubus::store {
namespace {

// In each round one of the concurrent writers of an object succeeds.
constexpr int kMaxReviewRestarts = 128, kMaxRestartsWithoutPhase = 2;

}  // namespace

void Reviews::begin_run(Revision start, const Asker::Sender& sender) {
  sender_ = sender;
  start_ = start;
  subscribed_changes_of_run = 0;
}

void Reviews::begin_operation(size_t index) {
  operation_ = index;
  drawn_ = changes_of_operation = 0;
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
    int most = phase == Phase::kNone ? kMaxRestartsWithoutPhase : kMaxReviewRestarts;
    if (++entry.restarts > most)
      return Error(Code::kConflict, "the object kept changing during admission");
    entry.progress = {};
  }
  entry.progress.basis = std::move(basis);
  return &entry.progress;
}

const PhaseProgress* Reviews::begun(Phase phase, std::string name,
                                    const PhaseProgress::Basis& basis) const {
  auto found = entries_.find({operation_, phase, std::move(name)});
  if (found == entries_.end()) return nullptr;
  const PhaseProgress& progress = found->second.progress;
  return progress.begun && progress.basis == basis ? &progress : nullptr;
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
  return [step, close = await_name(step->reviewer->name())] {
    step->open = false;
    close();
  };
}

std::string Reviews::awaited() const {
  auto named = awaited_.upper_bound("");
  return named == awaited_.end() ? "" : *named;
}

std::function<void()> Reviews::await_name(std::string name) {
  return [weak = weak_from_this(), place = awaited_.insert(std::move(name))] {
    std::shared_ptr<Reviews> self = weak.lock();
    if (!self) return;
    self->awaited_.erase(place);
    if (self->awaited_.empty()) self->resume_();
  };
}

}  // namespace kubus::store
