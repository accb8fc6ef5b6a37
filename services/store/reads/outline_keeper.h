// Keeps the outline of the history (services/history/outline) in memory, and answers questions
// about it. It reads committed records in short slices between writes. Loop thread only.
#pragma once

#include <chrono>
#include <memory>

#include "bus/ports/ports.h"
#include "services/store/state/state.h"

namespace kubus::outline {
class Outline;
struct Question;
}  // namespace kubus::outline

namespace kubus::store {

class OldOutline;
class PresentOutline;
struct Scope;

class OutlineKeeper {
 public:
  // `reads_ahead`: it also reads between questions, while there are few writes.
  OutlineKeeper(bus::Ports ports, State& state, bool reads_ahead);
  ~OutlineKeeper();
  OutlineKeeper(const OutlineKeeper&) = delete;

  // Answers the outline::Question in the operation's `patch`, in the outcome's text. If the outline
  // is far behind, the outcome has only a continue token: the caller asks again.
  Status answer(Scope& s);

 private:
  // Reads about `max_events` records. Returns whether the outline has reached `to`.
  bool read_up_to(Revision to, size_t max_events);
  bool read_present(const View& view, size_t max_events);
  // Adds the records behind `*position`, and moves it. Returns how many they count as.
  size_t read_page(const View& view, Revision to, outline::Outline* outline, Revision* position);
  // Whether the question is one for `present_`. Drops that if it is outdated.
  bool needs_present(const View& view, const outline::Question& question);
  void start_again_after_purge();
  void read_ahead();

  bus::Ports ports_;
  State& state_;
  std::unique_ptr<outline::Outline> outline_;
  std::unique_ptr<OldOutline> old_;          // from the first question that needs it
  std::unique_ptr<PresentOutline> present_;  // while `outline_` is far behind
  Revision position_;                        // the outline has everything up to here
  Revision horizon_;                         // of the last look
  // Compaction has overtaken the position, and may have erased deletions.
  bool overtaken_ = false;
  uint64_t purge_ = 0;                  // the last one that has ended
  Revision head_;                       // at the last turn of the timer
  std::chrono::milliseconds pause_{0};  // since then
  std::unique_ptr<bus::Timer> timer_;
};

}  // namespace kubus::store
