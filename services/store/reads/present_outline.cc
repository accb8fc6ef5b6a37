#include "services/store/reads/present_outline.h"

#include <utility>
#include <vector>

#include "schemas/lib/base/check.h"
#include "services/store/state/kind_snapshot.h"

namespace kubus::store {

struct PresentOutline::Pages {
  explicit Pages(const schema::Registry& kinds) : outline(kinds) {}

  // Runs on a worker.
  void read() {
    constexpr size_t kObjects = 4096;
    const schema::KindInfo& kind = unread.back()->kind();
    ListQuery query{.kind = &kind, .limit = 0, .max_work = kObjects, .token = token};
    query.sink = [&](const Stored& stored) {
      if (outline::Outline::is_problem(kind)) {
        problems.push_back(stored.object(kind));
      } else {
        outline.add_present(stored.object(kind));
      }
      return true;
    };
    ListPage page;
    status = unread.back()->list(query, &page);
    token = std::move(page.token);
    if (token.empty()) unread.pop_back();
  }

  outline::Outline outline;
  std::vector<std::shared_ptr<const KindSnapshot>> unread;
  std::string token;             // in the last of them
  std::vector<Object> problems;  // for the loop, which owns the registry of their subjects' kinds
  Status status;
};

PresentOutline::PresentOutline(bus::Ports ports, State& state)
    : position(state.committed().revision()),
      ports_(ports),
      state_(state),
      start_(position),
      pages_(std::make_shared<Pages>(ports.kinds)) {
  for (const schema::KindInfo* kind : outline::present_kinds()) {
    auto snapshot = state.snapshot(*kind, std::nullopt);
    if (!snapshot) {
      pages_->status = snapshot.error();
      break;
    }
    pages_->unread.push_back(*std::move(snapshot));
  }
  on_page();
}

outline::Outline* PresentOutline::outline() const {
  return ended_at_ && pages_->status ? &pages_->outline : nullptr;
}

// It shares a lane with lists, which then take turns with it.
void PresentOutline::read_page() {
  ports_.workers.run(
      "list 1",
      [pages = pages_] {
        if (Status ran = contain([&] { pages->read(); }); !ran) pages->status = ran;
      },
      lifetime_.bind([this] { on_page(); }));
}

void PresentOutline::on_page() {
  for (const Object& problem : std::exchange(pages_->problems, {}))
    pages_->outline.add_present(problem);
  if (pages_->status && !pages_->unread.empty()) return read_page();
  if (!pages_->status)
    ports_.log.warn("the overview waits for the history: " + pages_->status.error().message);
  pages_->unread.clear();
  ended_at_ = state_.committed().revision();
}

}  // namespace kubus::store
