#include "services/store/reads/bulk_reads.h"

#include <algorithm>
#include <charconv>

#include "schemas/lib/base/strings.h"
#include "services/store/operation/access.h"
#include "services/store/reads/reads.h"

namespace kubus::store {
namespace {

using std::chrono::milliseconds;

constexpr int kShare = 15;  // percent of the time, while writers are busy
// Writers are busy if there were this many writes in the current and the previous slot.
constexpr bus::Duration kSlot = milliseconds(50);
constexpr uint64_t kManyWrites = 50;
// A reader that takes longer to request the next page has paused.
constexpr bus::Duration kMaxCost = milliseconds(50);
// Clients repeat a request after a second and a half without an answer.
constexpr bus::Duration kMaxWait = std::chrono::seconds(1);
constexpr size_t kMaxWaiting = 1024;
constexpr uint64_t kFar = 512;  // revisions; shorter ranges are read at once
// A page of a lane covers at least kFar revisions, so one page for each kGain new revisions lets
// the reader catch up.
constexpr uint64_t kGain = kFar / 2;

// A question that is asked again, because the outline was behind (outline_keeper.h).
bool continues_outline(const wire::Operation& op) {
  return op.verb() == wire::Verb::Heads && !text_of(op.continue_token()).empty();
}

bool reads_far(const View& view, const wire::Operation& op) {
  if (op.verb() == wire::Verb::Archive || continues_outline(op)) {
    std::string_view token = text_of(op.continue_token());
    uint64_t sent = 0, to = op.revision() == 0 ? view.revision().value() : op.revision();
    std::from_chars(token.data(), token.data() + token.size(), sent);
    return !token.empty() && view.changes_between(Revision(sent), Revision(to)) > kFar;
  }
  if (op.verb() != wire::Verb::EventsAfter) return false;
  if (!filtered_lane(op).empty()) return view.lies_far_behind({}, Revision(op.after()));
  auto kind = kind_of(op, view.kinds());
  if (!kind) return false;
  auto lane = lane_of(op, *kind);
  return lane && view.lies_far_behind(*lane, Revision(op.after()));
}

}  // namespace

BulkReads::BulkReads(bus::Clock& clock, std::function<void()> wake)
    : clock_(clock), wake_(std::move(wake)), cost_(kMaxCost) {}

void BulkReads::turn_slots() {
  int64_t slot = clock_.now().ns / kSlot.count();
  if (slot == slot_) return;
  writes_before_ = slot == slot_ + 1 ? writes_ : 0;
  writes_ = 0;
  slot_ = slot;
}

void BulkReads::note_writes(size_t n) {
  turn_slots();
  writes_ += n;
}

bool BulkReads::writers_busy() {
  turn_slots();
  return writes_ + writes_before_ >= kManyWrites;
}

bus::Instant BulkReads::free_at() const {
  return began_ + cost_ * 100 / kShare;
}

void BulkReads::begin(const std::string& reader) {
  reader_ = reader;
  began_ = clock_.now();
}

bool BulkReads::hold(Incoming* incoming, const View& view) {
  const auto& operations = *incoming->request->operations();
  bool far = std::any_of(operations.begin(), operations.end(),
                         [&](const wire::Operation* op) { return reads_far(view, *op); });
  if (!far) return false;
  bus::Instant now = clock_.now();
  if (incoming->reply_to == reader_) {
    cost_ = std::min(now - began_, kMaxCost);
    reader_.clear();
  }
  bool must =
      writers_busy() && waiting_.size() < kMaxWaiting && (now < free_at() || !waiting_.empty());
  if (!must) {
    begin(incoming->reply_to);
    return false;
  }
  bus::Duration longest = kMaxWait;
  if (int64_t deadline_ms = incoming->request->deadline_ms(); deadline_ms != 0) {
    bus::Duration left = milliseconds(deadline_ms) - bus::Duration(clock_.wall_ns());
    longest = std::clamp(left / 2, bus::Duration(0), longest);
  }
  bool follows = operations.Get(0)->verb() == wire::Verb::EventsAfter;
  Revision head(follows ? view.revision().value() + kGain : UINT64_MAX);
  if (continues_outline(*operations.Get(0))) {
    // There is one outline: it gains on the writers at the same pace, however many readers wait.
    Revision last = view.revision();
    for (const Waiting& w : waiting_) {
      if (continues_outline(*w.incoming.request->operations()->Get(0)))
        last = std::max(last, w.head);
    }
    head = Revision(last.value() + kGain);
  }
  waiting_.push_back({std::move(*incoming), now + longest, head});
  arm();
  return true;
}

std::optional<Incoming> BulkReads::take(Revision head) {
  if (waiting_.empty()) return std::nullopt;
  bus::Instant now = clock_.now();
  auto next = waiting_.begin();
  if (writers_busy() && now < free_at()) {
    next = std::find_if(waiting_.begin(), waiting_.end(),
                        [&](const Waiting& w) { return w.until <= now || w.head <= head; });
  }
  if (next == waiting_.end()) {
    if (!timer_) arm();
    return std::nullopt;
  }
  Incoming out = std::move(next->incoming);
  waiting_.erase(next);
  begin(out.reply_to);
  arm();
  return out;
}

// Turns with writes check the queue, too; the timer is for the time without writes.
void BulkReads::arm() {
  timer_.reset();
  if (waiting_.empty()) return;
  bus::Instant now = clock_.now(), at = writers_busy() ? free_at() : now;
  for (const Waiting& w : waiting_) at = std::min(at, w.until);
  timer_ = clock_.after(std::max(at - now, bus::Duration(0)), [this] {
    timer_.reset();
    wake_();
  });
}

}  // namespace kubus::store
