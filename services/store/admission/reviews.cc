#include "services/store/admission/reviews.h"

#include <algorithm>
#include <utility>

#include "services/store/errors/errors.h"

namespace kubus::store {
namespace {

// In each round one of the concurrent writers of an object succeeds.
constexpr int kMaxReviewRestarts = 128;
constexpr int kMaxRoundsOfQuestions = 3;

}  // namespace

void Reviews::begin_run(Revision start) {
  start_ = start;
  questions_.clear();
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
    if (++entry.restarts > kMaxReviewRestarts)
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

Status Reviews::send_questions(const Asker::Sender& sender) {
  if (++rounds_of_questions_ > kMaxRoundsOfQuestions)
    return Error(Code::kConflict, "the objects kept changing during admission");
  Asker& asker = catalog_.asker();
  auto has_room = [&](const Subscriber* s) { return asker.has_room(*s, questions_.size()); };
  for (const auto& [operation, question] : questions_) {
    if (!std::ranges::all_of(question.asked, has_room))
      return too_busy("too many requests wait for admission");
  }
  for (auto& [operation, question] : std::exchange(questions_, {})) {
    PhaseProgress& progress =
        entries_[{operation, Phase::kNone, std::to_string(question.change)}].progress;
    progress = {.basis = std::move(question.basis), .begun = true};
    for (const Subscriber* subscriber : question.asked) {
      auto answer = std::make_shared<Asker::Answer>();
      progress.answers.emplace_back(subscriber->title(), answer);
      // It is awaited without a name, because clients aren't told about this wait.
      auto take = [answer, close = await_name("")](Asker::Answer given) {
        *answer = std::move(given);
        close();
      };
      asker.ask(sender, question.candidate, *subscriber, take);
    }
  }
  return {};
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
